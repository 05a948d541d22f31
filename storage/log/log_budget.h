/* log_budget.h: how much log a node retains for others (S17).
 *
 * The log writer measures the log once a second, so the result also holds after a start. The log
 * has three costs, and each has a bound:
 *
 *	disk space   its rows, and the whole files in bulk/ to which they refer
 *	a start      reads all rows: LOG_BUDGET_ROW_BYTES
 *	memory       the index of log/ has each entry: LOG_BUDGET_ENTRIES
 *
 * If the rows or the entries exceed their bound, the partitions that have the most lose their
 * oldest. A file is only freed by all partitions together, so the oldest files go first, and
 * partitions without a chunk in them lose nothing.
 *
 * The result is advice to the partitions, which request the truncations. The hold for the next
 * backup (log_hold.h) is useless without any of its entries. It is therefore measured by itself,
 * against the same bounds, and released as a whole. */
#ifndef STORAGE_LOG_LOG_BUDGET_H
#define STORAGE_LOG_LOG_BUDGET_H

#include "storage/log/log.h"

#define LOG_BUDGET_ROW_BYTES (UINT64_C(4) << 30)
enum { LOG_BUDGET_ENTRIES = 2 * 1000 * 1000 };

/* Sets the share of the free disk space. Until then it is all of it. Thread: any. */
void log_budget_set_percent(struct log *l, unsigned percent);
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

#endif
