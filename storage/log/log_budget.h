/* log_budget.h: how much log a node retains for others (S17).
 *
 * The log writer measures the log once a second, so the result also holds after a start. The log
 * has three costs, and each has a bound:
 *
 *	disk space   its rows, and the whole files in bulk/ to which they refer
 *	a start      reads all rows
 *	memory       the index of log/ has each entry
 *
 * If the rows or the entries exceed their bound, the partitions that have the most lose their
 * oldest. A file is only freed by all partitions together, so the oldest files go first, and
 * partitions without a chunk in them lose nothing.
 *
 * The result is advice to the partitions, which request the truncations. The hold for the next
 * backup (log_hold.h) is useless without any of its entries. It is therefore measured by itself,
 * against the same bounds, and released as a whole.
 *
 * The growth of the last five to ten minutes shows how much time the budget covers. */
#ifndef STORAGE_LOG_LOG_BUDGET_H
#define STORAGE_LOG_LOG_BUDGET_H

#include "storage/log/log.h"

struct log_budget {
	unsigned percent; /* of the free disk space */
	uint64_t row_bytes, entries;
};

enum log_bound { LOG_BOUND_NONE, LOG_BOUND_DISK, LOG_BOUND_ROWS, LOG_BOUND_ENTRIES };

/* How long the log can grow as it does now, until the first bound drops entries. */
struct log_reach {
	enum log_bound bound; /* LOG_BOUND_NONE: it does not grow */
	uint32_t seconds;
};

/* Until this call, only the free disk space bounds the log. Thread: any. */
void log_budget_set(struct log *l, struct log_budget budget);
/* Returns the result of the last log_budget_forecast(). Thread: any. */
struct log_reach log_budget_reach(const struct log *l);
/* Returns the partition's last entry that exceeds the budget, or 0. Thread: any. */
log_seq log_budget_excess(const struct log *l, partition_id p);

/* ---- the log writer's, between two batches ---- */

struct log_cost {
	uint64_t disk_bytes, row_bytes, entries;
};

/* Returns the bounds for the space that is free now. */
struct log_cost log_budget_bounds(const struct log *l);
/* Measures the log, updates each partition's excess, and releases a hold that is too large.
 * Returns true in that case. */
bool log_budget_review(struct log *l, struct log_cost bounds);

/* What the process had added to the log at some moment. */
struct log_growth {
	uint64_t at_ms; /* 0: there is no such sample yet */
	struct log_cost added;
};

/* Samples the log's growth, and updates its reach. Call it after each review. */
void log_budget_forecast(struct log *l, struct log_cost bounds, uint64_t now_ms);

#endif
