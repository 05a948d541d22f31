/* key_announce.h: notifies all nodes that keys of a domain have changed, by rewriting the one row
 * that they poll (server/keys/key_follower.h). */
#ifndef SERVER_DIRECTORY_KEY_ANNOUNCE_H
#define SERVER_DIRECTORY_KEY_ANNOUNCE_H

struct loop;

/* Call it after the change. If the announcement is lost, the nodes find the change in their next
 * periodic scan. Thread: any. */
void key_announce(struct loop *l);

#endif
