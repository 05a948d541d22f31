#include "storage/packer/pack_job.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/expiry_clock.h"
#include "storage/base/hash_key.h"
#include "storage/base/logfmt.h"
#include "storage/packer/pack_private.h"

#include <assert.h>
#include <inttypes.h>

enum {
	/* A new leader first serves the clients that waited for it. */
	START_MAX_MILLISECONDS = 60 * 1000,
	RETRY_MIN_MILLISECONDS = 1000,
	RETRY_MAX_MILLISECONDS = 10 * 60 * 1000,
	DOUBLINGS_MAX = 20,
	RECHECK_FIRST_DOUBLINGS = 6, /* about a minute */
};

struct pack_job *pack_job_new(const struct pack_job_options *o)
{
	struct pack_job *j = g_new0(struct pack_job, 1);

	j->o = *o;
	j->created_ms = clock_boot_ms();
	j->scan.sparse = pack_id_set_new();
	j->scan.failed_stores = g_ptr_array_new();
	j->problems = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
	j->earlier_problems = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
	j->damaged_samples = g_array_new(FALSE, FALSE, sizeof(struct pack_sample));
	j->losses.suspects = g_array_new(FALSE, FALSE, sizeof(struct pack_sample));
	j->losses.doubted = pack_id_set_new();
	return j;
}

void pack_job_free(struct pack_job **job)
{
	struct pack_job *j = *job;

	if (j == NULL)
		return;
	g_hash_table_destroy(j->scan.sparse);
	g_ptr_array_free(j->scan.failed_stores, TRUE);
	g_hash_table_destroy(j->problems);
	g_hash_table_destroy(j->earlier_problems);
	g_array_free(j->damaged_samples, TRUE);
	g_array_free(j->losses.suspects, TRUE);
	g_hash_table_destroy(j->losses.doubted);
	buf_free(&j->scan_rules);
	g_free(j);
	*job = NULL;
}

const struct pack_status *pack_job_status(const struct pack_job *j)
{
	return &j->status;
}

void pack_job_note_interruption(struct pack_job *j)
{
	j->has_begun = false;
	j->verified_store[0] = '\0';
	j->retry_ms = j->rows_ms = 0;
	j->row_reads = 0;
}

void pack_job_request_inspection(struct pack_job *j)
{
	j->must_inspect = true;
	j->rows_ms = 0; /* without a store, only the rows are read */
}

/* ---- for all parts of the job ---- */

int pack_fail(struct pack_job *j, int rc, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)g_vsnprintf(j->why, sizeof(j->why), format, arguments);
	va_end(arguments);
	return rc;
}

bool pack_is_cancelled(const struct pack_job *j)
{
	return atomic_load(j->o.host.cancel);
}

int pack_commit(struct pack_job *j, Tm__Record__WhatCase what, void *content)
{
	Tm__Record record = TM__RECORD__INIT;

	assert(!j->settings.read_only);
	record.what_case = what;
	record.chunk_stored = content; /* a union of pointers */
	int rc = j->o.host.commit(j->o.host.data, &record);

	if (rc == ERR_NO_SPACE)
		return pack_fail(j, rc, "the disk of a replica is nearly full");
	return rc < 0 ? pack_fail(j, rc, "the partition accepts no changes (%s)", err_name(rc))
		      : OK;
}

int pack_flush(struct pack_job *j)
{
	int rc = j->o.host.flush(j->o.host.data);

	return rc < 0 ? pack_fail(j, rc, "cannot write the rows (%s)", err_name(rc)) : OK;
}

pack_id pack_id_of(const Tm__PackName *name)
{
	pack_id id;

	assert(name->id.len == sizeof(id.b));
	memcpy(id.b, name->id.data, sizeof(id.b));
	return id;
}

Tm__PackName *pack_name_new(struct arena *a, const char *store, pack_id id)
{
	Tm__PackName *name = arena_alloc(a, sizeof(*name));

	tm__pack_name__init(name);
	name->store = arena_strdup(a, span_str(store));
	name->id = arena_copy_bytes(a, span_of(id.b, sizeof(id.b)));
	return name;
}

GHashTable *pack_id_set_new(void)
{
	static_assert(sizeof(pack_id) == sizeof(guid), "both are hashed alike");
	return g_hash_table_new_full(guid_hash, guid_equal, g_free, NULL);
}

int pack_walk_rows(struct pack_job *j, Tm__PartitionRow *partition, pack_row_fn *fn, void *data)
{
	struct store_snapshot *s = NULL;
	struct arena a;
	int rc = store_snapshot_open(j->o.store, &s);

	arena_init(&a);
	if (rc == OK)
		rc = store_partition(s, j->o.partition, partition);
	if (rc == OK)
		rc = store_packs(s, j->o.partition, NULL, &a, fn, data);
	arena_free(&a);
	store_snapshot_close(&s);
	return rc < 0 ? pack_fail(j, rc, "cannot read the rows of packs (%s)", err_name(rc)) : OK;
}

/* ---- the status ---- */

struct pack_store_status *pack_store_status(struct pack_job *j, const char *store)
{
	for (unsigned i = 0; i < j->status.store_count; i++)
		if (strcmp(j->status.stores[i].name, store) == 0)
			return &j->status.stores[i];
	return NULL;
}

/* Configured stores come first, because the rows may also name any number of former stores. */
static void copy_totals(struct pack_job *j, const Tm__PacksAnswer *from, bool are_configured,
			struct pack_status *to)
{
	for (size_t i = 0; i < from->n_totals && to->store_count < OBJECT_STORES_MAX; i++) {
		const Tm__PackTotals *t = from->totals[i];
		const struct pack_store_status *old = pack_store_status(j, t->store);

		if ((object_stores_find(j->o.objects, t->store) != NULL) != are_configured)
			continue;
		struct pack_store_status *s = &to->stores[to->store_count++];

		*s = (struct pack_store_status){
			.packs = t->open_packs + t->live_packs + t->lost_packs + t->dead_packs,
			.live_packs = t->live_packs,
			.lost_packs = t->lost_packs,
			.lost_bodies = t->lost_bodies,
			.unknown_packs = t->unknown_packs,
			.live_bytes = t->live_bytes,
			.unused_bytes = t->unused_bytes,
			.dead_bytes = t->dead_bytes,
			.expired_bytes = old == NULL ? 0 : old->expired_bytes,
			.heartbeat_time = t->heartbeat,
			.identity = t->identity,
		};
		memcpy(s->live_id.b, t->live_id.data, t->live_id.len);
		(void)g_strlcpy(s->name, t->store, sizeof(s->name));
	}
}

static int read_totals(struct pack_job *j)
{
	struct store_snapshot *s = NULL;
	Tm__PacksAnswer totals;
	struct arena a;
	int rc = store_snapshot_open(j->o.store, &s);

	arena_init(&a);
	if (rc == OK)
		rc = store_pack_totals(s, j->o.partition, &a, &totals);
	if (rc == OK) {
		struct pack_status status = j->status;

		status.round = totals.round;
		status.round_time = totals.round_time;
		status.has_stores = true;
		status.store_count = 0;
		copy_totals(j, &totals, true, &status);
		copy_totals(j, &totals, false, &status);
		j->status = status;
		j->unknown_round = totals.unknown_round;
	}
	store_snapshot_close(&s);
	arena_free(&a);
	return rc < 0 ? pack_fail(j, rc, "cannot read the rows of packs (%s)", err_name(rc)) : OK;
}

int pack_refresh_status(struct pack_job *j)
{
	int rc = pack_flush(j);

	return rc < 0 ? rc : read_totals(j);
}

/* ---- what is due ---- */

/* Appends the settings that decide which bodies move. A change of them starts a new scan. */
static void describe_rules(const struct pack_job *j, const struct cold_settings *s, struct buf *out)
{
	struct object_store *stores[OBJECT_STORES_MAX];
	size_t count = object_stores_list(j->o.objects, stores);

	buf_printf(out, "%s %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu32, s->write, s->after_ms,
		   s->min_age_ms, s->min_bytes, s->keep_rounds);
	for (size_t i = 0; i < count; i++)
		buf_printf(out, " %s:%d:%" PRIu64, object_store_name(stores[i]),
			   object_store_drains(stores[i]), object_store_moves(stores[i]));
}

static bool have_rules_changed(const struct pack_job *j, const struct cold_settings *s)
{
	struct buf rules = { 0 };

	describe_rules(j, s, &rules);
	bool have_changed = !span_eq(buf_span(&rules), buf_span(&j->scan_rules));

	buf_free(&rules);
	return have_changed;
}

/* A scan that makes progress continues however long it takes. A paused one begins again after a
 * round, so that the backlog stays current. */
static bool is_scan_due(const struct pack_job *j, const struct cold_settings *s, uint64_t now_ms)
{
	if (have_rules_changed(j, s))
		return true;
	if (j->scan.is_open && j->failures == 0)
		return false;
	return now_ms >= j->scan_ms + s->round_ms || (j->repeat_ms != 0 && now_ms >= j->repeat_ms);
}

static bool is_round_due(const struct pack_job *j, const struct cold_settings *s, uint64_t now_ms)
{
	return (int64_t)now_ms >= j->round_ms + (int64_t)s->round_ms;
}

static bool is_inspection_due(const struct pack_job *j, uint64_t now_ms)
{
	return j->must_inspect || (j->recheck_ms != 0 && now_ms >= j->recheck_ms) ||
	       pack_losses_are_due(j, now_ms);
}

static bool may_begin(const struct pack_job *j, const struct cold_settings *s, uint64_t now_ms)
{
	return s->store_count > 0 && now_ms >= j->retry_ms &&
	       (j->must_inspect || pack_losses_are_due(j, now_ms) ||
		now_ms >= j->created_ms + MIN(s->min_age_ms, START_MAX_MILLISECONDS));
}

bool pack_job_is_due(const struct pack_job *j, const struct cold_settings *settings)
{
	uint64_t now_ms = clock_boot_ms();

	if (!j->has_begun)
		return now_ms >= j->rows_ms || may_begin(j, settings, now_ms);
	if (is_inspection_due(j, now_ms) || is_round_due(j, settings, now_ms) ||
	    j->stores_mark != pack_stores_mark(j))
		return true;
	return !settings->read_only &&
	       ((j->scan.is_open && now_ms >= j->retry_ms) || is_scan_due(j, settings, now_ms));
}

/* ---- a step ---- */

static uint64_t doubled_ms(unsigned times, uint64_t max_ms)
{
	return MIN((uint64_t)RETRY_MIN_MILLISECONDS << MIN(times, DOUBLINGS_MAX), max_ms);
}

/* Publishes j->why as the reason why bodies do not move. */
static void show_pause(struct pack_job *j)
{
	if (j->status.packing_paused[0] == '\0')
		log_warn("packing is paused", LOG_PARTITION(j->o.partition),
			 LOG_STR("why", j->why));
	(void)g_strlcpy(j->status.packing_paused, j->why, sizeof(j->status.packing_paused));
}

static void pause_packing(struct pack_job *j, int rc)
{
	/* After a change of the configuration, the job either ends or continues with new
	 * members. */
	if (rc == ERR_NOT_LEADER || pack_is_cancelled(j)) {
		j->retry_ms = clock_boot_ms() + doubled_ms(0, j->settings.round_ms);
		return;
	}
	j->retry_ms = clock_boot_ms() +
		      doubled_ms(j->failures++, MIN(j->settings.round_ms, RETRY_MAX_MILLISECONDS));
	show_pause(j);
}

/* Health depends on the rows, so they are read before the job begins, and also without a store. A
 * node without a store forces no flush unless it reports a loss, and reads again instead. */
static void read_rows(struct pack_job *j)
{
	bool is_final = j->settings.store_count > 0;
	int rc = is_final || pack_status_has_lost(&j->status) ? pack_refresh_status(j)
							      : read_totals(j);

	if (rc == OK && !is_final)
		rc = pack_report_recorded(j);
	j->rows_ms = is_final && rc == OK
			     ? UINT64_MAX
			     : clock_boot_ms() + doubled_ms(j->row_reads++, RETRY_MAX_MILLISECONDS);
}

/* After a change of a URL, or the end of an upgrade, the stores are verified again. */
static void notice_changed_stores(struct pack_job *j)
{
	uint64_t mark = pack_stores_mark(j);

	if (mark == j->stores_mark)
		return;
	j->stores_mark = mark;
	j->verified_store[0] = '\0';
	j->status.wrong_count = 0;
	j->must_inspect = j->must_inspect || j->status.store_count > 0;
}

/* CP7: the expiry clock only places the first round of a leader. */
static int begin(struct pack_job *j)
{
	int rc = pack_refresh_status(j);

	if (rc < 0)
		return rc;
	/* The row's time is rounded down to a second. */
	int64_t period = (int64_t)(j->settings.round_ms / 1000);
	int64_t elapsed_seconds = expiry_cutoff(period) + period - j->status.round_time - 1;

	j->round_ms = (int64_t)clock_boot_ms() - MAX(elapsed_seconds, 0) * 1000;
	j->must_inspect =
		j->must_inspect || (j->status.inspections == 0 && j->status.store_count > 0);
	j->has_begun = true;
	return OK;
}

static int inspect_between_rounds(struct pack_job *j)
{
	struct pack_listings listings = { 0 };
	int rc = j->lacks_heartbeat && !j->settings.read_only ? pack_write_heartbeats(j) : OK;

	if (rc == OK)
		rc = pack_inspect_stores(j, &listings);
	pack_listings_free(&listings);
	pack_explain_deletion(j);
	return rc;
}

/* A short outage must not cost a whole day's heartbeat. */
static void plan_recheck(struct pack_job *j)
{
	if (!j->lacks_heartbeat && j->status.inspection_failure[0] == '\0') {
		j->recheck_ms = j->rechecks = 0;
		return;
	}
	j->recheck_ms = clock_boot_ms() +
			doubled_ms(RECHECK_FIRST_DOUBLINGS + j->rechecks++, j->settings.round_ms);
}

static void run_round(struct pack_job *j, bool is_due)
{
	uint64_t start_ms = clock_boot_ms(), round = j->status.round;

	if (j->must_inspect)
		j->retry_ms = 0; /* the operator may have removed the cause of a pause */
	j->must_inspect = false;
	int rc = is_due && !j->settings.read_only ? pack_round(j) : inspect_between_rounds(j);

	plan_recheck(j);
	/* An interrupted round may have been committed, so the row decides when the next is due. */
	if (rc == ERR_NOT_LEADER || pack_is_cancelled(j)) {
		j->has_begun = false;
		pause_packing(j, ERR_NOT_LEADER);
		return;
	}
	if (is_due)
		j->round_ms = (int64_t)start_ms;
	if (rc == OK)
		return;
	log_warn("cold round failed", LOG_PARTITION(j->o.partition), LOG_U64("round", round + 1),
		 LOG_STR("why", j->why));
	(void)g_strlcpy(j->status.deletion_paused, j->why, sizeof(j->status.deletion_paused));
}

static void end_scan(struct pack_job *j)
{
	struct pack_scan *scan = &j->scan;

	scan->is_open = false;
	j->status.due_bodies = scan->skipped_bodies;
	j->status.due_bytes = scan->skipped_bytes;
	if (scan->skipped_bodies == 0)
		j->status.packing_paused[0] = '\0';
	if (scan->must_repeat)
		j->repeat_ms = clock_boot_ms() + doubled_ms(j->repeats++, j->settings.round_ms);
	else
		j->repeats = 0;
}

static int begin_scan(struct pack_job *j)
{
	j->scan_ms = clock_boot_ms();
	j->repeat_ms = 0;
	if (have_rules_changed(j, &j->settings))
		j->retry_ms = 0;
	buf_reset(&j->scan_rules);
	describe_rules(j, &j->settings, &j->scan_rules);
	int rc = pack_scan_begin(j);

	if (rc < 0) {
		j->scan.is_open = false;
		j->repeat_ms = clock_boot_ms() + doubled_ms(j->repeats++, j->settings.round_ms);
	} else if (!j->scan.is_open) {
		end_scan(j);
	}
	return rc;
}

/* Takes the batch's bodies out of the backlog, or leaves them for a later scan. */
static void account_for(struct pack_job *j, const struct pack_batch *b, bool has_moved)
{
	for (size_t i = 0; i < b->count; i++) {
		uint64_t bytes = b->items[i].message.size;

		if (has_moved && b->items[i].is_loaded) {
			j->status.due_bodies -= MIN(j->status.due_bodies, 1);
			j->status.due_bytes -= MIN(j->status.due_bytes, bytes);
		} else {
			j->scan.skipped_bodies++;
			j->scan.skipped_bytes += bytes;
		}
	}
}

static int move_batch(struct pack_job *j, struct pack_batch *b)
{
	/* The bodies, their pack, and one range of the packs that they come from. */
	int rc = j->o.host.reserve(j->o.host.data, 2 * b->bytes + PACK_READ_MAX_BYTES);

	if (rc == OK)
		rc = pack_load(j, b);
	if (rc == OK)
		rc = j->settings.write[0] != '\0' ? pack_write_batch(j, b)
						  : pack_recall_batch(j, b);
	for (size_t i = 0; rc == OK && i < b->count; i++)
		if (!b->items[i].is_loaded)
			show_pause(j);
	return rc;
}

/* The scan passes over a batch that fails, so that one bad batch does not stop the others. It does
 * not advance while the store fails for a heartbeat too. */
static int continue_scan(struct pack_job *j)
{
	int rc = j->settings.write[0] != '\0' ? pack_check_store(j) : OK;

	if (rc < 0)
		return rc;
	struct pack_batch *b = g_new0(struct pack_batch, 1);

	arena_init(&b->arena);
	rc = pack_scan_next(j, b);
	if (rc == OK && b->count > 0)
		rc = move_batch(j, b);
	account_for(j, b, rc == OK);
	j->scan.must_repeat = j->scan.must_repeat || rc < 0;
	if (rc == OK) {
		j->failures = 0;
		if (j->scan.skipped_bodies == 0)
			j->status.packing_paused[0] = '\0';
	}
	if (b->is_last) {
		end_scan(j);
		rc = rc < 0 ? rc : pack_refresh_status(j);
	}
	for (size_t i = 0; i < b->count; i++)
		buf_free(&b->items[i].bytes);
	arena_wipe(&b->arena); /* it holds keys */
	g_free(b);
	return rc;
}

void pack_job_step(struct pack_job *j)
{
	j->settings = object_stores_settings(j->o.objects);
	if (!j->has_begun && !may_begin(j, &j->settings, clock_boot_ms())) {
		read_rows(j);
		return;
	}
	j->rows_ms = UINT64_MAX;
	int rc = j->has_begun ? OK : begin(j);

	if (rc < 0) {
		pause_packing(j, rc);
		return;
	}
	notice_changed_stores(j);
	bool has_round = is_round_due(j, &j->settings, clock_boot_ms());

	if (has_round || is_inspection_due(j, clock_boot_ms()))
		run_round(j, has_round);
	if (!j->has_begun || j->settings.read_only)
		return;
	/* The backlog is published before the first pack is written. */
	bool was_open = j->scan.is_open;

	if (is_scan_due(j, &j->settings, clock_boot_ms()))
		rc = begin_scan(j);
	if (rc == OK && was_open && j->scan.is_open && clock_boot_ms() >= j->retry_ms)
		rc = continue_scan(j);
	if (rc < 0)
		pause_packing(j, rc);
}
