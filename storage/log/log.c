/* log.c: the log writer. One turn (log_step) is written so that it needs no thread: take all that
 * waits, make one batch of it, write with sync, set the marks, post back. What is read is
 * log_read.c's.
 *
 * Threads: `tracks`, `batch`, `held` are the writer's (before log_start(): the opener's); what
 * others read of it are atomics. */
#include "storage/log/log.h"

#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/mem.h"
#include "storage/base/metrics.h"
#include "storage/base/mistakes.h"
#include "storage/base/prefetch.h"
#include "storage/base/thread.h"
#include "storage/kv/room.h"
#include "storage/log/log_bodies.h"
#include "storage/log/log_budget.h"
#include "storage/log/log_bulk.h"
#include "storage/log/log_hold.h"
#include "storage/log/log_private.h"
#include "storage/log/log_repair.h"
#include "storage/log/log_sizes.h"
#include "storage/log/marks.h"

#include <assert.h>
#include <stdlib.h>

enum { HOMES_MAX = 64, REVIEW_MILLISECONDS = 1000 };

/* What the newest batch, written or being written, makes of a partition's log. */
struct track {
	struct log_bounds bounds;
	struct log_pos wanted_base; /* of the last truncation, which the hold may have limited */
	uint64_t last_batch;        /* for log_pace_note() */
	bool marked;                /* in this batch: its mark is to be set */
};

struct home {
	struct inbox *inbox;
	struct message_list list;
};

static void count(_Atomic uint64_t *c, uint64_t n)
{
	atomic_fetch_add_explicit(c, n, memory_order_relaxed);
}

static uint64_t counted(const _Atomic uint64_t *c)
{
	return atomic_load_explicit(c, memory_order_relaxed);
}

static struct log_write *write_of(struct message *m)
{
	return (struct log_write *)((char *)m - offsetof(struct log_write, message));
}

/* ---- what a partition's log holds ---- */

static int bounds_read_all(struct log *l)
{
	struct buf b = { 0 };
	int rc = OK;

	for (unsigned i = 0; rc == OK && i < l->partitions; i++)
		rc = log_bounds_read(l->kv, (partition_id){ (uint16_t)i }, &b,
				     &l->tracks[i].bounds);
	buf_free(&b);
	return rc;
}

static int note_stored_row(void *data, struct span key, struct span value)
{
	struct log *l = data;
	partition_id p;
	log_seq seq;

	if (log_key_entry_get(key, &p, &seq) && p.v < l->partitions) {
		log_bulk_found(l->chunks, p, seq, value);
		log_sizes_add(&l->sizes[p.v], seq, value.bytes);
	}
	return OK;
}

static int note_stored_rows(struct log *l)
{
	partition_id end = { (uint16_t)l->partitions };
	struct key k[2];
	int rc = kv_iterate(l->kv, NULL, KV_LOG,
			    (struct kv_range){ log_key_version(&k[0], (partition_id){ 0 }),
					       log_key_version(&k[1], end) },
			    note_stored_row, l);

	/* Without files, none depends on the unreadable rows. */
	return rc == ERR_CORRUPT && bulk_bytes(l->bulk) == 0 ? OK : rc;
}

void log_bounds(const struct log *l, partition_id p, struct log_bounds *ret)
{
	assert(p.v < l->partitions);
	*ret = l->tracks[p.v].bounds;
}

struct log_hold *log_hold_of(struct log *l)
{
	return l->hold;
}

/* ---- making a batch ---- */

static void put_base(struct log *l, partition_id p, struct log_pos base)
{
	uint8_t value[POS_BYTES];
	struct key k;

	be64_put(value, base.seq.v);
	be64_put(value + 8, base.version);
	kv_batch_put(l->batch, KV_LOG, log_key_base(&k, p), span_of(value, sizeof(value)));
}

static void touch(struct log *l, partition_id p)
{
	struct track *t = &l->tracks[p.v];

	if (!t->marked)
		l->touched[l->touched_count++] = p.v;
	t->marked = true;
}

static void drop_entries(struct log *l, partition_id p, log_seq first, log_seq end)
{
	struct key k[2];

	if (first.v < end.v)
		kv_batch_delete_range(l->batch, KV_LOG, log_entries_between(k, p, first, end));
}

/* Whatever becomes of this batch, no later one gives the same number again. */
static void do_draw(struct log *l, struct log_write *w)
{
	struct log_bounds *b = &l->tracks[w->partition.v].bounds;
	uint8_t value[GENERATION_BYTES];
	struct key k;

	if (b->generation < w->generation)
		b->generation = w->generation;
	w->generation = ++b->generation;
	be32_put(value, w->generation);
	kv_batch_put(l->batch, KV_LOG, log_key_generation(&k, w->partition),
		     span_of(value, sizeof(value)));
}

static void do_adopt(struct log *l, const struct log_write *w)
{
	uint8_t value[VERSION_BYTES];
	struct key k;

	assert(w->adopt_version >= l->tracks[w->partition.v].bounds.adopted); /* I4 */
	be64_put(value, w->adopt_version);
	kv_batch_put(l->batch, KV_LOG, log_key_version(&k, w->partition),
		     span_of(value, sizeof(value)));
	if (w->adopt_config.bytes > 0)
		kv_batch_put(l->batch, KV_LOG, log_key_config(&k, w->partition),
			     span_of(w->adopt_config.at, w->adopt_config.bytes));
	if (w->adopt_config.bytes > 0)
		l->tracks[w->partition.v].bounds.config = w->adopt_config;
	l->tracks[w->partition.v].bounds.adopted = w->adopt_version;
	/* Who adopts serves what the log holds: a mark beyond it, or a damaged one, is over. */
	if (!w->keep_mark)
		touch(l, w->partition);
}

static void do_begin(struct log *l, const struct log_write *w)
{
	struct log_bounds *b = &l->tracks[w->partition.v].bounds;

	drop_entries(l, w->partition, (log_seq){ b->base.seq.v + 1 },
		     (log_seq){ b->last.seq.v + 1 });
	put_base(l, w->partition, w->base);
	log_bulk_drop(l->chunks, w->partition, (log_seq){ UINT64_MAX });
	log_sizes_clear(&l->sizes[w->partition.v]);
	b->base = w->base;
	b->last = w->base;
	l->tracks[w->partition.v].wanted_base = w->base;
	if (!w->keep_mark)
		touch(l, w->partition);
}

static void do_cut(struct log *l, const struct log_write *w)
{
	struct log_bounds *b = &l->tracks[w->partition.v].bounds;

	assert(w->cut_to.seq.v >= b->base.seq.v && w->cut_to.seq.v <= b->last.seq.v);
	drop_entries(l, w->partition, (log_seq){ w->cut_to.seq.v + 1 },
		     (log_seq){ b->last.seq.v + 1 });
	b->last = w->cut_to;
	log_sizes_cut(&l->sizes[w->partition.v], w->cut_to.seq);
	log_bulk_cut(l->chunks, w->partition, w->cut_to.seq);
	log_bulk_drop(l->chunks, w->partition, b->base.seq);
	if (!w->keep_mark)
		touch(l, w->partition);
}

static void do_append(struct log *l, struct log_entry *e, bool keep_mark)
{
	struct log_bounds *b = &l->tracks[e->partition.v].bounds;

	assert(e->seq.v == b->last.seq.v + 1 && e->version >= b->last.version); /* LO1 */
	log_bulk_put(l->chunks, l->batch, e);
	b->last = (struct log_pos){ e->seq, e->version };
	count(&l->bytes, e->bytes);
	log_sizes_add(&l->sizes[e->partition.v], e->seq,
		      e->bytes - (e->place.file == 0 ? 0 : e->place.bytes));
	if (!keep_mark)
		touch(l, e->partition);
}

/* Up to the end of the log at most: a truncation can be overtaken by a new beginning. What is held
 * goes with a later one. */
static void do_truncate(struct log *l, partition_id p, struct log_pos wanted, bool ignore_hold)
{
	struct track *t = &l->tracks[p.v];
	struct log_bounds *b = &t->bounds;
	struct log_pos to = ignore_hold ? wanted : log_hold_limit(l->hold, p, wanted, l->room);

	if (wanted.seq.v > t->wanted_base.seq.v && wanted.seq.v <= b->last.seq.v)
		t->wanted_base = wanted;
	if (to.seq.v <= b->base.seq.v || to.seq.v > b->last.seq.v ||
	    to.seq.v > atomic_load(&l->pins[p.v]))
		return;
	if (to.version == 0 && log_stored_version(l, p, to.seq, &to.version) < 0)
		return;
	drop_entries(l, p, (log_seq){ b->base.seq.v + 1 }, (log_seq){ to.seq.v + 1 });
	put_base(l, p, to);
	log_bulk_drop(l->chunks, p, to.seq);
	log_sizes_truncate(&l->sizes[p.v], to.seq);
	b->base = to;
}

static void do_rewrite_bounds(struct log *l, partition_id p)
{
	const struct log_bounds *b = &l->tracks[p.v].bounds;
	uint8_t version[VERSION_BYTES], generation[GENERATION_BYTES];
	struct key k;

	be64_put(version, b->adopted);
	be32_put(generation, b->generation);
	put_base(l, p, b->base);
	kv_batch_put(l->batch, KV_LOG, log_key_version(&k, p), span_of(version, sizeof(version)));
	kv_batch_put(l->batch, KV_LOG, log_key_generation(&k, p),
		     span_of(generation, sizeof(generation)));
	kv_batch_put(l->batch, KV_LOG, log_key_config(&k, p),
		     span_of(b->config.at, b->config.bytes));
}

static void batch_add(struct log *l, struct log_write *w)
{
	assert(w->partition.v < l->partitions);
	if (w->draw)
		do_draw(l, w);
	if (w->adopt_version != 0)
		do_adopt(l, w);
	if (w->begin)
		do_begin(l, w);
	if (w->cut)
		do_cut(l, w);
	for (size_t i = 0; i < w->count; i++) {
		assert(w->entries[i]->partition.v == w->partition.v);
		do_append(l, w->entries[i], w->keep_mark);
	}
	if (w->count > 0)
		log_pace_note(&l->pace, &l->tracks[w->partition.v].last_batch);
	if (w->is_saturated)
		log_pace_note_saturation(&l->pace);
	if (w->truncate)
		do_truncate(l, w->partition, w->truncate_to, w->ignore_hold);
	for (unsigned i = 0; w->resume_truncations && i < l->partitions; i++)
		do_truncate(l, (partition_id){ (uint16_t)i }, l->tracks[i].wanted_base, false);
	if (w->rewrite_bounds)
		do_rewrite_bounds(l, w->partition);
	count(&l->writes, 1);
	count(&l->entries, w->count);
}

/* The writes join `held` and, unless the disk has failed, the batch. */
static void batch_join(struct log *l, struct message_list *writes)
{
	for (struct message *m; (m = message_list_take(writes)) != NULL;) {
		message_list_put(&l->held, m);
		if (atomic_load(&l->error) == OK)
			batch_add(l, write_of(m));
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
		histogram_record_ns(l->fsync, clock_boot_ns() - began);
		count(&l->batches, 1);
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
		count(&l->full_retries, 1); /* the same bytes again, later */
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
	if (log_budget_review(l, log_budget_bounds(l)))
		log_warn("retained-log is exceeded; no restore can reach a moment between the last "
			 "backup and the next",
			 LOG_STR("hint", "back up more often, or raise retained-log"));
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

/* ---- the doors ---- */

int log_open(struct kv *kv, struct marks *marks, struct bulk *b, unsigned partitions,
	     struct log **ret)
{
	struct log *l = mem_aligned(_Alignof(struct log), sizeof(*l));

	assert(partitions > 0 && partitions < UINT16_MAX);
	l->kv = kv;
	l->marks = marks;
	l->bulk = b;
	l->partitions = partitions;
	l->hold = log_hold_new(partitions);
	l->tracks = mem_zalloc(partitions, sizeof(l->tracks[0]));
	l->touched = mem_zalloc(partitions, sizeof(l->touched[0]));
	l->pins = mem_zalloc(partitions, sizeof(l->pins[0]));
	l->sizes = mem_zalloc(partitions, sizeof(l->sizes[0]));
	l->excess = mem_zalloc(partitions, sizeof(l->excess[0]));
	atomic_init(&l->budget_percent, 100);
	for (unsigned i = 0; i < partitions; i++)
		atomic_init(&l->pins[i], UINT64_MAX);
	inbox_init(&l->inbox, INBOX_MAX_MESSAGES, l, NULL, NULL);
	l->batch = kv_batch_new(kv);
	l->chunks = log_bulk_new(b, partitions);
	l->bodies = log_bodies_new(l->chunks, partitions);
	int rc = b == NULL ? OK : note_stored_rows(l);

	if (rc == OK)
		rc = bounds_read_all(l);
	if (rc == OK)
		*ret = l;
	else
		log_close(&l);
	return rc;
}

void log_close(struct log **ret)
{
	struct log *l = *ret;

	if (l == NULL)
		return;
	atomic_store(&l->stopping, true);
	if (l->started) {
		inbox_force_one(&l->inbox, &l->stop);
		pthread_join(l->thread, NULL);
	}
	log_bodies_stop(l->bodies, &l->held);
	take_inbox(l, false, &l->held);
	batch_done(l, ERR_CLOSED); /* only after a full disk, or without the thread */
	kv_batch_free(&l->batch);
	log_bodies_free(&l->bodies);
	log_bulk_close(&l->chunks);
	log_hold_free(&l->hold);
	for (unsigned i = 0; i < l->partitions; i++)
		log_sizes_clear(&l->sizes[i]);
	free(l->sizes);
	free((void *)(uintptr_t)l->excess);
	free(l->tracks);
	free(l->touched);
	free((void *)(uintptr_t)l->pins);
	free(l);
	*ret = NULL;
}

void log_write_prepare(struct log *l, struct log_write *w)
{
	(void)l;
	assert(w->done != NULL && w->partition.v < l->partitions);
	w->message = (struct message){ 0 };
	w->result = ERR_CLOSED;
}

struct inbox *log_inbox(struct log *l)
{
	return &l->inbox;
}

/* A chunk that no client awaits need not wake the writer if that is gathering a run already. */
void log_send(struct log *l, struct loop *from, struct log_write *w)
{
	if (w->count != 1 || !w->entries[0]->may_wait) {
		loop_send_forced(from, &l->inbox, &w->message);
		return;
	}
	loop_send_now(from, &l->inbox); /* LO3 */
	inbox_force_lazily(&l->inbox, &w->message, &l->has_parked);
}

void log_submit(struct log *l, struct log_write *w)
{
	log_write_prepare(l, w);
	inbox_force_one(&l->inbox, &w->message);
}

static void free_write(struct log_write *w, void *receiver)
{
	(void)receiver;
	free(w);
}

void log_resume_truncations(struct log *l)
{
	struct log_write *w = mem_alloc(sizeof(*w));

	*w = (struct log_write){ .done = free_write, .resume_truncations = true };
	log_submit(l, w);
}

bool log_is_full(const struct log *l)
{
	return atomic_load_explicit(&l->full, memory_order_relaxed) ||
	       log_bodies_is_full(l->bodies);
}

int log_failed(const struct log *l)
{
	return atomic_load_explicit(&l->error, memory_order_relaxed);
}

void log_figures(const struct log *l, struct log_figures *ret)
{
	*ret = (struct log_figures){
		.batches = counted(&l->batches),
		.body_runs = log_bodies_runs(l->bodies),
		.writes = counted(&l->writes),
		.entries = counted(&l->entries),
		.bytes = counted(&l->bytes),
		.full_retries = counted(&l->full_retries),
		.disk_bytes = counted(&l->disk_bytes),
	};
}

uint64_t log_busy_since_ms(const struct log *l)
{
	uint64_t own = atomic_load_explicit(&l->busy_since_ms, memory_order_relaxed);
	uint64_t bodies = log_bodies_busy_since_ms(l->bodies);

	return own == 0 || (bodies != 0 && bodies < own) ? bodies : own;
}

void log_use_room(struct log *l, struct room *r)
{
	l->room = r;
}

void log_expect_loops(struct log *l, unsigned loops)
{
	assert(!l->started);
	l->pace.loops = loops;
}

void log_measure(struct log *l, struct histogram *fsync)
{
	l->fsync = fsync;
}
