/* forwarding.h: holds the ops that a loop forwards to other nodes, so that they share frames.
 *
 * The results of a round arrive in one frame, but their clients return one by one. Their next ops
 * wait for each other by the rules of gather.h, which they would otherwise do at the leader. To the
 * protocol, this is only a delay in the network.
 * Thread: the loop's own. */
#ifndef REPLICATION_PARTITION_FORWARDING_H
#define REPLICATION_PARTITION_FORWARDING_H

#include "replication/partition/peer_frame.h"

struct forwarding; /* opaque */
struct loop;

/* Ops wait only after so many results have arrived together. */
enum { FORWARDING_ROUND_MIN_OPS = 4 };

struct forwarding *forwarding_new(struct loop *l);
/* Accepts NULL, and leaves NULL. */
void forwarding_free(struct forwarding **f);

/* Works like peer_frame_send(), but may hold the frame. */
bool forwarding_send(struct forwarding *f, struct peer_frame *op);
/* Records that another node has answered an op. */
void forwarding_answered(struct forwarding *f);

#endif
