/* batch.h: ops that were evaluated together and become one log entry (group commit).
 *
 * Life: batch_take() -> evaluate ops into it -> batch_seal() -> log -> committed -> published and
 * answered -> batch_give_back(). A loop keeps a few and their memory.
 * Thread: the partition's loop; while it is at the log writer, `write` is that thread's. */
#ifndef STORAGE_CHANGE_BATCH_H
#define STORAGE_CHANGE_BATCH_H

#include "proto/record.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/limits.h"
#include "storage/change/flag_groups.h"
#include "storage/change/job.h"
#include "storage/log/log.h"

struct account;
struct mailbox;
struct notice;
struct partition;

struct batch_op {
	struct op_job *job;
	Tm__OpResult result; /* memory of the batch's arena */
};

struct batch {
	struct log_write write;      /* first: on its way to the log writer and back */
	struct partition *partition; /* whose it is; nothing here looks into it */
	partition_id id;
	struct batch *next;        /* in flight, or in the pool */
	struct batch *logged_next; /* came back from the log writer */
	uint64_t ticket;           /* of its write, the replica's */

	struct arena arena; /* records, results */
	Tm__LogEntry entry;
	bool has_large;      /* a change is missing in `encoded`; sealing encodes it */
	bool is_closed;      /* it takes no more ops, whatever room is left */
	size_t packed_bytes; /* of the changes so far, without the entry's own few bytes */
	bool evaluated;      /* not only chunks: W1 */
	bool logging;        /* the log writer has it */
	uint64_t came_ms;    /* when it was submitted; exact if it waits for the lease */
	bool orphan;         /* done, or given up (R8): nobody waits for it but the log writer */

	struct threads *threads; /* what its ops add to the partition's */

	unsigned op_count;
	struct notice *notices, **notices_end; /* for after the commit (notice.h); in the arena */

	struct mailbox *touched;          /* have a `work` state of this batch */
	struct account *touched_accounts; /* have a `work_usage`, or names in flight */
	Tm__EntryPiece
		*piece; /* what is sealed instead of `entry` (entry_group.h); NULL: all of it */
	struct log_entry *sealed;

	/* Last, and not cleared: most batches use only the first element of each. */
	struct batch_op ops[BATCH_OPS_MAX];
	Tm__Change *changes[BATCH_OPS_MAX];
	ProtobufCBinaryData encoded[BATCH_OPS_MAX]; /* except large ones, to copy them only once */
};

struct batch_pool {
	struct batch *first;
	unsigned count;
};

struct batch *batch_take(struct batch_pool *pool, struct partition *p, partition_id id);
void batch_give_back(struct batch_pool *pool, struct batch *b);
void batch_pool_free(struct batch_pool *pool);

/* Prefetches what committing a batch of one op reads. */
void batch_prefetch(const struct batch *b);
bool batch_is_full(const struct batch *b);
/* Bytes of records that still fit. */
size_t batch_room(const struct batch *b);
/* Add what one op turned out to do. `c` lives in the batch's arena. */
void batch_add_change(struct batch *b, Tm__Change *c);
/* Returns the batch's only op if that is a chunk of a body, otherwise NULL. */
const Tm__PutChunk *batch_chunk(const struct batch *b);
/* It does not fit one log entry. */
bool batch_is_large(const struct batch *b);
/* Its entry in as many pieces as it takes, in its arena; returns their number. */
uint32_t batch_cut(struct batch *b, int64_t now, Tm__EntryPiece **ret);
/* Encode it: b->sealed becomes the entry, which the batch holds. */
void batch_seal(struct batch *b, log_seq seq, uint64_t version, int64_t now);

#endif
