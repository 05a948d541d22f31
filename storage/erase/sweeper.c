#include "storage/erase/sweeper.h"

#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/periodic.h"
#include "storage/bodies/bulk_convert.h"
#include "storage/bodies/bulk_sweep.h"
#include "storage/kv/kv_file.h"
#include "storage/kv/room.h"

#include <assert.h>
#include <glib.h>
#include <stdatomic.h>

enum {
	TICK_MILLISECONDS = 1000,
	DELAY_SECONDS = 60,
	STUCK_DELAYS = 60,        /* between attempts at landing files that could not be emptied */
	SPARED_DISK_PART = 32,    /* which the conversion leaves free */
	SMALLEST_ROUND_PART = 64, /* of the blob files, which each round rewrites */
	RECLAIM_PART = 8, /* of the blob files must be converted before they are rewritten */
};

/* A value, and since when it has had that value. */
struct unchanged {
	uint64_t value, since_ms;
};

struct sweeper {
	/* Fixed. */
	struct sweeper_options o;
	struct periodic *thread;
	struct compression_gate gate;
	bool had_compressed_files; /* at the start */

	/* Shared. */
	_Atomic uint64_t bytes_per_second;
	_Atomic enum sweeper_erasure erasure;
	_Atomic uint64_t log_releases;

	/* The thread's. */
	uint64_t next_tick_ms;
	bool is_sweeping;
	struct unchanged open_bytes, has_pinned, has_backlog;
	uint64_t offered_bytes; /* the settled landing files at the last attempt */

	struct bulk_convert *conversion;
	uint64_t next_conversion_ms;
	uint64_t converted_bytes; /* since the garbage was last reclaimed */
	uint64_t budget_bytes;    /* for converted_bytes */
	uint64_t largest_blob_bytes;
	bool has_measured; /* those two */
	bool awaits_reclaimer, has_reclaimed, has_scanned;
	bool has_logged_stall; /* since the last chunk was converted */
};

static uint64_t delay_ms(void)
{
	return TEST_BOUND("TIDEMARK_COMPRESS_SECONDS", DELAY_SECONDS) * UINT64_C(1000);
}

/* ---- the format ---- */

static int refuse_older_releases(const struct sweeper *s, enum feature f)
{
	struct buf why = { 0 };
	int rc = identity_refuse_older(s->o.dir, f, &why);

	if (rc < 0 && rc != ERR_NO_SPACE)
		log_error("cannot record the protocol version", LOG_SPAN("why", buf_span(&why)));
	buf_free(&why);
	return rc == OK || rc == ERR_NO_SPACE ? rc : ERR_IO;
}

static int announce_format(void *sweeper)
{
	return refuse_older_releases(sweeper, FEATURE_COMPRESSED_BODIES);
}

static int announce_groups(void *sweeper)
{
	return refuse_older_releases(sweeper, FEATURE_FILE_GROUPS);
}

static bool are_groups_known(void *sweeper)
{
	const struct sweeper *s = sweeper;

	return protocol_has(atomic_load(s->o.protocol), FEATURE_FILE_GROUPS);
}

/* Compressed files show that the cluster was finalized, even before etcd has answered. */
static bool is_format_known(void *sweeper)
{
	const struct sweeper *s = sweeper;

	return s->had_compressed_files ||
	       protocol_has(atomic_load(s->o.protocol), FEATURE_COMPRESSED_BODIES);
}

/* ---- landing files ---- */

static uint64_t unchanged_ms(struct unchanged *u, uint64_t value, uint64_t now_ms)
{
	if (u->value != value)
		*u = (struct unchanged){ value, now_ms };
	return now_ms - u->since_ms;
}

/* Returns true each time that the condition has held for `after_ms`. */
static bool is_overdue(struct unchanged *u, bool holds, uint64_t now_ms, uint64_t after_ms)
{
	if (unchanged_ms(u, holds, now_ms) < after_ms || !holds)
		return false;
	u->since_ms = now_ms;
	return true;
}

static void release_log(struct sweeper *s)
{
	atomic_fetch_add(&s->log_releases, 1);
	(void)flusher_flush_now(s->o.db->flusher, true);
}

static void tend_landing_files(struct sweeper *s, uint64_t now_ms)
{
	struct db *db = s->o.db;
	struct bulk_totals t = bulk_totals(db->bulk);
	uint64_t least = t.bytes / BULK_SWEEP_PART;
	uint64_t pinned_bytes = t.landing_bytes - t.settled_landing_bytes - t.open.bytes;
	bool is_quiet = unchanged_ms(&s->open_bytes, t.open.bytes, now_ms) >= delay_ms() &&
			t.open.bytes > least;
	bool has_backlog = t.settled_landing_bytes > least;
	bool is_stuck = t.settled_landing_bytes == s->offered_bytes;

	if (is_quiet)
		bulk_end_file(db->bulk, t.open.number);
	if (is_overdue(&s->has_pinned, pinned_bytes > least, now_ms, delay_ms()) || is_quiet)
		release_log(s);
	if (!has_backlog)
		s->offered_bytes = 0;
	if (is_overdue(&s->has_backlog, has_backlog, now_ms,
		       delay_ms() * (is_stuck ? STUCK_DELAYS : 1))) {
		bulk_sweep_compress(db->state_kv);
		s->offered_bytes = t.settled_landing_bytes;
	}
}

/* ---- the conversion ---- */

static uint64_t blob_bytes(const struct sweeper *s)
{
	uint64_t bytes = 0;

	(void)kv_figure(s->o.db->state_kv, "rocksdb.live-blob-file-size", &bytes);
	return bytes;
}

static uint64_t largest_blob_bytes(const struct sweeper *s)
{
	struct kv_file *files;
	size_t count = kv_files(s->o.db->state_kv, &files);
	uint64_t bytes = 0;

	for (size_t i = 0; i < count; i++)
		if (files[i].kind == KV_FILE_BLOB)
			bytes = MAX(bytes, files[i].bytes);
	free(files);
	return bytes;
}

/* The reclaimer rewrites a blob file only if all of it fits into three quarters of the space. */
static bool may_reclaim(const struct sweeper *s)
{
	return bulk_free_bytes(s->o.db->bulk) / 4 * 3 > s->largest_blob_bytes;
}

static uint64_t spared_bytes(const struct sweeper *s)
{
	struct room_figures f;

	room_figures(s->o.db->room, &f);
	return MAX(f.total_bytes / SPARED_DISK_PART, s->largest_blob_bytes / 2 * 3);
}

static uint64_t space_to_convert(const struct sweeper *s)
{
	return spared_bytes(s) + blob_bytes(s) / SMALLEST_ROUND_PART;
}

/* Whether the disk counts as nearly full does not matter: a round can cause that on a small disk,
 * and it then lasts until a quarter is free. */
static bool has_budget(struct sweeper *s)
{
	uint64_t free_bytes = bulk_free_bytes(s->o.db->bulk);

	if (!s->has_measured && s->converted_bytes == 0) {
		s->largest_blob_bytes = largest_blob_bytes(s);
		s->budget_bytes = free_bytes > space_to_convert(s)
					  ? MIN(free_bytes / 2, free_bytes - spared_bytes(s))
					  : 0;
		s->has_measured = true;
	}
	return s->converted_bytes < s->budget_bytes && free_bytes > spared_bytes(s);
}

static void log_stall(struct sweeper *s)
{
	if (!s->has_logged_stall)
		log_warn("large bodies stay in state/ until more disk space is free",
			 LOG_U64("free_bytes", bulk_free_bytes(s->o.db->bulk)),
			 LOG_U64("needed_bytes", space_to_convert(s)));
	s->has_logged_stall = true;
}

static void request_reclaim(struct sweeper *s)
{
	(void)bulk_convert_pause(s->conversion);
	reclaimer_request(s->o.reclaimer);
	s->awaits_reclaimer = true;
}

/* Returns false while the reclaimer has not freed the garbage of the last round. */
static bool end_round(struct sweeper *s)
{
	if (reclaimer_is_requested(s->o.reclaimer)) {
		if (reclaimer_lacks_space(s->o.reclaimer))
			log_stall(s);
		return false;
	}
	s->converted_bytes = 0;
	s->awaits_reclaimer = s->has_measured = false;
	s->has_reclaimed = true;
	if (s->has_scanned && bulk_convert_end_scan(s->conversion) == OK)
		log_info("large bodies have been moved from state/ to bulk/");
	s->has_scanned = false;
	return true;
}

/* Returns true if another step should follow soon. */
static bool convert_some(struct sweeper *s, uint64_t now_ms, uint64_t *ret_bytes)
{
	struct convert_step step;

	if (now_ms < s->next_conversion_ms || (s->awaits_reclaimer && !end_round(s)) ||
	    room_is_short(s->o.db->room))
		return false;
	int rc = bulk_convert_step(s->conversion, has_budget(s), &step);

	*ret_bytes = step.read_bytes;
	s->converted_bytes += step.moved_bytes;
	s->has_scanned = step.has_scanned;
	s->has_logged_stall = s->has_logged_stall && step.moved_bytes == 0;
	/* The previous process may have used up the space, and not reclaimed it. */
	if (step.is_blocked &&
	    (s->converted_bytes > 0 || (step.is_scanning && !s->has_reclaimed && may_reclaim(s)))) {
		request_reclaim(s);
		return false;
	}
	if (step.is_blocked)
		log_stall(s);
	else if (step.has_scanned || (rc == 0 && s->converted_bytes > blob_bytes(s) / RECLAIM_PART))
		request_reclaim(s);
	if (rc <= 0) {
		s->next_conversion_ms = now_ms + delay_ms();
		s->has_measured = false;
	}
	return rc > 0;
}

/* ---- the thread ---- */

static uint64_t take_steps(void *sweeper)
{
	struct sweeper *s = sweeper;
	struct db *db = s->o.db;
	uint64_t now_ms = clock_boot_ms(), swept = 0, converted = 0;
	bool is_tick = now_ms >= s->next_tick_ms, is_busy = false;
	bool has_copy = data_copy_exists(s->o.copy);

	bulk_sweep_note_copy(db->state_kv, has_copy ? data_copy_count(s->o.copy) + 1 : 0);
	if (is_tick)
		s->next_tick_ms = now_ms + TICK_MILLISECONDS;
	enum sweeper_erasure erasure = atomic_load(&s->erasure);
	bool may_compress = bulk_compresses(db->bulk) && db->bulk_hold == NULL && !has_copy &&
			    erasure != ERASURE_URGENT;

	if (is_tick && may_compress)
		tend_landing_files(s, now_ms);
	if ((is_tick || s->is_sweeping) && (!has_copy || room_is_scarce(db->room)))
		is_busy = s->is_sweeping = bulk_sweep_step(db->state_kv, &swept) > 0;
	if (!may_compress || erasure != ERASURE_NONE)
		(void)bulk_convert_pause(s->conversion);
	else if (!is_busy)
		is_busy = convert_some(s, now_ms, &converted);
	uint64_t rest_ms = (swept + converted) * 1000 / atomic_load(&s->bytes_per_second);

	return is_busy ? rest_ms : MAX(rest_ms, TICK_MILLISECONDS);
}

/* ---- life ---- */

struct sweeper *sweeper_new(const struct sweeper_options *o)
{
	struct sweeper *s = mem_zalloc(1, sizeof(*s));
	struct bulk_totals t = bulk_totals(o->db->bulk);

	s->o = *o;
	s->had_compressed_files = t.bytes > t.landing_bytes;
	s->gate = (struct compression_gate){ is_format_known, announce_format, s, are_groups_known,
					     announce_groups };
	bulk_set_gate(o->db->bulk, &s->gate);
	s->thread = periodic_new("bulk-sweeper", take_steps, s);
	return s;
}

int sweeper_start(struct sweeper *s)
{
	assert(s->conversion == NULL && atomic_load(&s->bytes_per_second) > 0);
	s->conversion = bulk_convert_new(s->o.db->state_kv);
	s->next_conversion_ms = clock_boot_ms() + delay_ms();
	return periodic_start(s->thread);
}

void sweeper_stop(struct sweeper *s)
{
	periodic_stop(s->thread);
	bulk_convert_free(&s->conversion);
}

void sweeper_free(struct sweeper *s)
{
	assert(s->conversion == NULL);
	periodic_free(&s->thread);
	free(s);
}

void sweeper_set_rate(struct sweeper *s, uint64_t bytes_per_second)
{
	assert(bytes_per_second > 0);
	atomic_store(&s->bytes_per_second, bytes_per_second);
}

void sweeper_note_erasure(struct sweeper *s, enum sweeper_erasure erasure)
{
	if (atomic_exchange(&s->erasure, erasure) != erasure)
		periodic_wake(s->thread);
}

uint64_t sweeper_log_releases(const struct sweeper *s)
{
	return atomic_load(&s->log_releases);
}
