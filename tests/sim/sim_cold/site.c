/* site.c: a site's log, rows and leaders. The real job decides, and the real flush applies. */
#include "tests/sim/lib/sim_loop.h"
#include "tests/sim/sim_cold/world.h"

#include "storage/base/clock.h"
#include "storage/base/decode.h"
#include "storage/base/encode.h"
#include "storage/base/err.h"
#include "storage/cold/cold_cache.h"
#include "storage/state/cut.h"
#include "storage/state/store_body.h"

enum { STEPS_MAX = 50, START_SECONDS = 1700000000 };

static const partition_id PARTITION = { 0 };

/* ---- the log ---- */

void site_commit(struct site *s, Tm__Record *record)
{
	Tm__Change change = TM__CHANGE__INIT, *changes = &change;
	Tm__LogEntry entry = TM__LOG_ENTRY__INIT;

	change.n_records = 1;
	change.records = &record;
	entry.n_changes = 1;
	entry.changes = &changes;
	entry.when = clock_real_seconds();
	g_ptr_array_add(s->unflushed, log_entry_pack(PARTITION, (log_seq){ ++s->seq }, 1, &entry));
}

void site_flush(struct site *s)
{
	if (s->unflushed->len == 0)
		return;
	int rc = cut_begin(s->cut, store_pgen(s->store, PARTITION));

	for (guint i = 0; rc == OK && i < s->unflushed->len; i++)
		rc = cut_add(s->cut, s->unflushed->pdata[i]);
	if (rc == OK)
		rc = cut_write(s->cut);
	if (rc < 0)
		found("a record cannot be applied: %s", err_name(rc));
	g_ptr_array_set_size(s->unflushed, 0);
}

/* The real log commits a record before all that follow it, or never. Applying must not rely on
 * that. */
static void commit_late_record(struct site *s)
{
	GBytes *bytes =
		g_ptr_array_steal_index(s->late_records, (guint)below(s->late_records->len));
	struct arena a;

	arena_init(&a);
	site_commit(s,
		    decode_arena(&tm__record__descriptor, &a,
				 span_of(g_bytes_get_data(bytes, NULL), g_bytes_get_size(bytes))));
	arena_free(&a);
}

/* ---- the job's host ---- */

bool site_is_led_by(const struct leader *l)
{
	const GPtrArray *leaders = l->site->leaders;

	return l->site->is_running && leaders->pdata[leaders->len - 1] == l;
}

static int host_commit(void *data, Tm__Record *record)
{
	struct leader *l = data;
	struct site *s = l->site;
	bool has_bodies = record->what_case == TM__RECORD__WHAT_BODIES_PACKED &&
			  record->bodies_packed->n_bodies > 0;

	interleave();
	if (has_bodies && world.is_troubled && chance(10))
		site_change_leader(s);
	if (!site_is_led_by(l)) {
		struct buf bytes = { 0 };

		encode_buf(&bytes, &record->base);
		if (has_bodies)
			g_ptr_array_add(s->late_records, g_bytes_new_take(bytes.at, bytes.bytes));
		return ERR_NOT_LEADER;
	}
	if (has_bodies && s->has_blind_replica)
		found("bodies were packed while a replica could not reach the store");
	site_commit(s, record);
	interleave();
	if (!site_is_led_by(l))
		return ERR_NOT_LEADER;
	return world.is_troubled && chance(2) ? ERR_TIMED_OUT : OK;
}

static int host_flush(void *data)
{
	const struct leader *l = data;

	site_flush(l->site);
	interleave();
	return OK;
}

static int host_check_replicas(void *data, const Tm__PackName *pack, struct buf *why)
{
	const struct leader *l = data;

	(void)pack;
	interleave();
	buf_puts(why, "a replica cannot reach the store");
	if (!site_is_led_by(l))
		return ERR_NOT_LEADER;
	return l->site->has_blind_replica ? ERR_UNAVAILABLE : OK;
}

static int host_allow(void *data, uint64_t bytes)
{
	(void)data;
	(void)bytes;
	interleave();
	return OK;
}

/* The site has no other partition. */
static void host_find_witnesses(void *data, const char *store, struct store_witnesses *ret)
{
	(void)data;
	(void)store;
	interleave();
	ret->is_complete = true;
}

static bool host_knows_identities(void *data)
{
	(void)data;
	return clock_boot_ms() >= world.finalized_ms;
}

/* ---- leaders ---- */

void site_set_clock(const struct site *s)
{
	sim_clock_set_date(START_SECONDS + (int64_t)(clock_boot_ms() / 1000) +
			   s->clock_skew_seconds);
}

void site_change_leader(struct site *s)
{
	struct leader *l = g_new0(struct leader, 1);

	if (s->leaders->len > 0 && chance(50))
		((struct leader *)s->leaders->pdata[s->leaders->len - 1])->cancel = true;
	l->site = s;
	l->job = pack_job_new(&(struct pack_job_options){
		.store = s->store,
		.objects = s->objects,
		.cluster = CLUSTER_ID,
		.partition = PARTITION,
		.host = { .commit = host_commit,
			  .flush = host_flush,
			  .check_replicas = host_check_replicas,
			  .throttle = host_allow,
			  .reserve = host_allow,
			  .find_witnesses = host_find_witnesses,
			  .knows_identities = host_knows_identities,
			  .cancel = &l->cancel,
			  .data = l },
	});
	pack_job_request_inspection(l->job); /* so that it starts immediately */
	g_ptr_array_add(s->leaders, l);
	s->has_blind_replica = world.is_troubled && chance(15);
}

void site_run_job(struct site *s)
{
	struct leader *outer = world.actor;

	for (unsigned steps = 0; s->is_running; steps++) {
		struct cold_settings settings = object_stores_settings(s->objects);

		world.actor = s->leaders->pdata[s->leaders->len - 1];
		site_set_clock(s);
		if (!pack_job_is_due(world.actor->job, &settings))
			break;
		if (steps == STEPS_MAX)
			found("the job is always due");
		pack_job_step(world.actor->job);
	}
	world.actor = outer;
	if (s->late_records->len > 0 && world.is_troubled && chance(20))
		commit_late_record(s);
}

/* ---- sites ---- */

void site_configure(struct site *s, enum layout layout)
{
	struct cold_settings settings = { .store_count = BUCKETS,
					  .after_ms = DAY_MS,
					  .keep_rounds = KEEP_DAYS,
					  .timeout_ms = 10000,
					  .round_ms = DAY_MS,
					  .min_age_ms = HOUR_MS,
					  .min_bytes = 16 };
	const struct object_store_setup stores[BUCKETS] = {
		{ "a", layout == DRAINS_A_INTO_B || layout == DRAINS_BOTH,
		  bucket_backend_new(s->is_mistyped ? &world.elsewhere : &world.buckets[0]),
		  s->is_mistyped ? "typo" : "a" },
		{ "b", layout == DRAINS_B_INTO_A || layout == DRAINS_BOTH,
		  bucket_backend_new(&world.buckets[1]), "b" },
	};

	if (layout != DRAINS_BOTH)
		settings.write[0] = layout == WRITES_A || layout == DRAINS_B_INTO_A ? 'a' : 'b';
	object_stores_configure(s->objects, &settings, stores);
	s->layout = layout;
}

static void unref_entry(gpointer data)
{
	struct log_entry *e = data;

	log_entry_unref(&e);
}

struct site *site_start(const struct backup *backup)
{
	struct site *s = g_new0(struct site, 1);

	s->is_running = true;
	s->disk = backup->disk != NULL ? sim_disk_clone(backup->disk) : sim_disk_new(1);
	s->state = sim_disk_state(s->disk);
	s->cut = cut_new(s->state);
	s->objects = object_stores_new(NULL);
	s->seq = backup->seq;
	s->mail = backup->mail;
	s->clock_skew_seconds = backup->clock_skew_seconds;
	s->unflushed = g_ptr_array_new_with_free_func(unref_entry);
	s->late_records = g_ptr_array_new();
	s->leaders = g_ptr_array_new();
	s->dead_packs = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
	if (store_open(s->state, NULL, 1, &s->store) < 0 ||
	    cold_cache_open(s->objects, CLUSTER_ID, false, &s->cache) < 0)
		found("a site does not start");
	store_set_cold_cache(s->store, s->cache);
	site_configure(s, WRITES_A);
	site_change_leader(s);
	g_ptr_array_add(world.sites, s);
	return s;
}

struct backup site_back_up(struct site *s)
{
	site_flush(s);
	return (struct backup){ .disk = sim_disk_clone(s->disk),
				.seq = s->seq,
				.mail = s->mail,
				.clock_skew_seconds = s->clock_skew_seconds };
}
