/* flusher.c: one turn (flusher_step) does everything that is due; the thread only sleeps between
 * turns. Locks: `lock` guards the list of partitions and the requests, a partition's own lock its
 * pending list; neither is held while the disk is touched. Who adds holds `gate` for reading, so
 * that a turn takes what all partitions have at one moment. Helper threads write flush batches
 * during a turn, each of other partitions, and are idle during all its other steps. */
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/huge_pool.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/mistakes.h"
#include "storage/base/thread.h"
#include "storage/log/entry_group.h"
#include "storage/state/flusher_private.h"
#include "storage/state/generation.h"
#include "storage/state/rows.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

/* ---- telling the owner ---- */

static void flushed_deliver(struct message *m, void *receiver)
{
	struct flush_partition *f =
		(struct flush_partition *)((char *)m - offsetof(struct flush_partition, message));

	atomic_store(&f->posted, false); /* first: what changes from now on is posted again */
	f->flushed(f, receiver);
}

static void tell(struct flush_partition *f)
{
	if (f->home == NULL || atomic_exchange(&f->posted, true))
		return;
	f->message = (struct message){ .deliver = flushed_deliver };
	inbox_force_one(f->home, &f->message);
}

/* ---- cuts ---- */

static void written_put(struct flusher *fl, struct flush_state *s, struct written from)
{
	struct written *w = mem_alloc(sizeof(*w));

	*w = from;
	if (s->newest == NULL)
		s->oldest = w;
	else
		s->newest->newer = w;
	s->newest = w;
	flusher_count(&fl->unflushed_entries, w->entries);
	flusher_count(&fl->unflushed_bytes, w->bytes);
}

static void count_cut(struct flusher *fl, const struct cut *c, size_t n, size_t bytes)
{
	flusher_count(&fl->cuts, 1);
	flusher_count(&fl->entries, n);
	flusher_count(&fl->bytes, bytes);
	flusher_count(&fl->rows, cut_rows(c));
}

static void pending_less(struct flusher *fl, struct flush_state *s, size_t bytes)
{
	atomic_fetch_sub(&s->owner->pending_bytes, bytes);
	atomic_fetch_sub(&fl->pending_bytes, bytes);
}

static void tell_news(struct flusher *fl, const struct cut *c, partition_id p)
{
	size_t count;
	const struct cut_news *news = cut_news(c, &count);

	for (size_t i = 0; i < count; i++)
		if (news[i].changes_queue)
			flusher_count(&fl->queue_changes, 1);
	if (fl->news != NULL && count > 0)
		fl->news(fl->news_data, p, news, count);
}

/* Rows of the first n entries are in state/. */
static void cut_done(struct flusher *fl, const struct cut *c, struct flush_state *s, size_t n,
		     uint64_t now_ms)
{
	struct flush_partition *f = s->owner;
	struct log_pos applied = cut_applied(c);
	size_t before = s->cutting.bytes;

	entries_drop(&s->cutting, n);
	size_t bytes = before - s->cutting.bytes;
	written_put(fl, s, (struct written){ NULL, applied, n, bytes, now_ms });
	count_cut(fl, c, n, bytes);
	if (fl->young != NULL)
		young_drop(fl->young, f->p.partition, applied.seq);
	pending_less(fl, s, bytes);
	log_seq previous = { atomic_exchange(&f->flushed_seq, applied.seq.v) };

	tell_news(fl, c, f->p.partition);
	deletions_add(fl->deletions, f->p.partition, previous, cut_deletions(c));
	tell(f);
}

/* Up to FLUSH_BYTES of what was taken becomes one batch. */
static int cut_some(struct flusher *fl, struct cut *c, struct flush_state *s, uint64_t now_ms)
{
	uint64_t began = clock_boot_ns();
	size_t n = 0;
	size_t bytes = 0;
	int rc = FAULT_POINT("flush.read");

	if (rc == OK)
		rc = cut_begin(c, s->owner->p);
	cut_use_visitors(c, &s->visitors);
	while (rc == OK && n < s->cutting.count &&
	       (bytes + cut_header_bytes(c) < FLUSH_BYTES || !cut_may_end(c))) {
		if (n + 1 < s->cutting.count)
			log_entry_prefetch(s->cutting.at[n + 1]);
		rc = cut_add(c, s->cutting.at[n]);
		bytes += s->cutting.at[n++]->bytes;
	}
	if (rc == OK) {
		deletions_announce(fl->deletions, s->owner->p.partition, cut_deletions(c)->groups);
		rc = cut_write(c);
	}
	if (rc == OK)
		cut_done(fl, c, s, n, now_ms);
	else
		visitor_cache_clear(&s->visitors);
	flusher_count(&fl->cut_ns, clock_boot_ns() - began);
	return rc;
}

static void drop_written(struct flusher *fl, struct flush_state *s, struct log_pos persisted)
{
	while (s->oldest != NULL && s->oldest->applied.seq.v <= persisted.seq.v) {
		struct written *w = s->oldest;

		s->oldest = w->newer;
		if (s->oldest == NULL)
			s->newest = NULL;
		atomic_fetch_sub_explicit(&fl->unflushed_entries, w->entries, memory_order_relaxed);
		atomic_fetch_sub_explicit(&fl->unflushed_bytes, w->bytes, memory_order_relaxed);
		free(w);
	}
}

void flusher_give_up(struct flusher *fl, struct flush_state *s, int rc)
{
	atomic_store(&s->owner->error, rc == ERR_CORRUPT ? ERR_CORRUPT : ERR_IO);
	drop_written(fl, s, (struct log_pos){ { UINT64_MAX }, 0 });
	pthread_mutex_lock(&s->lock);
	pending_less(fl, s, s->pending.bytes + s->cutting.bytes);
	entries_free(&s->group);
	entries_free(&s->pending);
	pthread_mutex_unlock(&s->lock);
	entries_free(&s->cutting);
	tell(s->owner);
}

static int cut_all(struct flusher *fl, struct cut *c, struct flush_state *s, uint64_t now_ms)
{
	int rc = OK;

	if (atomic_load(&s->owner->error) != OK)
		return OK;
	while (rc == OK && s->cutting.count > 0)
		rc = cut_some(fl, c, s, now_ms);
	if (rc == OK || flusher_passes(rc))
		return rc == OK ? OK : ERR_NO_SPACE;
	flusher_give_up(fl, s, rc); /* it cannot be read: others can */
	return OK;
}

/* ---- what is on the disk, and truncation ---- */

static void truncation_done(struct log_write *w, void *receiver)
{
	struct flush_state *s =
		(struct flush_state *)((char *)w - offsetof(struct flush_state, truncation));

	(void)receiver;
	CRASH_POINT("log.truncated");
	atomic_store(&s->truncating, false);
}

static void truncate_to(struct flusher *fl, struct flush_state *s, struct log_pos to)
{
	if (fl->log == NULL || s->owner->keeps_log || to.seq.v <= s->truncated.seq.v ||
	    atomic_load(&s->truncating))
		return;
	s->truncated = to;
	s->truncation = (struct log_write){ .partition = s->owner->p.partition,
					    .done = truncation_done,
					    .truncate = true,
					    .truncate_to = to };
	atomic_store(&s->truncating, true);
	flusher_count(&fl->truncations, 1);
	log_submit(fl->log, &s->truncation);
}

/* F: the applied position that would be there after a crash (rule S6). */
static int persisted_read(struct flusher *fl, struct flush_state *s, struct log_pos *ret)
{
	struct span key = key_partition(&fl->key, s->owner->p);
	int rc = mistake_active("truncate-before-durable")
			 ? kv_get(fl->state, NULL, KV_SMALL, key, &fl->row)
			 : kv_get_tier(fl->state, KV_PERSISTED, KV_SMALL, key, &fl->row);

	*ret = (struct log_pos){ 0 };
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? OK : rc;
	arena_reset(&fl->arena);
	const Tm__PartitionRow *row = row_partition(buf_span(&fl->row), &fl->arena);
	if (row == NULL)
		return ERR_CORRUPT;
	*ret = (struct log_pos){ { row->applied_seq }, row->applied_version };
	return OK;
}

static void check_persisted(struct flusher *fl, struct flush_state *s)
{
	struct log_pos persisted;

	truncate_to(fl, s, s->persisted); /* if the log writer was not done with the last one */
	if (s->oldest == NULL)
		return;
	int rc = persisted_read(fl, s, &persisted);
	if (rc < 0) {
		if (!flusher_passes(rc))
			flusher_give_up(fl, s, rc);
		return;
	}
	drop_written(fl, s, persisted);
	s->persisted = persisted;
	if (persisted.seq.v > atomic_load(&s->owner->persisted_seq)) {
		atomic_store(&s->owner->persisted_seq, persisted.seq.v);
		CRASH_POINT("flush.persisted");
		truncate_to(fl, s, persisted);
		tell(s->owner);
	}
}

/* ---- the turn ---- */

const struct flush_state *flusher_find(const struct flusher *fl, partition_id p)
{
	for (size_t i = 0; i < fl->state_count; i++)
		if (fl->states[i] != NULL && fl->states[i]->partition.v == p.v)
			return fl->states[i];
	return NULL;
}

bool flusher_enter(struct flusher *fl, size_t i, struct flush_state **ret)
{
	pthread_mutex_lock(&fl->lock);
	bool more = i < fl->state_count;
	fl->current = more ? fl->states[i] : NULL;
	*ret = fl->current;
	pthread_cond_broadcast(&fl->changed);
	pthread_mutex_unlock(&fl->lock);
	return more;
}

/* Writes the taken entries of one partition after the other, until every partition has a writer.
 * The caller holds the lock, which is released meanwhile. */
static void write_partitions(struct flusher *fl, struct cut *c)
{
	while (fl->writing.next < fl->state_count) {
		struct flush_state *s = fl->states[fl->writing.next++];

		if (s == NULL || s->cutting.count == 0)
			continue;
		s->is_writing = true;
		pthread_mutex_unlock(&fl->lock);
		int rc = cut_all(fl, c, s, fl->writing.now_ms);
		pthread_mutex_lock(&fl->lock);
		s->is_writing = false;
		if (fl->writing.result == OK)
			fl->writing.result = rc;
	}
}

static void run_helper(struct job *job, unsigned worker)
{
	struct flush_writer *w = (struct flush_writer *)job;
	struct flusher *fl = w->flusher;

	(void)worker;
	pthread_mutex_lock(&fl->lock);
	write_partitions(fl, w->cut);
	if (--fl->writing.helpers == 0)
		pthread_cond_broadcast(&fl->changed);
	pthread_mutex_unlock(&fl->lock);
}

/* `due` is the number of partitions whose entries were taken. */
static int cut_partitions(struct flusher *fl, size_t due, uint64_t now_ms)
{
	pthread_mutex_lock(&fl->lock);
	assert(fl->writing.helpers == 0);
	fl->writing = (struct flush_writing){ .now_ms = now_ms };
	for (unsigned i = 1; fl->helpers != NULL && i < fl->writer_count && i < due; i++)
		fl->writing.helpers += workpool_offer(fl->helpers, &fl->writers[i].job) == OK;
	write_partitions(fl, fl->writers[0].cut);
	while (fl->writing.helpers > 0)
		pthread_cond_wait(&fl->changed, &fl->lock);
	int rc = fl->writing.result;
	pthread_cond_broadcast(&fl->changed); /* for flusher_unregister() */
	pthread_mutex_unlock(&fl->lock);
	return rc;
}

void flusher_check_partitions(struct flusher *fl)
{
	struct flush_state *s;

	for (size_t i = 0; flusher_enter(fl, i, &s); i++)
		if (s != NULL)
			check_persisted(fl, s);
}

/* Returns whether FLUSH_BYTES have arrived since the last turn, if `pending_bytes` wait now. */
static bool is_much(const struct flusher *fl, size_t pending_bytes)
{
	return pending_bytes >= atomic_load(&fl->late_bytes) + FLUSH_BYTES;
}

/* What a caller waits for. */
enum request { REQUEST_NONE, REQUEST_URGENT, REQUEST_ALL };

static int step_in_turn(struct flusher *fl, uint64_t now_ms, enum request request, bool persist)
{
	int rc = fl->error;
	bool is_periodic = now_ms >= fl->next_cut_ms;
	bool due = is_periodic || request != REQUEST_NONE ||
		   is_much(fl, atomic_load(&fl->pending_bytes));

	if (is_periodic || request == REQUEST_ALL)
		fl->next_cut_ms = now_ms + fl->flush_ms;
	if (rc < 0)
		return rc;
	if (due && kv_must_reopen(fl->state))
		rc = flusher_open_again(fl, now_ms);
	if (due && rc == OK)
		rc = cut_partitions(
			fl, flusher_take_due(fl, now_ms, is_periodic, request == REQUEST_ALL),
			now_ms);
	if (rc == OK)
		rc = flusher_persist_if_due(fl, now_ms, persist);
	if (rc == ERR_NO_SPACE)
		flusher_count(&fl->full_retries, 1);
	else if (rc < 0)
		fl->error = rc;
	return rc;
}

static int step(struct flusher *fl, uint64_t now_ms, enum request request, bool persist)
{
	pthread_mutex_lock(&fl->turn);
	int rc = step_in_turn(fl, now_ms, request, persist);
	pthread_mutex_unlock(&fl->turn);
	return rc;
}

int flusher_step(struct flusher *fl, uint64_t now_ms, bool force, bool persist)
{
	return step(fl, now_ms, force ? REQUEST_ALL : REQUEST_NONE, persist);
}

/* ---- the thread ---- */

static void wait_until(struct flusher *fl, uint64_t deadline_ms)
{
	uint64_t now = clock_boot_ms();
	struct timespec at = thread_deadline_ms(deadline_ms > now ? deadline_ms - now : 0);

	pthread_cond_timedwait(&fl->changed, &fl->lock, &at);
}

/* With the lock held: sleeps until something is due. */
static void sleep_until_due(struct flusher *fl)
{
	while (fl->held_at > 0 && fl->answered >= fl->held_at)
		pthread_cond_wait(&fl->changed, &fl->lock);
	while (fl->asked == fl->answered && !fl->stopping && clock_boot_ms() < fl->next_cut_ms &&
	       (!is_much(fl, atomic_load(&fl->pending_bytes)) || fl->answer < 0))
		wait_until(fl, fl->next_cut_ms);
}

static void *flusher_run(void *data)
{
	struct flusher *fl = data;
	bool stop = false;

	pthread_setname_np(pthread_self(), "flusher");
	while (!stop) {
		pthread_mutex_lock(&fl->lock);
		sleep_until_due(fl);
		uint64_t asked = fl->asked;
		enum request request = asked != fl->answered ? REQUEST_URGENT : REQUEST_NONE;
		bool persist = fl->persist_asked > fl->answered;
		stop = fl->stopping;
		if (stop || fl->all_asked > fl->answered)
			request = REQUEST_ALL;
		pthread_mutex_unlock(&fl->lock);
		flusher_look_at_room(fl);
		(void)huge_trim(clock_boot_ms());
		int rc = step(fl, clock_boot_ms(), request, persist || stop);
		pthread_mutex_lock(&fl->lock);
		fl->answered = asked;
		fl->answer = rc;
		pthread_cond_broadcast(&fl->changed);
		pthread_mutex_unlock(&fl->lock);
	}
	return NULL;
}

int flusher_start(struct flusher *fl)
{
	assert(!fl->started);
	unsigned helpers = fl->writer_count - 1;
	int rc = helpers == 0 ? OK : workpool_open("flusher", helpers, helpers, &fl->helpers);

	if (rc == OK)
		rc = thread_start(&fl->thread, flusher_run, fl);
	fl->started = rc == OK;
	if (rc < 0)
		workpool_close(&fl->helpers);
	return rc;
}

int flusher_stop(struct flusher *fl)
{
	if (!fl->started)
		return OK;
	pthread_mutex_lock(&fl->lock);
	fl->stopping = true;
	pthread_cond_broadcast(&fl->changed);
	pthread_mutex_unlock(&fl->lock);
	pthread_join(fl->thread, NULL);
	workpool_close(&fl->helpers);
	fl->started = false;
	return fl->answer;
}

static int ask(struct flusher *fl, enum request request, bool persist, bool hold)
{
	if (!fl->started)
		return step(fl, clock_boot_ms(), request, persist);
	pthread_mutex_lock(&fl->lock);
	uint64_t mine = ++fl->asked;
	if (request == REQUEST_ALL)
		fl->all_asked = mine;
	if (persist)
		fl->persist_asked = mine;
	if (hold)
		fl->held_at = mine;
	pthread_cond_broadcast(&fl->changed);
	while (fl->answered < mine)
		pthread_cond_wait(&fl->changed, &fl->lock);
	int rc = fl->answer;
	pthread_mutex_unlock(&fl->lock);
	return rc;
}

int flusher_flush_now(struct flusher *fl, bool persist)
{
	return ask(fl, REQUEST_ALL, persist, false);
}

int flusher_flush_partition(struct flusher *fl, partition_id p)
{
	pthread_mutex_lock(&fl->lock);
	const struct flush_state *s = flusher_find(fl, p);
	bool is_behind = s != NULL && atomic_load(&s->owner->pending_bytes) > 0;

	if (is_behind)
		flusher_hurry(s->owner);
	pthread_mutex_unlock(&fl->lock);
	return is_behind ? ask(fl, REQUEST_URGENT, false, false) : flusher_failed(fl);
}

int flusher_hold(struct flusher *fl)
{
	pthread_mutex_lock(&fl->holder);
	return ask(fl, REQUEST_ALL, false, true);
}

void flusher_go_on(struct flusher *fl)
{
	pthread_mutex_lock(&fl->lock);
	fl->held_at = 0;
	pthread_cond_broadcast(&fl->changed);
	pthread_mutex_unlock(&fl->lock);
	pthread_mutex_unlock(&fl->holder);
}

/* ---- the doors ---- */

int flusher_open(const struct flusher_options *o, struct flusher **ret)
{
	struct flusher *fl = mem_zalloc(1, sizeof(*fl));
	pthread_condattr_t attr;

	fl->state = o->state;
	fl->young = o->young;
	fl->deletions = o->deletions;
	fl->log = o->log;
	fl->room = o->room;
	fl->news = o->news;
	fl->news_data = o->data;
	fl->flush_ms = o->flush_ms == 0 ? FLUSH_MILLISECONDS : o->flush_ms;
	fl->unflushed_seconds = TEST_BOUND("TIDEMARK_UNFLUSHED_SECONDS", LOG_UNFLUSHED_MAX_SECONDS);
	fl->opens_max = TEST_BOUND("TIDEMARK_REOPEN_FAILURES", REOPEN_MAX_FAILURES);
	pthread_mutex_init(&fl->lock, NULL);
	pthread_mutex_init(&fl->turn, NULL);
	pthread_rwlock_init(&fl->gate, NULL);
	pthread_mutex_init(&fl->holder, NULL);
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&fl->changed, &attr);
	pthread_condattr_destroy(&attr);
	fl->writer_count = o->threads == 0 ? 1 : o->threads;
	fl->writers = mem_zalloc(fl->writer_count, sizeof(*fl->writers));
	for (unsigned i = 0; i < fl->writer_count; i++) {
		fl->writers[i] = (struct flush_writer){ .job.run = run_helper,
							.flusher = fl,
							.cut = cut_new(o->state) };
		cut_leave_rows(fl->writers[i].cut, o->gone);
	}
	arena_init(&fl->arena);
	*ret = fl;
	return OK;
}

static void state_free(struct flusher *fl, struct flush_state *s)
{
	drop_written(fl, s, (struct log_pos){ { UINT64_MAX }, 0 });
	entries_free(&s->cutting);
	entries_free(&s->pending);
	entries_free(&s->group);
	visitor_cache_free(&s->visitors);
	pthread_mutex_destroy(&s->lock);
	free(s);
}

void flusher_close(struct flusher **ret)
{
	struct flusher *fl = *ret;

	if (fl == NULL)
		return;
	assert(!fl->started);
	for (size_t i = 0; i < fl->state_count; i++)
		if (fl->states[i] != NULL)
			state_free(fl, fl->states[i]);
	free(fl->states);
	for (unsigned i = 0; i < fl->writer_count; i++)
		cut_free(&fl->writers[i].cut);
	free(fl->writers);
	arena_free(&fl->arena);
	buf_free(&fl->row);
	pthread_cond_destroy(&fl->changed);
	pthread_mutex_destroy(&fl->lock);
	pthread_mutex_destroy(&fl->turn);
	pthread_rwlock_destroy(&fl->gate);
	pthread_mutex_destroy(&fl->holder);
	free(fl);
	*ret = NULL;
}

static void states_put(struct flusher *fl, struct flush_state *s)
{
	for (size_t i = 0; i < fl->state_count; i++)
		if (fl->states[i] == NULL) {
			fl->states[i] = s;
			return;
		}
	if (fl->state_count == fl->state_capacity) {
		fl->state_capacity = fl->state_capacity == 0 ? 64 : 2 * fl->state_capacity;
		fl->states = mem_resize(fl->states, fl->state_capacity, sizeof(fl->states[0]));
	}
	fl->states[fl->state_count++] = s;
}

int flusher_register(struct flusher *fl, struct flush_partition *f)
{
	struct log_pos applied;
	int rc = generation_applied(fl->state, NULL, f->p, &applied);

	if (rc < 0)
		return rc;
	struct flush_state *s = mem_zalloc(1, sizeof(*s));
	pthread_mutex_init(&s->lock, NULL);
	visitor_cache_init(&s->visitors);
	s->owner = f;
	s->partition = f->p.partition;
	f->state = s;
	atomic_store(&f->flushed_seq, applied.seq.v);
	atomic_store(&f->pending_bytes, 0);
	/* A crash may have come before the log was truncated up to it. */
	if (applied.seq.v > 0)
		written_put(fl, s, (struct written){ .applied = applied });
	pthread_mutex_lock(&fl->lock);
	states_put(fl, s);
	pthread_mutex_unlock(&fl->lock);
	return OK;
}

void flusher_unregister(struct flusher *fl, struct flush_partition *f)
{
	struct flush_state *s = f->state;

	pthread_mutex_lock(&fl->lock);
	while (fl->current == s || s->is_writing)
		pthread_cond_wait(&fl->changed, &fl->lock);
	for (size_t i = 0; i < fl->state_count; i++)
		if (fl->states[i] == s)
			fl->states[i] = NULL;
	pthread_mutex_unlock(&fl->lock);
	while (atomic_load(&s->truncating)) /* soon: the log writer has it */
		nanosleep(&(struct timespec){ .tv_nsec = 1000000 }, NULL);
	atomic_fetch_sub(&fl->pending_bytes, s->cutting.bytes + s->pending.bytes);
	state_free(fl, s);
	f->state = NULL;
}

void flusher_add(struct flusher *fl, struct flush_partition *f, struct log_entry *const *entries,
		 size_t n)
{
	struct flush_state *s = f->state;

	pthread_rwlock_rdlock(&fl->gate);
	pthread_mutex_lock(&s->lock);
	if (atomic_load(&f->error) != OK) { /* they stay in the log */
		pthread_mutex_unlock(&s->lock);
		pthread_rwlock_unlock(&fl->gate);
		return;
	}
	size_t bytes = s->pending.bytes;
	for (size_t i = 0; i < n; i++) {
		bool opens = log_entry_opens_group(entries[i]);

		if (!opens)
			entries_move(&s->group, &s->pending);
		entries_put(opens ? &s->group : &s->pending, entries[i]);
		if (entries[i]->flag_scope == 0)
			flusher_hurry(f);
	}
	bytes = s->pending.bytes - bytes;
	/* Before the flusher can take them, and subtract. */
	atomic_fetch_add(&f->pending_bytes, bytes);
	size_t before = atomic_fetch_add(&fl->pending_bytes, bytes);
	room_owe(fl->room, 2 * bytes); /* it may have made the log longer, too */
	pthread_mutex_unlock(&s->lock);
	pthread_rwlock_unlock(&fl->gate);
	if (!is_much(fl, before) && is_much(fl, before + bytes)) {
		pthread_mutex_lock(&fl->lock);
		pthread_cond_broadcast(&fl->changed);
		pthread_mutex_unlock(&fl->lock);
	}
}

size_t flusher_pending_bytes(const struct flusher *fl)
{
	return atomic_load(&fl->pending_bytes);
}

int flusher_failed(const struct flusher *fl)
{
	return atomic_load(&fl->error);
}

void flusher_figures(const struct flusher *fl, struct flusher_figures *ret)
{
	*ret = (struct flusher_figures){
		.cuts = flusher_counted(&fl->cuts),
		.entries = flusher_counted(&fl->entries),
		.rows = flusher_counted(&fl->rows),
		.bytes = flusher_counted(&fl->bytes),
		.forced_flushes = flusher_counted(&fl->forced_flushes),
		.truncations = flusher_counted(&fl->truncations),
		.unflushed_bytes = flusher_counted(&fl->unflushed_bytes),
		.cut_ns = flusher_counted(&fl->cut_ns),
		.full_retries = flusher_counted(&fl->full_retries),
		.reopened = flusher_counted(&fl->reopened),
		.queue_changes = flusher_counted(&fl->queue_changes),
	};
}
