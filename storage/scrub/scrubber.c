/* scrubber.c: the thread. Repairs come first, then the survey, then the next step of the pass. */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/scrub/scrub_private.h"
#include "storage/state/store_body.h"

#include <time.h>

enum { IDLE_MILLISECONDS = 1000, SAVE_MILLISECONDS = 60 * 1000 };
enum { FIRST_PASS_SECONDS = 10 * 60 };     /* after the first start, which has other work to do */
enum { CONNECT_MILLISECONDS = 2000 };      /* after a start, until the other nodes are reachable */
enum { RESTART_MILLISECONDS = 10 * 1000 }; /* after a repair, until stopped replicas run */
enum { PACE_BYTES = 64 * 1024, PACE_STEP_BYTES = 1024 };
enum { RETRY_MILLISECONDS = 1000, RETRY_MAX_MILLISECONDS = 6 * 3600 * 1000 };
/* Lost chunks are cheap to retry, and come back soon after a copy has appeared. */
enum { LOST_RETRY_MILLISECONDS = 4000, LOST_RETRY_EACH_MILLISECONDS = 200 };
/* After so many failures in a row, a repair is not expected to succeed soon. */
enum { STANDALONE_FAILURES = 1, CLUSTER_FAILURES = 3 };

static void notice_failed_reads(struct scrubber *s)
{
	if (kv_is_damaged(s->o.db->state_kv) && scrub_damage_count(s, SCRUB_STATE) == 0)
		scrub_damage_add(s, (struct damage){ .area = SCRUB_STATE });
	if (kv_is_unreadable(s->o.db->log_kv) && scrub_damage_count(s, SCRUB_LOG) == 0)
		scrub_damage_add(s, (struct damage){ .area = SCRUB_LOG });
}

/* ---- speed ---- */

/* Returns false if the wait was interrupted. */
static bool scrub_wait(struct scrubber *s, uint64_t ns, bool until_news)
{
	struct timespec at = thread_deadline_ns(ns);
	bool interrupted;

	pthread_mutex_lock(&s->lock);
	do
		interrupted =
			atomic_load(&s->stopping) || (until_news && atomic_load(&s->has_news));
	while (!interrupted && pthread_cond_timedwait(&s->changed, &s->lock, &at) == 0);
	pthread_mutex_unlock(&s->lock);
	thread_pace_begin(&s->pace);
	return !interrupted;
}

bool scrub_sleep(void *scrubber, unsigned milliseconds)
{
	return scrub_wait(scrubber, milliseconds * UINT64_C(1000000), false);
}

static void begin_paced_piece(struct scrubber *s)
{
	thread_pace_begin(&s->pace);
	s->paced_ns = s->pace.wall_ns;
	s->paced_cpu_ns = s->pace.cpu_ns;
	s->paced_bytes = 0;
}

static bool keep_to_limits(struct scrubber *s)
{
	struct thread_pace now;

	notice_failed_reads(s);
	thread_pace_begin(&now);
	const struct scrub_effort piece = { .bytes = s->paced_bytes,
					    .wall_ns = now.wall_ns - s->paced_ns,
					    .cpu_ns = now.cpu_ns - s->paced_cpu_ns };

	pthread_mutex_lock(&s->lock);
	const struct scrub_progress pass = scrub_progress_locked(s);
	uint64_t end_ns = s->paced_ns + scrub_pace_ns(&s->limits, &pass, piece);

	s->effort.bytes += piece.bytes;
	s->effort.wall_ns += piece.wall_ns;
	s->effort.cpu_ns += piece.cpu_ns;
	pthread_mutex_unlock(&s->lock);
	bool go = scrub_wait(s, end_ns > now.wall_ns ? end_ns - now.wall_ns : 0, true);

	begin_paced_piece(s);
	s->paced_cpu_ns = now.cpu_ns; /* the next piece pays for this wait */
	return go;
}

/* Clients or the operator wait for unlimited work, so it does not give way. On busy cores, that
 * would leave it a few percent of one core. */
static bool scrub_pace_step(void *data, size_t bytes)
{
	struct scrubber *s = data;

	atomic_fetch_add(&s->verified_bytes, bytes);
	s->paced_bytes += MAX(bytes, PACE_STEP_BYTES);
	if (s->paced_bytes < PACE_BYTES)
		return true;
	if (s->unlimited) {
		s->paced_bytes = 0;
		return !atomic_load(&s->stopping);
	}
	thread_give_way(&s->pace);
	return keep_to_limits(s);
}

struct kv_pacer scrub_pacer(struct scrubber *s)
{
	return (struct kv_pacer){ scrub_pace_step, s };
}

static void set_unlimited(struct scrubber *s, bool unlimited)
{
	if (s->unlimited != unlimited)
		begin_paced_piece(s);
	s->unlimited = unlimited;
}

/* ---- repairs ---- */

bool scrub_has_standby(const struct scrubber *s)
{
	return s->standby != NULL && s->standby->exists(s->standby->data);
}

static bool has_given_up(const struct scrubber *s, enum scrub_area area)
{
	bool is_final = s->o.peers == NULL && (area == SCRUB_STATE || area == SCRUB_BULK);

	return s->attempts[area].failures >= (is_final ? STANDALONE_FAILURES : CLUSTER_FAILURES);
}

static uint64_t longest_retry_ms(struct scrubber *s, enum scrub_area area)
{
	if (area == SCRUB_BULK)
		return LOST_RETRY_MILLISECONDS +
		       LOST_RETRY_EACH_MILLISECONDS * scrub_damage_count(s, SCRUB_BULK);
	if (area == SCRUB_STATE && s->awaits_intact_copy)
		return scrub_patience_ms(s) + RETRY_MILLISECONDS;
	return RETRY_MAX_MILLISECONDS;
}

static void record_attempt(struct scrubber *s, enum scrub_area area, int rc, const char *obstacle)
{
	struct repair_attempts *a = &s->attempts[area];
	bool gave_up = has_given_up(s, area);
	/* Two nodes that have asked for their turn at the same time must not do so again. */
	uint64_t delay_ms =
		(uint64_t)g_random_int_range(RETRY_MILLISECONDS / 10, RETRY_MILLISECONDS);
	uint64_t longest_ms = longest_retry_ms(s, area);

	pthread_mutex_lock(&s->lock);
	if (rc != ERR_BUSY && !(rc == ERR_UNSUPPORTED && gave_up))
		a->failures = rc == OK ? 0 : a->failures + 1;
	if (rc == OK)
		delay_ms = 0;
	else if (rc != ERR_BUSY && s->o.peers == NULL &&
		 (rc == ERR_MISSING || rc == ERR_UNSUPPORTED))
		delay_ms = longest_ms;
	else if (rc != ERR_BUSY && rc != ERR_UNSUPPORTED) /* these two are cheap to retry */
		delay_ms +=
			MIN((uint64_t)RETRY_MILLISECONDS << MIN(a->failures - 1, 20), longest_ms);
	a->next_ms = clock_boot_ms() + delay_ms;
	if (!(rc == ERR_BUSY && gave_up)) /* waiting for our turn is not why we gave up */
		a->obstacle = obstacle;
	pthread_mutex_unlock(&s->lock);
	if (!gave_up && has_given_up(s, area))
		log_error("damaged data cannot be repaired now",
			  LOG_STR("directory", scrub_area_name(area)), LOG_STR("why", obstacle));
}

/* Returns true if it has repaired something. bulk/ comes first, because the log refers to it, and
 * state/ comes last, because its rebuild reads the log. */
static bool attempt_due_repairs(struct scrubber *s)
{
	static const enum scrub_area order[] = { SCRUB_IDENTITY, SCRUB_BULK, SCRUB_LOG, SCRUB_WORDS,
						 SCRUB_STATE };
	uint64_t repaired = atomic_load(&s->repaired);

	for (size_t i = 0; i < G_N_ELEMENTS(order) && !atomic_load(&s->stopping); i++) {
		enum scrub_area area = order[i];
		const char *obstacle;

		if (scrub_damage_count(s, area) == 0 || clock_boot_ms() < s->attempts[area].next_ms)
			continue;
		set_unlimited(s, true);
		int rc = scrub_repair(s, area, &obstacle);
		if (atomic_load(&s->stopping))
			break;
		record_attempt(s, area, rc, obstacle);
		if (area != SCRUB_STATE && area != SCRUB_BULK)
			continue;
		if (s->surveyed_changes != atomic_load(&s->changes) &&
		    (has_given_up(s, area) || (rc == OK && s->affected_count > 0)))
			s->survey_is_due = true;
		pthread_mutex_lock(&s->lock);
		s->pass_is_due = s->pass_is_due || (rc == OK && s->has_gaps);
		pthread_mutex_unlock(&s->lock);
	}
	return atomic_load(&s->repaired) > repaired;
}

/* ---- the thread ---- */

/* Takes in what other threads have reported. */
static void take_scrub_news(struct scrubber *s)
{
	bool delays_erasure = kv_bulk_delays_erasure(s->o.db->state_kv);

	notice_failed_reads(s);
	pthread_mutex_lock(&s->lock);
	bool has_news = atomic_exchange(&s->has_news, false), requested = s->start_requested;

	if (delays_erasure && !s->has_hurried)
		s->attempts[SCRUB_STATE].next_ms = 0;
	s->has_hurried = delays_erasure;
	s->start_requested = false;
	for (enum scrub_area area = 0; has_news && area < SCRUB_AREAS; area++)
		if (requested || s->attempts[area].has_new_damage)
			s->attempts[area] = (struct repair_attempts){ 0 };
	pthread_mutex_unlock(&s->lock);
	bool are_files_due = clock_boot_ms() >= s->next_own_files_ms;

	if (requested || are_files_due)
		scrub_verify_own_files(s);
	if (are_files_due)
		scrub_record_table_format(s);
	if (requested) {
		/* The pass reads only rows, and must see all that was stored or healed before. */
		(void)flusher_flush_now(s->o.db->flusher, false);
		atomic_fetch_add(&s->changes, 1); /* the affected messages may have moved */
		s->pass_is_due = false;
		scrub_pass_begin(s);
	}
}

static bool is_time_for_pass(struct scrubber *s)
{
	int64_t now = clock_real_seconds();

	pthread_mutex_lock(&s->lock);
	int64_t interval = (int64_t)(s->limits.period_ms / 2000);
	pthread_mutex_unlock(&s->lock);
	if (interval == 0)
		return false;
	if (s->started == 0)
		return now < s->created || now >= s->created + MIN(interval, FIRST_PASS_SECONDS);
	return now < s->started || now >= s->started + interval; /* the clock may have jumped */
}

/* A requested scrub ends when all damage is repaired, or is not expected to be repaired soon. */
static void end_request_if_done(struct scrubber *s)
{
	for (enum scrub_area area = 0; area < SCRUB_AREAS; area++)
		if (scrub_damage_count(s, area) > 0 && !has_given_up(s, area))
			return;
	pthread_mutex_lock(&s->lock);
	s->dirty = s->dirty || s->on_request;
	s->on_request = s->start_requested;
	pthread_mutex_unlock(&s->lock);
}

static void scrub_turn(struct scrubber *s)
{
	take_scrub_news(s);
	pthread_mutex_lock(&s->lock);
	bool on_request = s->on_request, dirty = s->dirty, in_pass = s->cursor.area < SCRUB_AREAS;
	pthread_mutex_unlock(&s->lock);
	if (dirty || (in_pass && clock_boot_ms() > s->saved_ms + SAVE_MILLISECONDS))
		scrub_record_save(s);
	/* A requested pass is quick. It finds all damage first, so that each repair runs once. */
	if (!(on_request && in_pass) && attempt_due_repairs(s))
		scrub_record_save(s);
	set_unlimited(s, on_request);
	if (s->survey_is_due && !(on_request && in_pass)) {
		s->surveyed_changes = atomic_load(&s->changes);
		s->survey_is_due = scrub_survey(s) < 0;
		if (s->survey_is_due)
			(void)scrub_sleep(s, RETRY_MILLISECONDS);
	} else if (in_pass) {
		scrub_pass_step(s, !on_request); /* SC5 */
	} else if (s->pass_is_due || is_time_for_pass(s)) {
		s->pass_is_due = false;
		scrub_pass_begin(s);
	} else {
		end_request_if_done(s);
		(void)scrub_wait(s,
				 (on_request ? IDLE_MILLISECONDS / 10 : IDLE_MILLISECONDS) *
					 UINT64_C(1000000),
				 true);
		begin_paced_piece(s);
	}
}

static void *scrubber_run(void *data)
{
	struct scrubber *s = data;

	pthread_setname_np(pthread_self(), "scrubber");
	thread_be_patient(true);
	if (kv_bulk_may_lack_chunks(s->o.db->state_kv))
		scrub_report_missing_chunks(s);
	if (s->o.peers != NULL || scrub_has_standby(s))
		(void)scrub_sleep(s, CONNECT_MILLISECONDS);
	begin_paced_piece(s);
	while (!atomic_load(&s->stopping))
		scrub_turn(s);
	if (s->started > 0 || atomic_load(&s->found) > 0)
		scrub_record_save(s);
	return NULL;
}

/* ---- what other threads report and ask ---- */

static void on_damaged_chunk(void *data, struct span key)
{
	scrub_damage_add(data, scrub_chunk_damage(key, NULL));
}

static int fetch_for_read(void *data, struct span key, struct buf *ret)
{
	struct scrubber *s = data;

	if (s->o.peers == NULL)
		return ERR_MISSING;
	return repair_fetch_chunk(s->o.peers, &s->silent_node, key, ret);
}

void scrubber_set_limits(struct scrubber *s, const struct scrub_limits *limits)
{
	assert(limits->bytes_per_second > 0 && limits->cpu_percent <= 100);
	pthread_mutex_lock(&s->lock);
	s->limits = *limits;
	pthread_mutex_unlock(&s->lock);
}

void scrubber_run_now(struct scrubber *s)
{
	pthread_mutex_lock(&s->lock);
	s->start_requested = s->on_request = true;
	atomic_store(&s->has_news, true);
	pthread_cond_broadcast(&s->changed);
	pthread_mutex_unlock(&s->lock);
}

void scrubber_retry_bodies(struct scrubber *s)
{
	pthread_mutex_lock(&s->lock);
	s->attempts[SCRUB_STATE].has_new_damage = s->attempts[SCRUB_BULK].has_new_damage = true;
	atomic_store(&s->has_news, true);
	pthread_cond_broadcast(&s->changed);
	pthread_mutex_unlock(&s->lock);
}

bool scrubber_enter_rows(struct scrubber *s)
{
	if (s == NULL)
		return true;
	atomic_fetch_add(&s->row_replacers, 1);
	if (!atomic_load(&s->rebuilding))
		return true;
	atomic_fetch_sub(&s->row_replacers, 1);
	return false;
}

void scrubber_leave_rows(struct scrubber *s)
{
	if (s != NULL)
		atomic_fetch_sub(&s->row_replacers, 1);
}

bool scrubber_is_rebuilding(const struct scrubber *s)
{
	return s != NULL && atomic_load(&s->rebuilding);
}

bool scrubber_is_repairing(struct scrubber *s)
{
	bool has_state = kv_is_damaged(s->o.db->state_kv) || scrub_damage_count(s, SCRUB_STATE) > 0;
	bool has_bulk = scrub_damage_count(s, SCRUB_BULK) > 0;

	pthread_mutex_lock(&s->lock);
	bool repairs =
		(has_state && !has_given_up(s, SCRUB_STATE)) ||
		(has_bulk && !has_given_up(s, SCRUB_BULK)) ||
		(s->repaired_ms > 0 && clock_boot_ms() < s->repaired_ms + RESTART_MILLISECONDS);
	pthread_mutex_unlock(&s->lock);
	return repairs;
}

uint64_t scrubber_repairs(struct scrubber *s)
{
	if (s == NULL || kv_is_damaged(s->o.db->state_kv) || scrub_damage_count(s, SCRUB_STATE) > 0)
		return 0;
	return atomic_load(&s->repairs);
}

/* ---- life ---- */

struct scrubber *scrubber_new(const struct scrubber_options *o)
{
	struct scrubber *s = mem_zalloc(1, sizeof(*s));
	pthread_condattr_t attr;

	s->o = *o;
	s->dir = mem_strdup(o->dir);
	s->limits = (struct scrub_limits){ 0, SCRUB_SLOWEST_BYTES_PER_SECOND, 1 };
	s->damage = g_array_new(FALSE, FALSE, sizeof(struct damage));
	s->affected = json_array();
	s->spare_holders = mem_zalloc(o->db->identity.partitions, sizeof(*s->spare_holders));
	pthread_mutex_init(&s->lock, NULL);
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&s->changed, &attr);
	pthread_condattr_destroy(&attr);
	scrub_record_load(s);
	scrub_verify_own_files(s);
	kv_bulk_watch(o->db->state_kv, on_damaged_chunk, s);
	store_set_fallback(o->db->store, fetch_for_read, s);
	store_set_suspects(o->db->store, scrub_suspects);
	return s;
}

void scrubber_set_standby(struct scrubber *s, const struct repair_standby *standby)
{
	assert(!s->is_started);
	s->standby = standby;
}

int scrubber_start(struct scrubber *s)
{
	int rc = thread_start(&s->thread, scrubber_run, s);

	s->is_started = rc == OK;
	return rc;
}

void scrubber_cancel(struct scrubber *s)
{
	if (s == NULL)
		return;
	pthread_mutex_lock(&s->lock);
	atomic_store(&s->stopping, true);
	pthread_cond_broadcast(&s->changed);
	pthread_mutex_unlock(&s->lock);
}

void scrubber_stop(struct scrubber *s)
{
	if (s == NULL || !s->is_started)
		return;
	scrubber_cancel(s);
	pthread_join(s->thread, NULL);
	s->is_started = false;
}

void scrubber_free(struct scrubber **ss)
{
	struct scrubber *s = *ss;

	if (s == NULL)
		return;
	assert(!s->is_started);
	g_array_unref(s->damage);
	json_decref(s->affected);
	pthread_cond_destroy(&s->changed);
	pthread_mutex_destroy(&s->lock);
	free(s->spare_holders);
	free(s->files);
	free(s->dir);
	free(s);
	*ss = NULL;
}
