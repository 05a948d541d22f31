/* log_hold.h: entries that stay in the log though they are rows of state/ and on the disk: those
 * since the last copy of the data directory, for the next one (storage/backup/data_copy.h). A
 * truncation goes so far only; the next one takes the rest.
 *
 * Nothing is held any more after LOG_HOLD_MAX_SECONDS without another copy, when the disk is short,
 * or when the entries exceed the bounds of log_budget.h. In that last case, a backup that is still
 * running keeps the entries since its own copy.
 *
 * Thread: any. */
#ifndef STORAGE_LOG_LOG_HOLD_H
#define STORAGE_LOG_LOG_HOLD_H

#include "storage/log/log.h"

enum {
	LOG_HOLD_MIN_BYTES = 512 * 1024 * 1024, /* of the disk, however little the budget is */
	LOG_HOLD_MAX_SECONDS = 4 * 3600,
};

struct log_hold; /* opaque */

/* Nothing is held. Never NULL. */
struct log_hold *log_hold_new(unsigned partitions);
void log_hold_free(struct log_hold **h); /* accepts NULL, leaves NULL */

/* From now on the entries behind from[p] of each partition p are held. */
void log_hold_set(struct log_hold *h, const struct log_pos *from);
/* Names the positions of a copy that is not taken yet. The next log_hold_set() forgets them. */
void log_hold_propose(struct log_hold *h, const struct log_pos *from);
/* Holds nothing until the next log_hold_set(). */
void log_hold_release(struct log_hold *h);
/* Where that is; false: nothing is held. */
bool log_hold_get(struct log_hold *h, struct log_pos *ret);

/* ---- the log writer's ---- */

/* Gives up these positions, unless the hold has moved on from them. It continues at the proposed
 * ones if there are any. Returns whether it has ended. */
bool log_hold_give_up(struct log_hold *h, const struct log_pos *from);
/* How far it may be truncated instead of `to`. */
struct log_pos log_hold_limit(struct log_hold *h, partition_id p, struct log_pos to,
			      const struct room *r);
/* Returns true once if the hold has delayed a truncation and is over. Idle partitions do not repeat
 * theirs, so the caller must resume them. */
bool log_hold_take_end(struct log_hold *h, const struct room *r);

#endif
