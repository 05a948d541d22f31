/* log_writer.c: the log writer. One turn (log_step) is written so that it needs no thread: take all
 * that waits, make one batch of it, write with sync, set the marks, post back. */
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/metrics.h"
#include "storage/base/mistakes.h"
#include "storage/base/prefetch.h"
#include "storage/base/thread.h"
#include "storage/kv/room.h"
#include "storage/log/log_bodies.h"
#include "storage/log/log_budget.h"
#include "storage/log/log_bulk.h"
#include "storage/log/log_private.h"
#include "storage/log/marks.h"

#include <assert.h>

enum { HOMES_MAX = 64, REVIEW_MILLISECONDS = 1000 };

struct home {
	struct inbox *inbox;
	struct message_list list;
};

static struct log_write *write_of(struct message *m)
{
	return (struct log_write *)((char *)m - offsetof(struct log_write, message));
}

/* ---- taking the writes ---- */

/* The writes join `held` and, unless the disk has failed, the batch. */
static void batch_join(struct log *l, struct message_list *writes)
{
	for (struct message *m; (m = message_list_take(writes)) != NULL;) {
		message_list_put(&l->held, m);
		if (atomic_load(&l->error) == OK)
			log_batch_add(l, write_of(m));
	}
}

/* Appends the write to *to, and prefetches what adding it to the batch will need. */
static void prepare_write(struct log *l, struct log_write *w, struct message_list *to)
{
	message_list_put(to, &w->message);
	if (w->count == 0)
		return;
	log_entry_prefetch(w->entries[0]);
	prefetch(&l->tracks[w->partition.v], sizeof(struct track));
	marks_prefetch(l->marks, w->partition);
}

/* Appends the writes in the inbox to *ret, except for those that it parks if `may_park`. */
static void take_inbox(struct log *l, bool may_park, struct message_list *ret)
{
	struct message_list all = inbox_take(&l->inbox), writes = { 0 };
	uint64_t now_ms = clock_boot_ms();

	for (struct message *m; (m = message_list_take(&all)) != NULL;) {
		if (m == &l->stop)
			l->stop_seen = true;
		else if (m == &l->run_ended)
			l->has_run_ended = true;
		else
			prepare_write(l, write_of(m), &writes);
	}
	for (struct message *m; (m = message_list_take(&writes)) != NULL;)
		if (!may_park || !log_bodies_park(l->bodies, write_of(m), now_ms))
			message_list_put(ret, m);
}

static void take_run(struct log *l)
{
	struct message_list writes = { 0 };

	if (log_bodies_release(l->bodies, &writes) != OK)
		atomic_store(&l->error, ERR_IO);
	batch_join(l, &writes);
}

/* Fills the batch, and starts the next run of chunks, which is written at the same time. */
static void batch_take(struct log *l)
{
	struct message_list writes = { 0 };

	if (atomic_load(&l->error) != OK)
		log_bodies_stop(l->bodies, &writes);
	take_inbox(l, atomic_load(&l->error) == OK, &writes);
	batch_join(l, &writes);
	if (l->has_run_ended)
		take_run(l);
	l->has_run_ended = false;
	if (!l->started || l->stop_seen || log_bodies_due_in_ms(l->bodies, clock_boot_ms()) == 0)
		log_bodies_begin_run(l->bodies);
	if (!l->started && log_bodies_write(l->bodies, l->room) != ERR_NO_SPACE)
		take_run(l);
	if (atomic_load(&l->has_parked) == log_bodies_is_empty(l->bodies))
		atomic_store(&l->has_parked, !log_bodies_is_empty(l->bodies));
}

/* ---- the turn ---- */

/* Around everything that may wait for the disk. */
static void set_busy(struct log *l, bool busy)
{
	atomic_store_explicit(&l->busy_since_ms, busy ? clock_boot_ms() : 0, memory_order_relaxed);
}

static int batch_write(struct log *l)
{
	uint64_t began = clock_boot_ns();

	CRASH_POINT("log.before-write");
	int rc = kv_write(l->kv, l->batch, !mistake_active("answer-before-sync"));
	if (rc == OK) {
		log_bulk_written(l->chunks);
		uint64_t took_ns = clock_boot_ns() - began;

		histogram_record_ns(l->fsync, took_ns);
		log_count(&l->sync_us, took_ns / 1000);
		log_count(&l->batches, 1);
		CRASH_POINT("log.synced");
	}
	return rc;
}

/* After the sync and before anybody is told: what we acknowledge from now on. */
static int batch_mark(struct log *l)
{
	for (unsigned i = 0; i < l->touched_count; i++) {
		partition_id p = { l->touched[i] };

		marks_set(l->marks, p, l->tracks[p.v].bounds.last);
	}
	int rc = marks_write(l->marks);
	l->marks_dirty = l->marks_dirty || l->touched_count > 0;
	l->has_new_marks = l->has_new_marks || l->touched_count > 0;
	if (rc == OK && marks_must_sync(l->marks))
		rc = marks_sync(l->marks);
	if (rc == OK)
		CRASH_POINT("log.marked");
	return rc;
}

static void write_deliver(struct message *m, void *receiver)
{
	struct log_write *w = write_of(m);

	w->done(w, receiver);
}

static struct home *home_find(struct home homes[static HOMES_MAX], unsigned *used,
			      struct inbox *inbox)
{
	for (unsigned i = 0; i < *used; i++)
		if (homes[i].inbox == inbox)
			return &homes[i];
	if (*used == HOMES_MAX)
		return NULL;
	homes[*used] = (struct home){ inbox, { 0 } };
	return &homes[(*used)++];
}

static void tell_places(const struct log_write *w)
{
	for (size_t i = 0; i < w->count; i++)
		if (w->entries[i]->place.file != 0)
			atomic_store(&w->entries[i]->placed, true);
}

/* One list per home: one wake-up per loop, whatever the number of writes. */
static void post_back(struct log *l, int result)
{
	struct home homes[HOMES_MAX];
	unsigned used = 0;
	struct message *m;

	while ((m = message_list_take(&l->held)) != NULL) {
		struct log_write *w = write_of(m);
		struct home *h;

		if (result == OK)
			tell_places(w);
		if (result == OK && w->erasure != NULL)
			w->erasure_result = kv_erase(l->kv, w->erasure);
		w->result = result;
		w->message.deliver = write_deliver;
		if (w->home == NULL)
			w->done(w, NULL);
		else if ((h = home_find(homes, &used, w->home)) != NULL)
			message_list_put(&h->list, m);
		else
			inbox_force_one(w->home, m);
	}
	for (unsigned i = 0; i < used; i++)
		inbox_force(homes[i].inbox, &homes[i].list);
}

static void batch_done(struct log *l, int result)
{
	for (unsigned i = 0; i < l->touched_count; i++)
		l->tracks[l->touched[i]].marked = false;
	l->touched_count = 0;
	log_pace_end_batch(&l->pace);
	kv_batch_clear(l->batch);
	post_back(l, result);
}

/* Nobody waits for that. */
static void tidy(struct log *l, int rc)
{
	if (l->room != NULL && (rc == OK || rc == ERR_NO_SPACE))
		(void)kv_tidy(l->kv, room_is_scarce(l->room));
}

static int write_batch_step(struct log *l)
{
	int rc = atomic_load(&l->error);

	set_busy(l, true);
	if (l->held.count == 0) {
		tidy(l, rc);
		set_busy(l, false);
		return rc;
	}
	if (rc == OK)
		rc = batch_write(l);
	if (rc == ERR_NO_SPACE && room_refused(l->room))
		rc = batch_write(l);
	if (rc == OK)
		rc = batch_mark(l);
	atomic_store(&l->full, rc == ERR_NO_SPACE);
	if (rc == ERR_NO_SPACE) {
		log_count(&l->full_retries, 1); /* the same bytes again, later */
	} else {
		if (rc < 0)
			atomic_store(&l->error, ERR_IO);
		rc = rc < 0 ? ERR_IO : OK;
		batch_done(l, rc);
	}
	tidy(l, rc);
	set_busy(l, false);
	return rc;
}

int log_step(struct log *l)
{
	if (l->held.count == 0)
		batch_take(l);
	int rc = write_batch_step(l);

	return rc == OK && log_bodies_is_full(l->bodies) ? ERR_NO_SPACE : rc;
}

int log_sync_marks(struct log *l)
{
	if (!l->marks_dirty)
		return OK;
	set_busy(l, true);
	int rc = marks_sync(l->marks);
	set_busy(l, false);
	if (rc == OK)
		l->marks_dirty = false;
	return rc;
}

/* ---- the thread ---- */

/* After this time, even a follower has heard that its last entry is committed. */
enum { COMMIT_MILLISECONDS = 2 * REPLICA_REPEAT_MILLISECONDS };

static void sync_marks_if_due(struct log *l)
{
	uint64_t now = clock_boot_ms();
	bool is_sync_due = now - l->marks_synced_ms >= MARKS_SYNC_MILLISECONDS;
	bool is_idle = l->commits_due_ms != 0 && now >= l->commits_due_ms;

	if (l->has_new_marks)
		l->commits_due_ms = now + COMMIT_MILLISECONDS;
	else if (is_idle)
		l->commits_due_ms = 0;
	l->has_new_marks = false;
	if ((is_sync_due || is_idle) && marks_catch_up(l->marks))
		(void)marks_write(l->marks); /* after an error, the next batch writes them */
	if (!is_sync_due)
		return;
	l->marks_synced_ms = now;
	int rc = log_sync_marks(l);
	if (rc < 0 && rc != ERR_NO_SPACE)
		atomic_store(&l->error, ERR_IO);
}

/* A batch that waits for space has changed the bounds, but is not in log/ yet. */
static void review_if_due(struct log *l)
{
	uint64_t now = clock_boot_ms();

	if (l->held.count > 0 || now - l->reviewed_ms < REVIEW_MILLISECONDS)
		return;
	l->reviewed_ms = now;
	const struct log_cost bounds = log_budget_bounds(l);

	if (log_budget_review(l, bounds))
		log_warn("retained-log is exceeded; no restore can reach a moment between the last "
			 "backup and the next",
			 LOG_STR("hint", "back up more often, or raise the retained-log options"));
	log_budget_forecast(l, bounds, now);
}

/* Returns how long the writer may sleep if no write arrives. */
static int64_t idle_ms(const struct log *l)
{
	int64_t run_ms = log_bodies_due_in_ms(l->bodies, clock_boot_ms());

	if (run_ms >= 0)
		return run_ms;
	return l->commits_due_ms != 0 ? COMMIT_MILLISECONDS : MARKS_SYNC_MILLISECONDS;
}

/* A write that arrives after a pause does not wait for others. */
static void wait_for_writes(struct log *l)
{
	unsigned wanted = log_pace_wanted(&l->pace);

	if (wanted == 0 || !log_bodies_is_empty(l->bodies) ||
	    !inbox_wait_for_many(&l->inbox, wanted, log_pace_limit_us(&l->pace)))
		(void)inbox_wait(&l->inbox, idle_ms(l));
}

static bool has_work(const struct log *l)
{
	return l->held.count > 0 || inbox_length(&l->inbox) > 0 || !log_bodies_is_empty(l->bodies);
}

static void *writer_run(void *data)
{
	struct log *l = data;

	pthread_setname_np(pthread_self(), "log-writer");
	thread_be_prompt();
	while (!l->stop_seen || has_work(l)) {
		/* Full: new writes wait in the inbox while the held batch is tried again. */
		bool full = atomic_load(&l->full);

		if (log_is_full(l) && atomic_load(&l->stopping))
			break;
		if (full)
			nanosleep(
				&(struct timespec){ .tv_nsec = LOG_RETRY_MILLISECONDS * 1000000L },
				NULL);
		else
			wait_for_writes(l);
		log_step(l);
		sync_marks_if_due(l);
		review_if_due(l);
	}
	log_sync_marks(l);
	return NULL;
}

int log_start(struct log *l)
{
	assert(!l->started);
	int rc = log_bodies_start(l->bodies, l->room, &l->inbox, &l->run_ended);

	l->started = true; /* before the thread reads it */
	if (rc == OK)
		rc = thread_start(&l->thread, writer_run, l);
	if (rc != OK)
		l->started = false;
	return rc;
}

void log_writer_end(struct log *l)
{
	atomic_store(&l->stopping, true);
	if (l->started) {
		inbox_force_one(&l->inbox, &l->stop);
		pthread_join(l->thread, NULL);
	}
	log_bodies_stop(l->bodies, &l->held);
	take_inbox(l, false, &l->held);
	batch_done(l, ERR_CLOSED); /* only after a full disk, or without the thread */
}
