/* peer_frame.h: what loops (and, through the transport, nodes) say to each other about ops, reads
 * and watches. Everything in a frame is encoded: what comes from another loop is treated as what
 * comes from another node would be.
 *
 * In the flow: router.c -> [frame] -> remote.c at the owner -> partition -> remote.c -> [frame] ->
 * router.c. Thread: any may send; a frame is delivered on the loop it was sent to. */
#ifndef REPLICATION_PARTITION_PEER_FRAME_H
#define REPLICATION_PARTITION_PEER_FRAME_H

#include "replication/coordinator/coordinator.h"
#include "storage/base/bytes.h"
#include "storage/base/ids.h"
#include "storage/base/inbox.h"
#include "storage/change/watch.h"

#include <protobuf-c/protobuf-c.h>

struct node;

enum peer_frame_kind {
	/* To an owner. */
	PEER_OP,          /* Tm__Op */
	PEER_READ,        /* Tm__Read */
	PEER_READ_CREDIT, /* number: frames that may be sent in all; answered with PEER_READ_STATE
			   */
	PEER_READ_CANCEL,
	PEER_WATCH, /* number: mailbox, modseq: known, request 1: renewed; a lease */
	PEER_UNWATCH,
	/* To a front end. */
	PEER_OP_RESULT,  /* Tm__OpResult */
	PEER_READ_FRAME, /* Tm__ReadFrame */
	PEER_READ_STATE, /* number: frames that were sent; modseq 1: there is no such read */
	PEER_HINT,   /* struct hint. number: mailbox, modseq: newest, request: before, bytes: the
		      readers, 8 each. Older nodes read and send the first two alone */
	PEER_LEADER, /* to who watches in vain. number: version, modseq: who leads in it */
};

static inline bool peer_frame_is_for_front(enum peer_frame_kind kind)
{
	return kind >= PEER_OP_RESULT;
}

struct peer_frame {
	struct message message;
	struct node *node;
	enum peer_frame_kind kind;
	unsigned loop;            /* of this node: who sends it, or whose it is */
	struct peer_address peer; /* who it is for, or from whom it came */
	partition_id partition;   /* of all that is for an owner, and of hints */
	uint64_t request;         /* of the front end, but for hints */
	uint64_t number;
	uint64_t modseq;
	bool alone;   /* the whole answer of a read; not told to the receiver */
	bool is_body; /* an op with a chunk of a body, for the bulk lane; likewise */
	size_t bytes;
	uint8_t at[];
};

/* A frame with room for `bytes`; what is not named is 0. */
struct peer_frame *peer_frame_blank(struct node *n, enum peer_frame_kind kind, size_t bytes);
/* A frame from loop `loop` with `m` packed in it, or nothing (NULL). */
struct peer_frame *peer_frame_new(struct node *n, enum peer_frame_kind kind, unsigned loop,
				  struct peer_address to, const ProtobufCMessage *m);
/* An op's answer once more, as it was encoded the first time. */
struct peer_frame *peer_frame_again(struct node *n, unsigned loop, struct peer_address to,
				    uint64_t request, struct span result);
/* Send it; taken over. False: the receiver's inbox is full, and the caller keeps it. Answers and
 * what is bounded otherwise are forced. A frame may get lost or come twice (node_options.lossy does
 * that on purpose), but one that comes comes whole. Thread: loop `loop`. */
bool peer_frame_send(struct peer_frame *f);
void peer_frame_force(struct peer_frame *f);
void peer_frame_free(struct peer_frame *f);
/* It has come, from here or elsewhere: to whom it is for. Thread: loop `loop`. */
void peer_frame_take(struct peer_frame *f);

/* A watched mailbox changed: tell the front end `to`, directly if it is this loop's. */
void peer_hint(struct node *n, unsigned loop, struct peer_address to, partition_id p,
	       const struct hint *h);
/* For how many a hint is, and for whom: readers, or everybody at once (READER_ALL). */
size_t peer_hint_readers(const struct peer_frame *f);
uint64_t peer_hint_reader(const struct peer_frame *f, size_t i);

/* ---- the owner's side (remote.c) ---- */

struct remote_table; /* the jobs of one loop that came in frames */
struct remote_table *remote_table_new(void);
void remote_table_free(struct remote_table **t);
/* A frame for the owner side has come. Thread: the loop's. */
void remote_take_frame(struct node *n, struct peer_frame *f);
/* Forget what nobody asks for any more. Each second. */
void remote_tick(struct remote_table *t, uint64_t now_ms);
/* Frees the results and headers of clients that have been idle for long. */
void remote_sweep(struct remote_table *t, uint64_t now_ms);

#endif
