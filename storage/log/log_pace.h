/* log_pace.h: decides how many writes the log writer waits for before a sync.
 *
 * With many loops, writes arrive one by one, and each sync would serve only a few of them. A
 * partition is busy if it appears again within a few batches: its clients send their next change as
 * soon as they have an answer. The writer waits briefly until half of the busy partitions have
 * submitted a write. A few clients never wait.
 *
 * It waits only on a cluster node with several loops, and only while at least six partitions are
 * busy (W8). The limit is 2 ms. On a saturated node, it grows to 8 ms for 128 busy partitions. A
 * few clients that visit many partitions in turn would wait that long in vain.
 *
 * Pure. */
#ifndef STORAGE_LOG_LOG_PACE_H
#define STORAGE_LOG_LOG_PACE_H

#include <stdint.h>

struct log_pace {        /* {0}: no write ever waits */
	unsigned loops;  /* that submit writes */
	uint64_t batch;  /* the number of the current batch, minus one */
	uint32_t gaps;   /* of the current batch */
	uint32_t recent; /* the sum of `gaps` over the last batches, older ones weighing less */
	uint64_t saturated_until; /* a value of `batch` */
};

/* The current batch has entries of a partition. The caller keeps *last_batch for each partition; it
 * starts as 0. */
void log_pace_note(struct log_pace *p, uint64_t *last_batch);
/* Records that a loop has many ops in flight, which counts for the next few batches. */
void log_pace_note_saturation(struct log_pace *p);
void log_pace_end_batch(struct log_pace *p);
/* Returns the number of writes that are worth waiting for; 0: do not wait. */
unsigned log_pace_wanted(const struct log_pace *p);
/* Returns the longest wait for that number of writes. */
unsigned log_pace_limit_us(const struct log_pace *p);

#endif
