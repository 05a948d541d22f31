/* repair_link.h: carries the requests of repairs (storage/scrub/repair_peers.h) between nodes.
 *
 * In the flow: the scrubber or a reader thread waits in call() -> bulk lane -> the other node's
 * loop -> a repair thread -> repair_server -> bulk lane -> this node's loop wakes the caller.
 *
 * The repair threads serve only other nodes. If reader threads served them, two nodes whose readers
 * all wait for each other would never get a response.
 *
 * Thread: any, unless a function states otherwise. */
#ifndef REPLICATION_PARTITION_REPAIR_LINK_H
#define REPLICATION_PARTITION_REPAIR_LINK_H

#include "replication/coordinator/coordinator.h"
#include "storage/scrub/scrubber.h"

struct node;
struct repair_link; /* opaque */
struct transport_message;

/* The caller owns the result. Thread: main, also for the next three functions. */
struct repair_link *repair_link_new(struct node *n);
/* Starts to answer requests. The node has its scrubber. */
int repair_link_start(struct repair_link *l);
/* Ends the threads, and fails all present and future calls. Accepts NULL. */
void repair_link_stop(struct repair_link *l);
/* Accepts NULL, leaves NULL. */
void repair_link_free(struct repair_link **ll);

const struct repair_peers *repair_link_peers(const struct repair_link *l);
/* Records the partition's replicas, unless a newer configuration is known. Accepts NULL. */
void repair_link_note(struct repair_link *l, partition_id p, const struct configuration *c);
/* Handles a PEER_REPAIR_REQUEST or PEER_REPAIR_RESPONSE, which stays the caller's. */
void repair_link_take(struct repair_link *l, const struct transport_message *m);
/* G8: returns true if a recent check has shown that the leader needs no chunk of this node's unused
 * copy. Otherwise it starts a check. Accepts NULL. Thread: the partition's owner. */
bool repair_link_may_drop(struct repair_link *l, partition_id p, node_id leader);
/* Releases what other nodes have abandoned. Accepts NULL. */
void repair_link_tick(struct repair_link *l);

#endif
