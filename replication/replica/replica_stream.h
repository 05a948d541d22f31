/* replica_stream.h: the steady-state messages of many partitions for one peer, as one message
 * (R19). Pure.
 *
 * An item is an Append or an Ack that the replica has marked `is_steady`. It has the version of the
 * sender's configuration, but not the configuration itself. All numbers are varints:
 *
 *	message  0 | items                    or  bytes of the items | the items, compressed by LZ4
 *	Ack      2 * partition + 1 | version | verified
 *	Append   2 * partition | version | prev.seq | version - prev.version | last - prev.seq |
 *	         last - committed | count | the entries
 *	entry    version - its version | bytes | its content
 *
 * No message depends on an earlier one, so any of them may be lost, repeated or overtaken. Input is
 * checked like that of replica_wire.h. */
#ifndef REPLICATION_REPLICA_REPLICA_STREAM_H
#define REPLICATION_REPLICA_REPLICA_STREAM_H

#include "replication/replica/replica_wire.h"

/* The items of one message. {0} is empty; the owner frees `items`. */
struct replica_stream {
	struct buf items;
	size_t entry_count;
};

/* Returns whether the stream still fits a control frame with `m`. An empty stream has room for any
 * message whose entries replica_wire_fit() has counted. */
bool replica_stream_has_room(const struct replica_stream *s, const struct replica_message *m);
void replica_stream_put(struct replica_stream *s, partition_id p, const struct replica_message *m);
/* Returns the message, which is in the arena, and empties the stream. */
struct span replica_stream_pack(struct replica_stream *s, struct arena *a);

/* Finds the items of a message; they are in `in` or in the arena. OK or ERR_BAD_INPUT. */
int replica_stream_unpack(struct span in, struct arena *a, struct span *ret);
/* Takes the first item from *items, which is not empty. The caller fills in `from` and `to`, and
 * calls replica_wire_release(). OK or ERR_BAD_INPUT. */
int replica_stream_get(struct span *items, struct arena *a, struct replica_wire *ret);
/* Finds the partition of the first item. Returns false if there is none. */
bool replica_stream_peek(struct span items, partition_id *ret);

#endif
