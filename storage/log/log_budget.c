#include "storage/log/log_budget.h"

#include "storage/base/bisect.h"
#include "storage/base/crash_point.h"
#include "storage/kv/room.h"
#include "storage/log/log_bulk.h"
#include "storage/log/log_hold.h"
#include "storage/log/log_private.h"
#include "storage/log/log_sizes.h"

#include <assert.h>
#include <glib.h>

enum { SAMPLE_MILLISECONDS = 5 * 60 * 1000 };

void log_budget_set(struct log *l, struct log_budget budget)
{
	assert(budget.percent <= 100);
	atomic_store(&l->budget_percent, budget.percent);
	atomic_store(&l->budget_row_bytes, budget.row_bytes);
	atomic_store(&l->budget_entries, budget.entries);
}

struct log_reach log_budget_reach(const struct log *l)
{
	uint64_t reach = atomic_load(&l->reach);

	return (struct log_reach){ (enum log_bound)(reach >> 32), (uint32_t)reach };
}

log_seq log_budget_excess(const struct log *l, partition_id p)
{
	assert(p.v < l->partitions);
	return (log_seq){ atomic_load_explicit(&l->excess[p.v], memory_order_relaxed) };
}

struct log_cost log_budget_bounds(const struct log *l)
{
	struct log_cost bounds = { UINT64_MAX, atomic_load(&l->budget_row_bytes),
				   atomic_load(&l->budget_entries) };
	uint64_t test_bytes = TEST_BOUND("TIDEMARK_RETAINED_LOG_BYTES", 0);
	struct room_figures room;

	room_figures(l->room, &room);
	if (room.total_bytes > 0) /* otherwise the disk was not measured yet */
		bounds.disk_bytes = room.free_bytes / 100 * atomic_load(&l->budget_percent);
	if (test_bytes > 0)
		bounds.disk_bytes = test_bytes;
	return bounds;
}

/* Returns the cost of the entries after from[p], or of all entries if `from` is NULL. */
static struct log_cost cost_after(const struct log *l, const struct log_pos *from)
{
	struct log_cost cost = { 0 };
	uint32_t oldest_file = UINT32_MAX;

	for (partition_id p = { 0 }; p.v < l->partitions; p.v++) {
		struct log_bounds b;

		log_bounds(l, p, &b);
		log_seq after = { from == NULL
					  ? b.base.seq.v
					  : CLAMP(from[p.v].seq.v, b.base.seq.v, b.last.seq.v) };
		uint32_t file = log_bulk_file_after(l->chunks, p, after);

		cost.entries += b.last.seq.v - after.v;
		cost.row_bytes += log_sizes_after(&l->sizes[p.v], after);
		oldest_file = MIN(oldest_file, file);
	}
	cost.disk_bytes = cost.row_bytes + log_bulk_bytes_from(l->chunks, oldest_file);
	return cost;
}

/* The first of the hold's files may also be full of earlier chunks. */
static bool review_hold(struct log *l, struct log_cost bounds)
{
	g_autofree struct log_pos *from = g_new(struct log_pos, l->partitions);
	uint64_t min_bytes = LOG_HOLD_MIN_BYTES + (l->bulk == NULL ? 0 : bulk_file_bytes(l->bulk));

	if (!log_hold_get(l->hold, from))
		return false;
	struct log_cost cost = cost_after(l, from);

	if (cost.disk_bytes <= MAX(bounds.disk_bytes, min_bytes) &&
	    cost.row_bytes <= bounds.row_bytes && cost.entries <= bounds.entries)
		return false;
	if (log_hold_give_up(l->hold, from))
		return true;
	log_resume_truncations(l);
	return false;
}

/* Returns the largest share for which the amounts, each limited to it, add up to `bound` at most.
 */
static uint64_t largest_share(const uint64_t *amounts, unsigned count, uint64_t bound)
{
	struct bisect b = bisect_all(bound + 1);

	while (bisect_next(&b)) {
		uint64_t sum = 0;

		for (unsigned i = 0; i < count; i++)
			sum += MIN(amounts[i], b.at);
		bisect_go(&b, sum <= bound);
	}
	return b.lo - 1;
}

/* What each partition may retain. */
struct share {
	uint64_t row_bytes, entries;
	uint32_t excess_file; /* no chunk in the files up to this one */
};

/* Returns what one of two users may take: at least half, and whatever the other leaves. */
static uint64_t part_of_disk(uint64_t disk_bytes, uint64_t other_bytes)
{
	return disk_bytes - MIN(other_bytes, disk_bytes / 2);
}

static struct share find_share(const struct log *l, struct log_cost cost, struct log_cost bounds)
{
	struct share share = { UINT64_MAX, UINT64_MAX, 0 };
	uint64_t *row_bytes = g_new(uint64_t, l->partitions);
	uint64_t *entries = g_new(uint64_t, l->partitions);
	uint64_t row_bound = part_of_disk(bounds.disk_bytes, cost.disk_bytes - cost.row_bytes);

	for (partition_id p = { 0 }; p.v < l->partitions; p.v++) {
		struct log_bounds b;

		log_bounds(l, p, &b);
		row_bytes[p.v] = log_sizes_after(&l->sizes[p.v], b.base.seq);
		entries[p.v] = b.last.seq.v - b.base.seq.v;
	}
	row_bound = MIN(row_bound, bounds.row_bytes);
	if (cost.row_bytes > row_bound)
		share.row_bytes = largest_share(row_bytes, l->partitions, row_bound);
	if (cost.entries > bounds.entries)
		share.entries = largest_share(entries, l->partitions, bounds.entries);
	share.excess_file =
		log_bulk_excess_file(l->chunks, part_of_disk(bounds.disk_bytes, cost.row_bytes));
	g_free(entries);
	g_free(row_bytes);
	return share;
}

bool log_budget_review(struct log *l, struct log_cost bounds)
{
	struct log_cost cost = cost_after(l, NULL);
	struct share share = find_share(l, cost, bounds);

	for (partition_id p = { 0 }; p.v < l->partitions; p.v++) {
		log_seq by_rows = log_sizes_excess(&l->sizes[p.v], share.row_bytes);
		log_seq by_files = log_bulk_last_in(l->chunks, p, share.excess_file);
		uint64_t excess = MAX(by_rows.v, by_files.v);
		struct log_bounds b;

		log_bounds(l, p, &b);
		if (b.last.seq.v - b.base.seq.v > share.entries)
			excess = MAX(excess, b.last.seq.v - share.entries);
		atomic_store_explicit(&l->excess[p.v], excess, memory_order_relaxed);
	}
	atomic_store(&l->disk_bytes, cost.disk_bytes);
	bool is_exceeded = review_hold(l, bounds);

	if (log_hold_take_end(l->hold, l->room))
		log_resume_truncations(l);
	return is_exceeded;
}

/* ---- how much time the budget covers ---- */

static void shorten_reach(struct log_reach *reach, enum log_bound bound, double limit,
			  uint64_t added, uint64_t elapsed_ms)
{
	if (added == 0)
		return;
	double seconds = MIN(limit / (double)added * (double)elapsed_ms / 1000, UINT32_MAX);

	if (reach->bound == LOG_BOUND_NONE || seconds < reach->seconds)
		*reach = (struct log_reach){ bound, (uint32_t)seconds };
}

void log_budget_forecast(struct log *l, struct log_cost bounds, uint64_t now_ms)
{
	const struct log_growth now = { now_ms, l->added };
	struct log_reach reach = { LOG_BOUND_NONE, 0 };

	if (l->newer.at_ms == 0 || now_ms >= l->newer.at_ms + SAMPLE_MILLISECONDS) {
		l->older = l->newer.at_ms == 0 ? now : l->newer;
		l->newer = now;
	}
	const struct log_cost *before = &l->older.added;
	uint64_t elapsed_ms = now_ms - l->older.at_ms;
	/* The bound is a share of the free space, which shrinks as the log grows. */
	double share = atomic_load(&l->budget_percent) / 100.0;
	double disk_bytes =
		((double)bounds.disk_bytes + share * (double)atomic_load(&l->disk_bytes)) /
		(1 + share);

	shorten_reach(&reach, LOG_BOUND_DISK, disk_bytes, now.added.disk_bytes - before->disk_bytes,
		      elapsed_ms);
	shorten_reach(&reach, LOG_BOUND_ROWS, (double)bounds.row_bytes,
		      now.added.row_bytes - before->row_bytes, elapsed_ms);
	shorten_reach(&reach, LOG_BOUND_ENTRIES, (double)bounds.entries,
		      now.added.entries - before->entries, elapsed_ms);
	atomic_store(&l->reach, (uint64_t)reach.bound << 32 | reach.seconds);
}
