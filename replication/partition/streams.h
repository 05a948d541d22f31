/* streams.h: carries the messages between the replicas of one loop and those of other nodes.
 *
 * In the flow: partition_send.c -> [streams] -> transport -> the peer's [streams] ->
 * partition_take_message(). In the steady state, all Appends and Acks that a turn of the loop
 * produces for one peer leave as one message (R19, replica_stream.h). Every other message leaves on
 * its own (replica_wire.h, body_lane.h).
 *
 * With many accounts, almost every change is an entry of its own, so streams save most messages.
 *
 *   R19  Every partition keeps its own log, and R1 to R3 apply to each item as to a separate
 *        message. An Append is steady if its receiver has acknowledged an entry in the current
 *        version, has rejected none since, and has not owed an answer for 0.2 s. A question
 *        (R23) therefore carries the configuration, which a restarted follower may need
 *        (R9). An Ack is steady unless it reports a damaged log (R11) or one that is longer than
 *        the leader's (R9). A replica ignores an item with a higher version than its own, because
 *        it cannot adopt a configuration from it.
 *
 * Streams are used once protocol 7 is finalized. Nodes may have different numbers of loops, so a
 * loop passes on the items for partitions that it does not own.
 *
 * Thread: the loop's. */
#ifndef REPLICATION_PARTITION_STREAMS_H
#define REPLICATION_PARTITION_STREAMS_H

#include "replication/replica/replica.h"

struct owner;
struct streams;
struct transport_message;

/* Never returns NULL. */
struct streams *streams_new(struct owner *o);
void streams_free(struct streams **s); /* accepts NULL, leaves NULL */

/* Adds a steady-state message to the stream for m->to, which leaves at the end of this turn. */
void streams_add(struct streams *s, partition_id p, const struct replica_message *m);
/* Sends the stream for `peer` now, so that the next message does not overtake it. */
void streams_flush(struct streams *s, node_id peer);

/* Passes the contents of a PEER_STREAM, PEER_REPLICA or PEER_BODY_APPEND message to the partitions.
 * The caller keeps `m`. */
void streams_take(struct streams *s, const struct transport_message *m);

#endif
