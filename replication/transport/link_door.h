/* link_door.h: where other nodes' PUSH sockets of one lane connect to: the other end of nanomsg's
 * TCP protocol, in our own hands, for nanomsg itself does not say whose connection a frame came
 * from and bounds neither their number nor what they announce.
 *
 * Who connects is a stranger until a frame of it has proved the cluster key: then its connection is
 * its node's. Strangers are bounded: of too many the oldest one goes, of the address that has the
 * most. A node keeps its newest LINK_NODE_CONNECTIONS_MAX.
 *
 * A lane has one port, but a door for each of its channels. Only the first door listens, and passes
 * a connection on when its first frame names another channel.
 *
 * Thread: the link's. */
#ifndef REPLICATION_TRANSPORT_LINK_DOOR_H
#define REPLICATION_TRANSPORT_LINK_DOOR_H

#include "replication/coordinator/coordinator.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct link_door;   /* opaque */
struct door_caller; /* a connection; opaque */

/* At an address of this machine, or "*"; *port 0: any that is free, which is put there. 0;
 * ERR_EXISTS (the port is in use), ERR_BAD_INPUT (no such address) or ERR_IO. On 0 the caller owns
 * *ret: link_door_close(). If `host` is NULL, the door does not listen. */
int link_door_open(const char *host, uint16_t *port, size_t frame_max_bytes,
		   struct link_door **ret);
/* Opens only the nonblocking listening socket, with the same arguments and errors. */
int link_door_listen(const char *host, uint16_t *port, int *ret);
/* Accepts NULL, leaves NULL. */
void link_door_close(struct link_door **d);
/* An epoll descriptor that is readable when something came. Fixed. The owner may add descriptors
 * of its own with data.ptr NULL, which the door ignores. */
int link_door_ready_fd(const struct link_door *d);

/* The next frame that came, which is the caller's to change until the next call. */
bool link_door_take(struct link_door *d, uint8_t **ret, size_t *bytes);
/* More are here already, and no reason for ready_fd to be readable. */
bool link_door_has_more(const struct link_door *d);
/* Call this after each link_door_take(), so that several frames share a TCP acknowledgment.
 * The connection carries no replies, so each small frame would otherwise cause one. */
void link_door_save_acks(struct link_door *d);
/* The last one was taken from a connection of this node. */
void link_door_trust(struct link_door *d, node_id node);
/* Removes the connection of the last frame, and returns it with that frame unread. Returns NULL if
 * the connection is trusted. The caller passes it to link_door_adopt() or door_caller_free(). */
struct door_caller *link_door_release(struct link_door *d, size_t frame_bytes);
/* Takes the connection over as a stranger. Call link_door_take() next, because its frames do not
 * make ready_fd readable. */
void link_door_adopt(struct link_door *d, struct door_caller *c);
void door_caller_free(struct door_caller *c);

/* From now on there may be so many strangers. Now and then, also to go on after descriptors were
 * short. */
void link_door_set_room(struct link_door *d, unsigned strangers);
/* How many strangers had to go since the last call. */
unsigned link_door_sent_away(struct link_door *d);

#endif
