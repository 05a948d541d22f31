/* replica_wire.h: messages between replicas as bytes (proto/peer.proto), and back. Pure.
 *
 * What comes in was sealed by a peer, but is looked at as if it came from anybody: every bound is
 * checked, and what does not make sense as a message is ERR_BAD_INPUT, never an assertion. */
#ifndef REPLICATION_REPLICA_REPLICA_WIRE_H
#define REPLICATION_REPLICA_REPLICA_WIRE_H

#include "replication/replica/replica.h"
#include "storage/base/arena.h"
#include "storage/base/buf.h"
#include "storage/base/bytes.h"

/* A higher seq is refused, so that no sum wraps. */
#define REPLICA_SEQ_MAX (UINT64_MAX / 2 - 1)

/* How many of an Append's entries, from the first, fit a control frame; at least one, if there is
 * one: an entry has at most LOG_ENTRY_MAX_BYTES. */
size_t replica_wire_fit(struct log_entry *const *entries, size_t count);

/* Appended to `out`, which it fits with the envelope into TRANSPORT_CONTROL_FRAME_MAX_BYTES. */
void replica_wire_put(const struct replica_message *m, partition_id p, struct buf *out);

/* A message and the references to its entries: replica_wire_release(). */
struct replica_wire {
	struct replica_message message;
	partition_id partition;
	struct log_entry **entries; /* own; memory of the arena */
};
/* OK or ERR_BAD_INPUT. Temporary memory, and that of the array, is the arena's. */
int replica_wire_get(struct span in, struct arena *a, struct replica_wire *ret);
void replica_wire_release(struct replica_wire *w);

#endif
