#include "storage/erase/eraser.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"
#include "storage/erase/eraser_private.h"
#include "storage/erase/erasure_id.h"
#include "storage/state/deletions.h"

#include <assert.h>
#include <stdatomic.h>
#include <time.h>

enum {
	TICK_MILLISECONDS = 1000,
	COLLECTIONS_MAX = 3,
	SHORT_COLLECTION_SECONDS = 60,
	LATE_MIN_SECONDS = 60,        /* ER6; clocks may differ by this much */
	LATE_MAX_SECONDS = 3600,      /* an older time may come from a random id or a wrong clock */
	FIRST_WAIT_MILLISECONDS = 50, /* grows while a round cannot advance, up to: */
	LONGEST_WAIT_MILLISECONDS = 10 * 1000,
	REPORT_WAIT_MILLISECONDS = 10 * 60 * 1000,
};

static const char idle[] = "idle";
/* `tidemark account erase` stops waiting at an activity that begins with "blocked". */
static const char awaits_operator[] =
	"blocked by aside/*-discarded*, which may hold the only copy of other mail";
static const char awaits_scrub[] =
	"waiting until a scrub finds no damage, or you delete aside/*-replaced";

int64_t erasure_history_seconds(const struct erasure_settings *s)
{
	return s->includes_messages ? s->deadline_seconds / 4 : 0;
}

/* ---- deadlines ---- */

/* Returns whether a deletion has used these quarters of its deadline, or is covered by a
 * request. */
static bool has_used_quarters(const struct eraser *e, int64_t deleted, int64_t quarters)
{
	int64_t deadline = e->settings.deadline_seconds;

	return deleted != 0 &&
	       (deleted <= e->state.requested ||
		(deadline > 0 && clock_real_seconds() - deleted >= deadline * quarters / 4));
}

bool eraser_has_open_request(struct eraser *e)
{
	pthread_mutex_lock(&e->lock);
	bool has = e->requests.served < e->requests.count;
	pthread_mutex_unlock(&e->lock);
	return has;
}

/* ER6: returns whether work that starts now should be dated from a request at `when`. */
static bool is_late_for(int64_t when, int64_t now)
{
	return now - when > LATE_MIN_SECONDS && now - when <= LATE_MAX_SECONDS;
}

static bool is_round_due(struct eraser *e)
{
	return eraser_has_open_request(e) || e->state.running != 0 ||
	       has_used_quarters(e, e->state.pending, 2) ||
	       has_used_quarters(e, eraser_oldest_copy(e), 2);
}

/* Exchanges the settings, the requests and the figures with other threads, and saves the state. */
static void update(struct eraser *e)
{
	const struct erasure_requests *requests = &e->state.requests;
	int64_t now = clock_real_seconds();

	pthread_mutex_lock(&e->lock);
	e->settings = e->new_settings;
	e->state.requests = e->requests;
	pthread_mutex_unlock(&e->lock);
	for (size_t i = 0; i < ERASER_REQUESTS_MAX; i++)
		if (requests->ring[i].number > requests->served &&
		    requests->ring[i].when > e->state.requested)
			e->state.requested = requests->ring[i].when;
	aside_keeper_step(e->keeper);
	eraser_update_pending(e, now);
	eraser_save(e, false);
	int64_t oldest = deletion_earlier(e->state.pending, e->state.running);
	int64_t copy = eraser_oldest_copy(e);
	const unsigned *blocking = e->backlog.blocking;

	pthread_mutex_lock(&e->lock);
	e->oldest_deletion = oldest;
	e->blocker = blocking[ASIDE_DISCARDED] > 0  ? awaits_operator
		     : blocking[ASIDE_REPLACED] > 0 ? awaits_scrub
						    : NULL;
	e->figures.blocking_items = blocking[ASIDE_DISCARDED] + blocking[ASIDE_REPLACED];
	oldest = deletion_earlier(oldest, e->backlog.blocked_since);
	e->figures.oldest_deletion =
		copy < now - DELETION_LAG_SECONDS ? deletion_earlier(oldest, copy) : oldest;
	pthread_mutex_unlock(&e->lock);
}

/* Sleeps, and updates the pending deletions meanwhile. Returns false if the eraser is stopping. */
static bool sleep_ms(struct eraser *e, uint64_t milliseconds)
{
	uint64_t end_ms = clock_boot_ms() + milliseconds;

	do {
		uint64_t now_ms = clock_boot_ms(), left = end_ms > now_ms ? end_ms - now_ms : 0;
		struct timespec at =
			thread_deadline_ms(left < TICK_MILLISECONDS ? left : TICK_MILLISECONDS);

		pthread_mutex_lock(&e->lock);
		if (!atomic_load(&e->is_stopping))
			(void)pthread_cond_timedwait(&e->changed, &e->lock, &at);
		pthread_mutex_unlock(&e->lock);
		update(e);
	} while (!atomic_load(&e->is_stopping) && clock_boot_ms() < end_ms);
	return !atomic_load(&e->is_stopping);
}

static void set_activity(struct eraser *e, const char *activity, uint64_t written_bytes)
{
	pthread_mutex_lock(&e->lock);
	e->activity = activity;
	e->figures.is_running = activity != idle;
	e->figures.written_bytes += written_bytes;
	pthread_mutex_unlock(&e->lock);
}

/* A round that cannot advance. {0} at first, and after each advance. */
struct stall {
	uint64_t wait_ms, total_ms;
};

/* Returns false if the eraser is stopping. */
static bool wait_in_stall(struct eraser *e, struct stall *s, const char *activity, int error)
{
	s->wait_ms = s->wait_ms == 0 ? FIRST_WAIT_MILLISECONDS : s->wait_ms + s->wait_ms / 4;
	if (s->wait_ms > LONGEST_WAIT_MILLISECONDS)
		s->wait_ms = LONGEST_WAIT_MILLISECONDS;
	s->total_ms += s->wait_ms;
	if (s->total_ms >= REPORT_WAIT_MILLISECONDS) {
		log_warn("erasure is delayed", LOG_STR("why", activity), LOG_ERR(error));
		s->total_ms = 0;
	}
	set_activity(e, activity, 0);
	return sleep_ms(e, s->wait_ms);
}

/* ---- collection ---- */

/* Returns the last applied entry; 0 if the partition has no rows here, and 1 if it is
 * unreadable. */
static uint64_t applied_seq(struct eraser *e, partition_id id)
{
	struct store_snapshot *s = NULL;
	struct log_pos applied = { .seq = { 1 } };

	if (store_snapshot_open(e->db->store, &s) == OK)
		(void)store_applied(s, id, &applied);
	store_snapshot_close(&s);
	return applied.seq.v;
}

/* What a collection covers. */
struct collection_scope {
	uint64_t requests; /* the first so many */
	int64_t before;    /* the deletions before this time */
	bool is_late;      /* ER6: that time precedes the start of the collection */
};

static struct collection_scope begin_collection(struct eraser *e)
{
	const struct erasure_state *s = &e->state;
	int64_t now = clock_real_seconds();
	bool is_requested = s->requests.served < s->requests.count ||
			    (s->running != 0 && s->running <= s->requested);
	bool is_late = is_requested && is_late_for(s->requested, now);
	struct collection_scope scope = { s->requests.count, is_late ? s->requested + 1 : now,
					  is_late };

	e->round++;
	/* Soon after a reboot this wraps around, which eraser_collection_seconds() undoes. */
	atomic_store(&e->collection_began_ms,
		     clock_boot_ms() - (uint64_t)(now - scope.before) * 1000);
	for (unsigned i = 0; i < e->state.partition_count; i++) {
		partition_id id = { (uint16_t)i };
		bool has_rows = applied_seq(e, id) > 0;
		bool may_arrive = e->db->identity.clustered && eraser_lacks_collection(e, id);

		pthread_mutex_lock(&e->lock);
		e->signals[i].is_optional = !has_rows;
		e->signals[i].is_answered = false;
		atomic_store(&e->signals[i].round, has_rows || may_arrive ? e->round : 0);
		atomic_store(&e->signals[i].seq, 0);
		pthread_mutex_unlock(&e->lock);
	}
	return scope;
}

/* Returns what the collection waits for, or NULL if it is complete. */
static const char *collection_obstacle(struct eraser *e)
{
	const char *obstacle = NULL;

	for (unsigned i = 0; i < e->state.partition_count; i++) {
		struct partition_signals *signals = &e->signals[i];
		bool awaits_leader = atomic_load(&signals->round) != 0;
		uint64_t seq = atomic_load(&signals->seq);

		if (awaits_leader) {
			obstacle = "waiting for the leaders to delete the remaining rows";
		} else if (seq != 0) {
			uint64_t applied = applied_seq(e, (partition_id){ (uint16_t)i });

			if (applied == 0 || applied >= seq)
				atomic_store(&signals->seq, 0);
			else if (obstacle == NULL)
				obstacle = "waiting for a replica to catch up or to be removed";
		}
	}
	if (obstacle == NULL && flusher_flush_now(e->db->flusher, true) != OK)
		obstacle = "waiting for free disk space";
	return obstacle;
}

/* ER4. A later collection would raise the position, and make more copies suspect. */
static void record_collection(struct eraser *e, partition_id id, int64_t before)
{
	pthread_mutex_lock(&e->lock);
	if (e->signals[id.v].is_answered && eraser_lacks_collection(e, id)) {
		e->state.partitions[id.v].collected_seq = e->signals[id.v].leader_seq.v;
		e->state.partitions[id.v].collected_at = before;
	}
	pthread_mutex_unlock(&e->lock);
}

/* Returns false if the eraser is stopping. */
static bool collect_rows(struct eraser *e, struct collection_scope *ret)
{
	struct stall stall = { 0 };
	const char *obstacle;

	*ret = begin_collection(e);
	while ((obstacle = collection_obstacle(e)) != NULL)
		if (!wait_in_stall(e, &stall, obstacle, ERR_BUSY))
			return false;
	update(e);
	for (unsigned i = 0; i < e->state.partition_count; i++) {
		partition_id id = { (uint16_t)i };
		int64_t *in_sync_at = &e->state.partitions[i].in_sync_at;

		record_collection(e, id, ret->before);
		if (*in_sync_at != 0 && *in_sync_at < ret->before)
			*in_sync_at = applied_seq(e, id) > 0 ? ret->before : 0;
	}
	return true;
}

/* ---- rounds ---- */

/* A pass that has time lets the sweeper and the reclaimer work while it waits for the log. Returns
 * the bytes that the reclaimer has written. */
static uint64_t share_files(struct eraser *e, const struct erase_step *step)
{
	bool shares = step->awaits_log && !e->is_urgent && !atomic_load(&e->is_stopping);

	sweeper_note_erasure(e->sweeper, shares         ? ERASURE_NONE
					 : e->is_urgent ? ERASURE_URGENT
							: ERASURE_ROUTINE);
	return shares ? reclaimer_step(&e->reclaimer) : 0;
}

/* Returns false if the eraser is stopping. */
static bool run_pass(struct eraser *e)
{
	struct stall stall = { 0 };
	uint64_t began_ms = clock_boot_ms(), written_bytes = 0;
	struct erase_step step;

	sweeper_note_erasure(e->sweeper, ERASURE_ROUTINE);
	log_info("erasure pass started", LOG_I64("oldest_deletion", e->state.running));
	do {
		e->is_urgent =
			eraser_has_open_request(e) || has_used_quarters(e, e->state.running, 3);
		step = erase_pass_step(e->pass, e->is_urgent);
		written_bytes += step.written_bytes;
		set_activity(e, step.activity, step.written_bytes);
		if (step.outcome == PASS_ENDED) {
			e->state.running = 0;
			e->state.is_collected = false;
		}
		uint64_t reclaimed_bytes = share_files(e, &step);

		if (!sleep_ms(e, (step.written_bytes + reclaimed_bytes) * 1000 /
					 e->settings.bytes_per_second))
			return false;
		if (reclaimed_bytes > 0)
			stall.wait_ms = 0;
		if (step.outcome == PASS_ADVANCED && step.written_bytes > 0)
			stall = (struct stall){ 0 };
		if (step.outcome == PASS_WAITS &&
		    !wait_in_stall(e, &stall, step.activity, step.error))
			return false;
	} while (step.outcome != PASS_ENDED);
	pthread_mutex_lock(&e->lock);
	e->figures.passes++;
	pthread_mutex_unlock(&e->lock);
	log_info("erasure pass finished", LOG_U64("written_bytes", written_bytes),
		 LOG_U64("seconds", (clock_boot_ms() - began_ms) / 1000));
	return true;
}

/* Deletions that become known during a collection are often its own result, so another collection
 * spares them a pass of their own. A request does not wait long for that, unless it would otherwise
 * get no pass at all: the leader's clock may date its deletion after the request. */
static bool is_worth_collecting(struct eraser *e)
{
	return e->state.pending != 0 &&
	       (e->state.running == 0 || has_used_quarters(e, e->state.pending, 2) ||
		!eraser_has_open_request(e) ||
		eraser_collection_seconds(e) < SHORT_COLLECTION_SECONDS);
}

/* Moves the pending deletions into the round (ER1). Returns false if the eraser is stopping. */
static bool collect_pending(struct eraser *e)
{
	uint64_t covered_requests = 0;
	struct collection_scope scope = { 0 };
	struct erasure_state *s = &e->state;
	int64_t history_seconds = erasure_history_seconds(&e->settings);
	int64_t history_from = clock_real_seconds() - history_seconds - HISTORY_ERASURE_LAG_SECONDS;

	(void)flusher_flush_now(e->db->flusher,
				false); /* for the newest deletions and partitions */
	update(e);
	/* ER4 compares whole seconds, so the collection begins in a later one than the request. */
	if (clock_real_seconds() <= s->requested &&
	    !sleep_ms(e, 1000 - clock_real_us() / 1000 % 1000))
		return false;
	for (unsigned i = 0; i < COLLECTIONS_MAX && (i == 0 || is_worth_collecting(e)); i++) {
		s->running = deletion_earlier(s->running, s->pending);
		s->pending = 0;
		erase_facts_claim_marks(erase_aside_facts(e->aside));
		if (!collect_rows(e, &scope))
			return false;
		if (i == 0)
			covered_requests = scope.requests;
	}
	pthread_mutex_lock(&e->lock);
	e->requests.collected = covered_requests;
	pthread_mutex_unlock(&e->lock);
	if (s->running == 0)
		return true;
	if (scope.is_late) {
		s->pending = deletion_earlier(s->pending, scope.before);
		erase_facts_release_uploads(erase_aside_facts(e->aside));
	}
	s->is_collected = true;
	s->history_from =
		history_seconds > 0 && s->newest_message > history_from ? history_from : 0;
	return true;
}

static void run_round(struct eraser *e)
{
	if (e->state.is_collected == 0 && !collect_pending(e))
		return;
	update(e);
	/* A file that was put back into bulk/ may contain an account that is erased elsewhere. */
	bool checks_bulk = e->state.is_collected == 0 &&
			   e->state.requests.collected > e->state.requests.served;

	if (checks_bulk)
		erase_pass_limit_to_bulk(e->pass);
	if ((e->state.is_collected != 0 || checks_bulk) && !run_pass(e))
		return;
	sweeper_note_erasure(e->sweeper, ERASURE_NONE);
	update(e);
	/* Saved first, so that a crash does not reopen a request that was reported as done. */
	e->state.requests.served = e->state.requests.collected;
	eraser_save(e, false);
	pthread_mutex_lock(&e->lock);
	e->requests.served = e->requests.collected;
	pthread_mutex_unlock(&e->lock);
	set_activity(e, idle, 0);
}

static void *eraser_run(void *data)
{
	struct eraser *e = data;
	uint64_t written_bytes = 0;

	pthread_setname_np(pthread_self(), "eraser");
	update(e);
	while (sleep_ms(e,
			TICK_MILLISECONDS + written_bytes * 1000 / e->settings.bytes_per_second)) {
		if (is_round_due(e))
			run_round(e);
		written_bytes = atomic_load(&e->is_stopping) ? 0 : reclaimer_step(&e->reclaimer);
	}
	(void)flusher_flush_now(e->db->flusher, false); /* for the times of the last deletions */
	update(e);
	eraser_save(e, true);
	return NULL;
}

/* ---- life ---- */

struct eraser *eraser_new(struct db *db, struct data_copy *copy, struct scrubber *scrubber,
			  const char *dir, const _Atomic unsigned *protocol)
{
	struct eraser *e = mem_zalloc(1, sizeof(*e));
	unsigned count = db->identity.partitions;
	pthread_condattr_t attr;

	e->db = db;
	e->dir = dir;
	e->activity = idle;
	e->signals = mem_zalloc(count, sizeof(*e->signals));
	e->is_unchecked = mem_zalloc(count, sizeof(*e->is_unchecked));
	e->lost_account = mem_zalloc(count, sizeof(*e->lost_account));
	e->must_recount = mem_zalloc(count, sizeof(*e->must_recount));
	e->state.partition_count = count;
	e->state.partitions = mem_zalloc(count, sizeof(*e->state.partitions));
	pthread_mutex_init(&e->lock, NULL);
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&e->changed, &attr);
	pthread_condattr_destroy(&attr);
	eraser_load(e);
	e->keeper = aside_keeper_new(db, scrubber, dir);
	e->aside = erase_aside_new(dir, db->identity.clustered, &e->state);
	e->reclaimer =
		(struct reclaimer){ .db = db, .dir = dir, .copy = copy, .cancel = &e->is_stopping };
	e->sweeper =
		sweeper_new(&(struct sweeper_options){ db, dir, copy, &e->reclaimer, protocol });
	e->pass = erase_pass_new(&(struct erase_pass_options){ db, copy, dir, &e->state,
							       &e->is_stopping, e->aside });
	return e;
}

void eraser_configure(struct eraser *e, const struct erasure_settings *s)
{
	sweeper_set_rate(e->sweeper, s->bytes_per_second);
	pthread_mutex_lock(&e->lock);
	e->new_settings = *s;
	e->figures.deadline_seconds = s->deadline_seconds;
	pthread_mutex_unlock(&e->lock);
}

int eraser_start(struct eraser *e)
{
	assert(!e->is_started && e->new_settings.bytes_per_second > 0);
	int rc = thread_start(&e->thread, eraser_run, e);

	e->is_started = rc == OK;
	return rc < 0 ? rc : sweeper_start(e->sweeper);
}

void eraser_stop(struct eraser *e)
{
	if (e == NULL || !e->is_started)
		return;
	pthread_mutex_lock(&e->lock);
	atomic_store(&e->is_stopping, true);
	pthread_cond_broadcast(&e->changed);
	pthread_mutex_unlock(&e->lock);
	sweeper_stop(e->sweeper);
	pthread_join(e->thread, NULL);
	e->is_started = false;
}

void eraser_free(struct eraser **ret)
{
	struct eraser *e = *ret;

	if (e == NULL)
		return;
	assert(!e->is_started);
	erase_pass_free(e->pass);
	erase_aside_free(e->aside);
	aside_keeper_free(e->keeper);
	sweeper_free(e->sweeper);
	reclaimer_free(&e->reclaimer);
	pthread_cond_destroy(&e->changed);
	pthread_mutex_destroy(&e->lock);
	buf_free(&e->state.state.next);
	buf_free(&e->state.index.next);
	buf_free(&e->saved);
	free(e->state.partitions);
	free(e->lost_account);
	free(e->must_recount);
	free(e->is_unchecked);
	free(e->signals);
	free(e);
	*ret = NULL;
}

/* ---- for other threads ---- */

uint64_t eraser_awaits_leader(struct eraser *e, partition_id p)
{
	return atomic_load(&e->signals[p.v].round);
}

void eraser_leader_is_done(struct eraser *e, partition_id p, uint64_t round, log_seq seq)
{
	pthread_mutex_lock(&e->lock);
	if (atomic_load(&e->signals[p.v].round) == round) {
		e->signals[p.v].is_answered = true;
		e->signals[p.v].leader_seq = seq;
		atomic_store(&e->signals[p.v].seq, seq.v);
		atomic_store(&e->signals[p.v].round, 0);
	}
	pthread_mutex_unlock(&e->lock);
}

/* Each further unavailable partition would cost another timeout. */
void eraser_leader_is_silent(struct eraser *e, partition_id p)
{
	pthread_mutex_lock(&e->lock);
	for (unsigned i = 0; e->signals[p.v].is_optional && i < e->db->identity.partitions; i++)
		if (e->signals[i].is_optional)
			atomic_store(&e->signals[i].round, 0);
	pthread_mutex_unlock(&e->lock);
}

uint32_t eraser_collection_seconds(const struct eraser *e)
{
	uint64_t began_ms = atomic_load(&e->collection_began_ms); /* before the clock */

	return (uint32_t)((clock_boot_ms() - began_ms) / 1000);
}

void eraser_note_in_sync(struct eraser *e, partition_id p)
{
	if (e != NULL)
		atomic_store(&e->signals[p.v].was_in_sync, true);
}

bool eraser_awaits_replica(const struct eraser *e, partition_id p)
{
	return e != NULL && atomic_load(&e->signals[p.v].seq) != 0;
}

log_seq eraser_log_limit(const struct eraser *e, partition_id p)
{
	return e == NULL ? (log_seq){ 0 } : erase_pass_log_limit(e->pass, p);
}

uint64_t eraser_log_releases(const struct eraser *e)
{
	return e == NULL ? 0 : sweeper_log_releases(e->sweeper);
}

bool eraser_is_urgent(const struct eraser *e)
{
	return e != NULL && e->is_urgent;
}

/* The lock is held. */
static const struct erasure_request *find_or_add_request(struct eraser *e, uint64_t id)
{
	for (size_t i = 0; i < ERASER_REQUESTS_MAX; i++)
		if (e->requests.ring[i].id == id)
			return &e->requests.ring[i];
	struct erasure_request *r = &e->requests.ring[e->requests.count++ % ERASER_REQUESTS_MAX];
	int64_t now = clock_real_seconds(), made = erasure_id_time(id);

	*r = (struct erasure_request){ id, e->requests.count, is_late_for(made, now) ? made : now };
	return r;
}

/* Ignores the items in DIR/aside. The lock is held. */
static bool is_erased(const struct eraser *e, const struct erasure_request *r)
{
	return r->number <= e->requests.served &&
	       (e->oldest_deletion == 0 || e->oldest_deletion > r->when);
}

struct erasure_answer eraser_request(struct eraser *e, uint64_t id)
{
	assert(id != 0);
	deletions_note_poll(e->db->deletions);
	pthread_mutex_lock(&e->lock);
	const struct erasure_request *r = find_or_add_request(e, id);
	struct erasure_answer answer = {
		.is_done = is_erased(e, r),
		.activity = e->activity == idle ? "starting" : e->activity,
	};

	if (answer.is_done) /* AS2 */
		answer = (struct erasure_answer){ e->blocker == NULL,
						  e->blocker == NULL ? "done" : e->blocker };
	pthread_mutex_unlock(&e->lock);
	return answer;
}

size_t eraser_list_done(struct eraser *e, uint64_t *ret, size_t max)
{
	size_t count = 0;

	pthread_mutex_lock(&e->lock);
	for (uint64_t i = 1; i <= e->requests.count && i <= ERASER_REQUESTS_MAX; i++) {
		const struct erasure_request *r =
			&e->requests.ring[(e->requests.count - i) % ERASER_REQUESTS_MAX];

		if (count < max && e->blocker == NULL && is_erased(e, r))
			ret[count++] = r->id;
	}
	pthread_mutex_unlock(&e->lock);
	return count;
}

struct aside_keeper *eraser_aside_keeper(const struct eraser *e)
{
	return e->keeper;
}

struct eraser_figures eraser_figures(struct eraser *e)
{
	pthread_mutex_lock(&e->lock);
	struct eraser_figures figures = e->figures;
	pthread_mutex_unlock(&e->lock);
	return figures;
}
