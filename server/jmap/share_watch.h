/* share_watch.h: others' accounts for an event stream: each is watched, and asked for its state
 * when it has changed. Also owners that share nothing yet are watched, since a client hears of an
 * owner before it gets the right (rule H7). Of more than NOTIFY_ACCOUNTS_MAX the first by name
 * count.
 *
 * They are asked side by side, so one without a leader holds up no other. Thread: the loop of the
 * connection. */
#ifndef SERVER_JMAP_SHARE_WATCH_H
#define SERVER_JMAP_SHARE_WATCH_H

#include "server/jmap/call/account.h"
#include "server/jmap/told_states.h"

struct share_watches;

struct share_watcher {
	struct front *front;
	struct told_states *told; /* gets the states */
	void *data;
	/* One is to be asked again: share_watches_look(), some time. */
	void (*is_due)(void *data);
	/* One has answered; `differs`: it has begun or ceased to share. May free the watches. */
	void (*answered)(void *data, bool differs);
};

struct share_watches *share_watches_new(const struct share_watcher *w);
/* Accepts NULL, leaves NULL. */
void share_watches_free(struct share_watches **all);
/* Watch the owners of now, and ask those that are due. */
void share_watches_look(struct share_watches *all, const struct jmap_guest *g);
unsigned share_watches_count(const struct share_watches *all);
bool share_watches_are_asking(const struct share_watches *all);

#endif
