/* body_lane.h: how a log entry with a chunk of a body travels from the leader to another replica
 * (N8). The replication protocol sees an ordinary Append; only its path and its encoding differ.
 *
 * The entry goes over the bulk lane, encrypted from where it is in memory. A replica on the node
 * that has uploaded the chunk gets the entry without the chunk, and takes that from sent_chunks.h.
 * If it cannot, it drops the Append and refuses the next one, at the latest the leader's question
 * (R23). The leader then resends the entry with the chunk.
 *
 * A PEER_BODY_APPEND, big-endian:
 * flags (1) | the entry's version (8) | bulk_sum() of its chunk (8) | bytes before the chunk (4) |
 * bytes after it (4) | bytes of the Append (2) | the Append without entries (replica_wire.h) |
 * the entry
 *
 * If the chunk is omitted, its guid (16) and number (4) take its place in the entry.
 *
 *   N8  A chunk travels on the bulk lane, both to the leader and from it. The partition's other
 *       Appends, including questions, follow on that lane until the replica has caught up, so that
 *       they do not overtake the chunk. One that arrives out of order anyway is rejected as usual
 *       (R2). An upload has up to 4 MiB unanswered, or 1 MiB if the network is slow or the loop is
 *       busy. N11 bounds what all uploads together have in flight.
 *
 * Thread: the partition's loop. */
#ifndef REPLICATION_PARTITION_BODY_LANE_H
#define REPLICATION_PARTITION_BODY_LANE_H

#include "replication/partition/sent_chunks.h"
#include "replication/replica/replica_wire.h"
#include "replication/transport/transport.h"

/* Returns true if the entry has a chunk, and fits a PEER_BODY_APPEND. */
bool body_lane_carries(const struct log_entry *e);
/* Returns the PEER_BODY_APPEND for an Append with one entry that the lane carries. If `held` is
 * not NULL, the receiver's node has this chunk, and the message omits it. `may_wait` becomes that
 * of the receiver's entry. */
struct transport_message *body_lane_put(const struct replica_message *m, partition_id p,
					const struct chunk_id *held, bool may_wait);
/* For transport_options.copy_large: copies the entry of a PEER_BODY_APPEND into a log entry, which
 * becomes the message's owner. Thread: any. */
struct transport_message *body_lane_copy(uint8_t kind, struct span contents);
/* Decodes a PEER_BODY_APPEND, once, as replica_wire_get() does. Returns ERR_NOT_FOUND if it omits a
 * chunk that `sent` does not have. */
int body_lane_get(const struct transport_message *m, struct sent_chunks *sent, struct arena *a,
		  struct replica_wire *ret);

#endif
