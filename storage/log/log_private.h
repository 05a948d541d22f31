/* log_private.h: the inside of log.h; for the files of this folder alone. */
#ifndef STORAGE_LOG_LOG_PRIVATE_H
#define STORAGE_LOG_LOG_PRIVATE_H

#include "storage/kv/keys.h"
#include "storage/log/log.h"
#include "storage/log/log_budget.h"
#include "storage/log/log_pace.h"

#include <pthread.h>

/* Values of rows. */
enum { VERSION_BYTES = 8, POS_BYTES = 16, GENERATION_BYTES = 4 };

/* What the newest batch, written or being written, makes of a partition's log. */
struct track {
	struct log_bounds bounds;
	struct log_pos wanted_base; /* of the last truncation, which the hold may have limited */
	uint64_t last_batch;        /* for log_pace_note() */
	bool marked;                /* in this batch: its mark is to be set */
};

struct log {
	/* Fixed at open. */
	struct kv *kv;
	struct marks *marks;
	struct bulk *bulk; /* may be NULL */
	unsigned partitions;

	/* Shared. */
	struct inbox inbox;
	struct message stop;       /* ends the thread */
	struct message run_ended;  /* the body writer's */
	struct log_bodies *bodies; /* fixed at open */
	struct histogram *fsync;   /* fixed at start */
	struct room *room;         /* fixed at start; may be NULL */
	struct log_hold *hold;     /* fixed at open */
	_Atomic bool stopping;

	/* Of log_repair.h. */
	_Atomic uint64_t *pins; /* by partition */
	struct log_write repair;
	uint32_t renew_last;
	_Atomic int repair_result;

	/* Of log_budget.h. */
	_Atomic unsigned budget_percent;
	_Atomic uint64_t budget_row_bytes, budget_entries;
	_Atomic uint64_t reach;   /* struct log_reach: the bound in the upper half */
	_Atomic uint64_t *excess; /* by partition */
	_Atomic uint64_t disk_bytes;

	/* The writer's only. */
	struct track *tracks;
	struct log_sizes *sizes; /* by partition */
	uint64_t reviewed_ms;
	struct log_cost added; /* by this process */
	struct log_growth older, newer;
	struct kv_batch *batch;
	struct log_bulk *chunks;
	struct message_list held; /* in the batch, not posted back yet */
	uint16_t *touched;        /* partitions in the batch whose marks are to be set */
	unsigned touched_count;
	struct log_pace pace;
	bool marks_dirty;
	bool has_new_marks; /* in this turn of the writer */
	uint64_t marks_synced_ms;
	uint64_t commits_due_ms; /* when the last batch is probably committed; 0: it is noted */
	bool stop_seen;
	bool has_run_ended; /* `run_ended` has arrived, so it can be sent again */
	pthread_t thread;
	bool started;

	/* The writer writes, anyone reads. */
	_Atomic bool full;
	_Atomic bool has_parked; /* so it looks at its inbox soon, without being woken */
	_Atomic int error;
	_Atomic uint64_t busy_since_ms;
	_Atomic uint64_t batches, sync_us, writes, entries, bytes, full_retries;
};

/* The keys of the entries `from` up to, and without, `to`. */
static inline struct kv_range log_entries_between(struct key keys[static 2], partition_id p,
						  log_seq from, log_seq to)
{
	return (struct kv_range){ log_key_entry(&keys[0], p, from),
				  log_key_entry(&keys[1], p, to) };
}

/* What the rows say; `b` is room for them. */
int log_bounds_read(struct kv *kv, partition_id p, struct buf *b, struct log_bounds *ret);

static inline void log_count(_Atomic uint64_t *c, uint64_t n)
{
	atomic_fetch_add_explicit(c, n, memory_order_relaxed);
}

/* Adds the write's rows to l->batch (log_batch.c). */
void log_batch_add(struct log *l, struct log_write *w);
/* Ends the thread, and returns the writes that it has not taken (log_writer.c). */
void log_writer_end(struct log *l);

#endif
