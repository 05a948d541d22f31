#include "replication/disk_gauge.h"

#include "storage/base/clock.h"
#include "storage/base/disk_reserve.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/periodic.h"
#include "storage/base/thread.h"
#include "storage/bodies/bulk.h"
#include "storage/datadir/db.h"
#include "storage/indexer/indexer.h"
#include "storage/kv/room.h"
#include "storage/state/flusher.h"
#include "storage/state/store.h"

#include <glib.h>
#include <stdatomic.h>

enum {
	ROUND_MILLISECONDS = 500,
	COUNT_REST_FACTOR = 200,
	/* What a message, and a copy without any, weighs in addition to the bytes of mail. */
	MESSAGE_ROW_BYTES = 256,
	EMPTY_COPY_BYTES = 4096,
	FREEING_MAX_MILLISECONDS = 60 * 60 * 1000,
	WAS_SHORT_MILLISECONDS = 10 * 60 * 1000,
};

struct disk_gauge {
	/* Fixed. */
	struct db *db;
	unsigned partitions;
	struct periodic *thread;

	/* Shared. */
	_Atomic(struct disk_report *) newest;

	/* The thread only. */
	uint64_t *usage; /* of each partition; 0: there is no copy */
	uint64_t counted_changes, next_count_ms;
	uint64_t freeing_until_ms;
	double bytes_per_usage; /* when no deleted copy occupied any space */
	uint64_t short_until_ms, short_total_bytes, short_usable_bytes;
};

/* ---- the copies ---- */

static int add_account(void *sum, const Tm__UsageRow *usage, const struct quota *own)
{
	(void)own;
	*(uint64_t *)sum += usage->bytes + usage->messages * MESSAGE_ROW_BYTES;
	return OK;
}

/* An unreadable partition keeps its last figure. The scrubber reports the damage. */
static void count_partition(struct disk_gauge *g, struct store_snapshot *s, partition_id p)
{
	struct log_pos applied;
	uint64_t sum = EMPTY_COPY_BYTES;

	if (store_applied(s, p, &applied) != OK)
		return;
	if (applied.seq.v == 0) {
		if (g->usage[p.v] != 0)
			g->freeing_until_ms = clock_boot_ms() + FREEING_MAX_MILLISECONDS;
		g->usage[p.v] = 0;
	} else if (store_usages(s, p, add_account, &sum) == OK) {
		g->usage[p.v] = sum;
	}
}

/* Returns a number that is not 0, and rises with each flush, snapshot and dropped copy. */
static uint64_t count_changes(const struct disk_gauge *g)
{
	struct flusher_figures f;

	flusher_figures(g->db->flusher, &f);
	uint64_t changes = 1 + f.rows;

	for (partition_id p = { 0 }; p.v < g->partitions; p.v++)
		changes += store_pgen(g->db->store, p).generation;
	return changes;
}

static void count_usage(struct disk_gauge *g)
{
	if (clock_boot_ms() < g->next_count_ms)
		return;
	uint64_t began_ns = thread_cpu_ns(), changes = count_changes(g);
	struct store_snapshot *s = NULL;

	if (changes != g->counted_changes && store_snapshot_open(g->db->store, &s) == OK) {
		for (partition_id p = { 0 }; p.v < g->partitions; p.v++)
			if (!periodic_is_canceled(g->thread))
				count_partition(g, s, p);
		g->counted_changes = changes;
	}
	store_snapshot_close(&s);
	g->next_count_ms =
		clock_boot_ms() + (thread_cpu_ns() - began_ns) * COUNT_REST_FACTOR / 1000000;
}

/* The space of a deleted copy returns with a delay. Meanwhile the others would seem larger, and the
 * node would give away more of them than it has to. */
static void estimate_freeing(struct disk_gauge *g, struct disk_report *r)
{
	double usage = 0;

	for (unsigned i = 0; i < r->count; i++)
		usage += (double)r->copies[i].usage;
	double live = usage * g->bytes_per_usage;

	if (clock_boot_ms() < g->freeing_until_ms && live < (double)r->data_bytes) {
		r->freeing_bytes = r->data_bytes - (uint64_t)live;
	} else if (usage > 0) {
		g->freeing_until_ms = 0;
		g->bytes_per_usage = (double)r->data_bytes / usage;
	}
}

static void list_copies(struct disk_gauge *g, struct disk_report *r)
{
	for (partition_id p = { 0 }; p.v < g->partitions; p.v++)
		if (g->usage[p.v] != 0)
			r->copies[r->count++] =
				(struct disk_copy){ .partition = p, .usage = g->usage[p.v] };
	estimate_freeing(g, r);
	disk_report_divide(r);
}

/* ---- the disk ---- */

static uint64_t state_figure(const struct db *db, const char *name)
{
	uint64_t value = 0;

	return kv_figure(db->state_kv, name, &value) ? value : 0;
}

static void measure_files(const struct db *db, const struct room_figures *room,
			  struct disk_report *r)
{
	uint64_t reserve = disk_reserve_bytes(room->total_bytes);
	uint64_t free_bytes = bulk_free_bytes(db->bulk); /* newer than the figure in `room` */
	struct bulk_totals bulk = bulk_totals(db->bulk);
	struct indexer_figures index = { 0 };
	struct log_figures log;

	if (db->indexer != NULL)
		indexer_figures(db->indexer, &index);
	log_figures(db->log, &log);
	r->total_bytes = room->total_bytes;
	r->free_bytes = free_bytes - MIN(free_bytes, reserve - MIN(reserve, room->reserve_bytes));
	r->state_bytes = state_figure(db, "rocksdb.total-sst-files-size") +
			 state_figure(db, "rocksdb.total-blob-file-size");
	r->data_bytes = r->state_bytes + bulk.bytes + index.index.disk_bytes;
	/* The log's figure includes landing files. Its rows in the memtables will be data. */
	uint64_t rows = log.disk_bytes - MIN(log.disk_bytes, bulk.landing_bytes);
	uint64_t unflushed = MIN(rows, state_figure(db, "rocksdb.cur-size-all-mem-tables"));

	r->log_bytes = rows - unflushed;
	r->state_bytes += unflushed;
	r->data_bytes += unflushed;
}

/* Temporary files lower the usable space, so only a large rise shows that other programs' files
 * are gone. */
static bool has_grown(const struct disk_gauge *g, const struct disk_report *r)
{
	return r->total_bytes > g->short_total_bytes + g->short_total_bytes / 10 ||
	       disk_usable_bytes(r) > g->short_usable_bytes + g->short_usable_bytes / 2;
}

static void note_shortage(struct disk_gauge *g, struct disk_report *r)
{
	uint64_t now_ms = clock_boot_ms();

	if (disk_report_is_short(r) || room_is_scarce(g->db->room)) {
		g->short_usable_bytes = MAX(now_ms < g->short_until_ms ? g->short_usable_bytes : 0,
					    disk_usable_bytes(r));
		g->short_total_bytes = r->total_bytes;
		g->short_until_ms = now_ms + WAS_SHORT_MILLISECONDS;
	} else if (has_grown(g, r)) {
		g->short_until_ms = 0;
	}
	r->was_short = now_ms < g->short_until_ms;
}

static uint64_t measure_disk(void *data)
{
	struct disk_gauge *g = data;
	struct room_figures room;

	count_usage(g);
	room_figures(g->db->room, &room);
	if (room.total_bytes == 0) /* the flusher has not measured it yet */
		return PLACER_TICK_MILLISECONDS;
	struct disk_report *r = disk_report_new(g->partitions);

	measure_files(g->db, &room, r);
	list_copies(g, r);
	note_shortage(g, r);
	free(atomic_exchange(&g->newest, r));
	return ROUND_MILLISECONDS;
}

/* ---- life ---- */

struct disk_gauge *disk_gauge_start(struct db *db)
{
	struct disk_gauge *g = mem_zalloc(1, sizeof(*g));

	g->db = db;
	g->partitions = store_partitions(db->store);
	g->usage = mem_zalloc(g->partitions, sizeof(*g->usage));
	g->thread = periodic_new("disk-gauge", measure_disk, g);
	if (periodic_start(g->thread) != OK)
		log_warn("cannot start a thread; replicas are placed without regard to this disk");
	return g;
}

void disk_gauge_stop(struct disk_gauge *g)
{
	if (g != NULL)
		periodic_stop(g->thread);
}

void disk_gauge_free(struct disk_gauge **gauge)
{
	struct disk_gauge *g = *gauge;

	if (g == NULL)
		return;
	periodic_free(&g->thread);
	free(atomic_load(&g->newest));
	free(g->usage);
	free(g);
	*gauge = NULL;
}

struct disk_report *disk_gauge_take(struct disk_gauge *g)
{
	return atomic_exchange(&g->newest, NULL);
}
