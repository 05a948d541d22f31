/* op_header.h: the header of an op is the part that is the same in all ops of a session: the client
 * id, the account and the user. It is most of the bytes of a small op, so a leader remembers it,
 * and the front end then sends only the header's id (O10).
 *
 * A front-end loop gives every header a new id and never reuses an id. In a PEER_OP frame, `number`
 * is the id (0: none), and `modseq` is 1 if the op lacks its header. In the PEER_OP_RESULT frame,
 * `number` is an enum op_header_state.
 *
 *   O10  The leader stores a header when the session sends it twice within 30 s. If it no longer
 *        has the header, it requests the complete op. Retries always contain the header.
 *
 * Thread: the loop's. */
#ifndef REPLICATION_PARTITION_OP_HEADER_H
#define REPLICATION_PARTITION_OP_HEADER_H

#include "proto/op.pb-c.h"

enum {
	OP_HEADER_KEEP_MILLISECONDS = 60 * 1000, /* at the leader, after the last use */
	OP_HEADER_USE_MILLISECONDS = 30 * 1000,  /* at the front end, after the last use */
};

enum op_header_state {
	OP_HEADER_NOT_KEPT,
	OP_HEADER_KEPT,
	OP_HEADER_MISSING, /* the op was not executed, and must be sent with its header */
};

/* Replaces the header of `to` with that of `from`, without copying what it points to. */
static inline void op_header_copy(Tm__Op *to, const Tm__Op *from)
{
	to->client = from->client;
	to->partition = from->partition;
	to->account = from->account;
	to->asker = from->asker;
	to->who = from->who;
	to->account_id = from->account_id;
}

#endif
