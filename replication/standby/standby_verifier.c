#include "replication/standby/standby_verifier.h"

#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/scrub/body_survey.h"
#include "storage/scrub/scrubber.h"
#include "storage/state/body_inventory.h"
#include "storage/state/store_body.h"

#include <assert.h>
#include <glib.h>
#include <pthread.h>

enum {
	STEP_MILLISECONDS = 5000, /* of reading, between two rounds of the puller */
	PROGRESS_MILLISECONDS = 30 * 1000,
	NEWEST_CHUNKS = 256,    /* are read again before each change of the main site's phase */
	QUEUED_SUSPECTS = 4096, /* chunks at a time, because all may be suspect */
	LISTED_MAX = 1000,
};

struct standby_verifier {
	struct standby_copy *copy;
	const struct repair_peers *main_site;
	enum { SCRUB_IS_DUE, SCRUB_IS_RUNNING, SCRUB_IS_DONE } scrub;
	uint64_t next_progress_ms;

	pthread_mutex_t lock;
	GPtrArray *chunks; /* their keys, as GBytes; other threads append, under the lock */
	guint next;        /* the earlier ones are verified */

	/* The search for the bodies that the scrub has not proved intact. */
	bool suspects_all;
	unsigned partitions_left;
	guid next_body; /* of the last of them */

	GHashTable *lost; /* the ids, as GBytes, of the bodies that both sites have lost */
	guint surveyed;   /* its size at the last survey */
	json_t *unreadable;
	uint64_t unreadable_count;
};

/* ---- the chunks to read ---- */

/* Thread: any. */
static void queue_chunk(void *verifier, struct span key)
{
	struct standby_verifier *v = verifier;

	pthread_mutex_lock(&v->lock);
	g_ptr_array_add(v->chunks, g_bytes_new(key.at, key.bytes));
	pthread_mutex_unlock(&v->lock);
}

static void forget_verified_chunks(struct standby_verifier *v)
{
	guint count = v->next - MIN(v->next, NEWEST_CHUNKS);

	pthread_mutex_lock(&v->lock);
	g_ptr_array_remove_range(v->chunks, 0, count);
	pthread_mutex_unlock(&v->lock);
	v->next -= count;
}

static GBytes *next_queued_chunk(struct standby_verifier *v)
{
	pthread_mutex_lock(&v->lock);
	GBytes *key = v->next < v->chunks->len ? g_ptr_array_index(v->chunks, v->next) : NULL;

	pthread_mutex_unlock(&v->lock);
	return key;
}

struct suspect_search {
	struct standby_verifier *verifier;
	struct body_rows rows;
	uint64_t queued;
	bool is_full;
};

static int queue_if_suspect(void *data, const struct named_body *body)
{
	struct suspect_search *s = data;
	struct standby_verifier *v = s->verifier;
	struct key k;

	v->next_body = body->guid;
	s->is_full = s->queued >= TEST_BOUND("TIDEMARK_QUEUED_SUSPECTS", QUEUED_SUSPECTS);
	if (s->is_full)
		return 1;
	if (!v->suspects_all && !store_body_is_suspect(v->copy->db->store, body->guid))
		return OK;
	for (uint32_t n = 0; n < body->chunks; n++)
		queue_chunk(v, key_body(&k, s->rows.p, body->guid, false, n));
	for (uint32_t n = 0; n < body->shape_chunks; n++)
		queue_chunk(v, key_body(&k, s->rows.p, body->guid, true, n));
	s->queued += (uint64_t)body->chunks + body->shape_chunks;
	return OK;
}

/* Queues some suspect chunks, unless the search has ended. After an error it can be repeated. */
static int queue_next_suspects(struct standby_verifier *v)
{
	const struct db *db = v->copy->db;
	struct suspect_search s = { .verifier = v, .rows.kv = db->state_kv };

	for (; v->partitions_left > 0; v->partitions_left--) {
		s.rows.p =
			store_pgen(db->store, (partition_id){ (uint16_t)(v->partitions_left - 1) });
		int rc = body_inventory_walk(&s.rows, v->next_body, queue_if_suspect, &s);

		if (rc < 0 || s.is_full)
			return MIN(rc, OK);
		v->next_body = (guid){ 0 };
	}
	return OK;
}

static void begin_suspect_search(struct standby_verifier *v, const json_t *report)
{
	bool has_damage = json_array_size(json_object_get(report, "damage")) > 0;

	v->suspects_all = !json_is_true(json_object_get(report, "complete"));
	v->partitions_left = v->suspects_all || has_damage ? v->copy->count : 0;
	v->next_body = (guid){ 0 };
}

/* ---- the steps; each returns NULL, or the obstacle ---- */

static const char damaged_files[] = "the standby has damaged files; see `tidemark scrub` on it";

/* Chunks are judged one by one, and the search index can be rebuilt at any time. */
static bool has_damaged_files(const json_t *report)
{
	const json_t *damage;
	size_t i;

	json_array_foreach (json_object_get(report, "damage"), i, damage) {
		const char *area = json_string_value(json_object_get(damage, "directory"));

		if (!g_str_equal(area, "bulk") && !g_str_equal(area, "words"))
			return true;
	}
	return false;
}

static void log_scrub_progress(struct standby_verifier *v, const json_t *report)
{
	json_int_t verified = json_integer_value(json_object_get(report, "verified"));
	json_int_t total = json_integer_value(json_object_get(report, "total"));

	if (clock_boot_ms() < v->next_progress_ms)
		return;
	v->next_progress_ms = clock_boot_ms() + PROGRESS_MILLISECONDS;
	log_info("verifying the standby's copy", LOG_U64("bytes", (uint64_t)verified),
		 LOG_U64("total", (uint64_t)total));
}

static const char *advance_scrub(struct standby_verifier *v, const json_t *report, bool is_at_point)
{
	struct scrubber *scrubber = v->copy->scrubber;

	if (v->scrub == SCRUB_IS_RUNNING && json_is_true(json_object_get(report, "requested"))) {
		log_scrub_progress(v, report);
	} else if (has_damaged_files(report)) {
		v->scrub = SCRUB_IS_DUE;
		return scrubber_is_repairing(scrubber) ? NULL : damaged_files;
	} else if (is_at_point && v->scrub == SCRUB_IS_DUE) {
		v->scrub = SCRUB_IS_RUNNING;
		scrubber_run_now(scrubber);
	} else if (is_at_point && v->scrub == SCRUB_IS_RUNNING) {
		begin_suspect_search(v, report);
		v->scrub = SCRUB_IS_DONE;
	}
	return NULL;
}

/* A failed read also makes the scrubber repair the chunk. */
static const char *read_queued_chunk(struct standby_verifier *v, struct span key, struct buf *value)
{
	const struct db *db = v->copy->db;
	struct key_parts parts;
	bool has_responded = false;

	if (!key_get(key, &parts) ||
	    store_pgen(db->store, parts.p.partition).generation != parts.p.generation)
		return NULL;
	const struct body_rows rows = { db->state_kv, NULL, parts.p };
	int rc = kv_get(db->state_kv, NULL, KV_BODY, key, value);

	if (rc == OK || (rc == ERR_NOT_FOUND && body_inventory_needs(&rows, key) == 0))
		return NULL;
	if (repair_search_chunk(v->main_site, key, value, &has_responded) == OK || !has_responded)
		return "the standby has a damaged message that it could not repair from the main "
		       "site; check the link, and start or remove any node that is down there";
	(void)g_hash_table_add(v->lost, g_bytes_new(parts.guid.b, sizeof(parts.guid.b)));
	return NULL;
}

static bool has_read_all(struct standby_verifier *v)
{
	return v->partitions_left == 0 && next_queued_chunk(v) == NULL;
}

static const char *read_queued_chunks(struct standby_verifier *v)
{
	uint64_t end_ms = clock_boot_ms() + STEP_MILLISECONDS;
	const char *obstacle = NULL;
	struct buf value = { 0 };

	if (standby_copy_settle(v->copy) != OK)
		return "cannot write the standby's copy";
	kv_bulk_drop_cache(v->copy->db->state_kv);
	while (obstacle == NULL && !has_read_all(v)) {
		GBytes *key = next_queued_chunk(v);

		if (key == NULL) {
			forget_verified_chunks(v);
			obstacle = queue_next_suspects(v) < 0 ? damaged_files : NULL;
			continue;
		}
		obstacle = read_queued_chunk(
			v, span_of(g_bytes_get_data(key, NULL), g_bytes_get_size(key)), &value);
		v->next += obstacle == NULL;
		if (clock_boot_ms() > end_ms)
			break;
	}
	forget_verified_chunks(v);
	buf_free(&value);
	return obstacle;
}

static enum survey_depth depth_for_loss(void *lost, guid body)
{
	GBytes *id = g_bytes_new_static(body.b, sizeof(body.b));
	bool is_lost = g_hash_table_contains(lost, id);

	g_bytes_unref(id);
	return is_lost ? SURVEY_READ : SURVEY_SKIP;
}

static bool survey_at_full_speed(void *data, size_t bytes)
{
	(void)data;
	(void)bytes;
	return true;
}

static const char *name_lost_messages(struct standby_verifier *v)
{
	const struct body_survey survey = { .state = v->copy->db->state_kv,
					    .store = v->copy->db->store,
					    .pacer = { survey_at_full_speed, NULL },
					    .depth = depth_for_loss,
					    .data = v->lost,
					    .listed_max = LISTED_MAX };
	json_t *unreadable = NULL;

	if (g_hash_table_size(v->lost) == v->surveyed)
		return NULL;
	if (body_survey_run(&survey, &unreadable, &v->unreadable_count) < 0)
		return damaged_files;
	json_decref(v->unreadable);
	v->unreadable = unreadable;
	v->surveyed = g_hash_table_size(v->lost);
	return NULL;
}

bool standby_verifier_step(struct standby_verifier *v, bool is_at_point, const char **ret_obstacle)
{
	json_t *report = scrubber_report(v->copy->scrubber);

	*ret_obstacle = advance_scrub(v, report, is_at_point);
	json_decref(report);
	if (v->scrub != SCRUB_IS_DONE || !is_at_point)
		return false;
	*ret_obstacle = read_queued_chunks(v);
	if (*ret_obstacle != NULL || !has_read_all(v))
		return false;
	v->next -= MIN(v->next, NEWEST_CHUNKS);
	*ret_obstacle =
		kv_is_damaged(v->copy->db->state_kv) ? damaged_files : name_lost_messages(v);
	return *ret_obstacle == NULL;
}

void standby_verifier_report(const struct standby_verifier *v, json_t *result)
{
	assert(v->scrub == SCRUB_IS_DONE);
	(void)json_object_set_new(result, "unreadable_count",
				  json_integer((json_int_t)v->unreadable_count));
	(void)json_object_set(result, "unreadable", v->unreadable);
}

/* ---- life ---- */

struct standby_verifier *standby_verifier_new(struct standby_copy *c,
					      const struct repair_peers *main_site)
{
	struct standby_verifier *v = g_new0(struct standby_verifier, 1);

	assert(c->scrubber != NULL && c->partitions == NULL && main_site->reaches_all != NULL);
	v->copy = c;
	v->main_site = main_site;
	v->next_progress_ms = clock_boot_ms() + PROGRESS_MILLISECONDS;
	v->chunks = g_ptr_array_new_with_free_func((GDestroyNotify)g_bytes_unref);
	v->lost = g_hash_table_new_full(g_bytes_hash, g_bytes_equal, (GDestroyNotify)g_bytes_unref,
					NULL);
	v->unreadable = json_array();
	pthread_mutex_init(&v->lock, NULL);
	kv_bulk_watch_puts(c->db->state_kv, queue_chunk, v);
	return v;
}

void standby_verifier_free(struct standby_verifier **v)
{
	if (*v == NULL)
		return;
	g_ptr_array_unref((*v)->chunks);
	g_hash_table_unref((*v)->lost);
	json_decref((*v)->unreadable);
	pthread_mutex_destroy(&(*v)->lock);
	g_clear_pointer(v, g_free);
}
