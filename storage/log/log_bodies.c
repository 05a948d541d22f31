#include "storage/log/log_bodies.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/mistakes.h"
#include "storage/base/thread.h"
#include "storage/kv/room.h"

#include <assert.h>
#include <stdlib.h>

/* The log writer makes the first and the last move, and the body writer the one between them. */
enum run_state { RUN_NONE, RUN_WRITING, RUN_WRITTEN, RUN_FAILED };

struct log_bodies {
	/* Shared. */
	struct inbox inbox; /* it only wakes the body writer */
	struct message begin, stop;
	_Atomic enum run_state state;

	/* Fixed when the body writer starts. */
	bool is_started;
	struct log_bulk *chunks;
	struct room *room;
	struct inbox *log_inbox;
	struct message *log_wake;
	pthread_t thread;

	/* The log writer's only. */
	struct message_list running; /* the writes of the run */
	struct message_list parked;  /* those after it */
	uint32_t *counts;            /* of both, by partition */
	size_t parked_bytes;
	uint64_t parked_since_ms;
	bool is_awaited; /* a client waits for one of the parked writes */

	/* The body writer writes, anyone reads. */
	_Atomic bool is_full;
	_Atomic uint64_t busy_since_ms, runs;
};

static struct log_write *write_in(struct message *m)
{
	return (struct log_write *)((char *)m - offsetof(struct log_write, message));
}

/* ---- the log writer's side ---- */

bool log_bodies_park(struct log_bodies *b, struct log_write *w, uint64_t now_ms)
{
	size_t bytes = 0;

	for (size_t i = 0; i < w->count; i++)
		bytes += log_bulk_takes(b->chunks, w->entries[i]) ? w->entries[i]->bytes : 0;
	if (bytes == 0 && (b->counts[w->partition.v] == 0 || mistake_active("chunk-overtaken")))
		return false; /* LB2 */
	if (b->parked.count == 0)
		b->parked_since_ms = now_ms;
	b->is_awaited = b->is_awaited || w->count != 1 || !w->entries[0]->may_wait;
	b->parked_bytes += bytes;
	b->counts[w->partition.v]++;
	message_list_put(&b->parked, &w->message);
	return true;
}

int64_t log_bodies_due_in_ms(const struct log_bodies *b, uint64_t now_ms)
{
	uint64_t due_ms = b->parked_since_ms + BODY_RUN_MILLISECONDS;

	if (b->parked.count == 0 || b->running.count > 0)
		return -1;
	if (b->is_awaited || b->parked_bytes >= BODY_RUN_BYTES || now_ms >= due_ms)
		return 0;
	return (int64_t)(due_ms - now_ms);
}

static struct message_list take_parked(struct log_bodies *b)
{
	struct message_list all = b->parked;

	b->parked = (struct message_list){ 0 };
	b->parked_bytes = 0;
	b->is_awaited = false;
	return all;
}

void log_bodies_begin_run(struct log_bodies *b)
{
	if (b->parked.count == 0 || b->running.count > 0) /* LB3 */
		return;
	assert(atomic_load(&b->state) == RUN_NONE);
	b->running = take_parked(b);
	for (struct message *m = b->running.first; m != NULL; m = m->next) {
		const struct log_write *w = write_in(m);

		for (size_t i = 0; i < w->count; i++)
			log_bulk_place(b->chunks, w->entries[i]);
	}
	atomic_store(&b->state, RUN_WRITING);
	if (b->is_started)
		inbox_force_one(&b->inbox, &b->begin);
}

static void unpark(struct log_bodies *b, struct message_list *from, struct message_list *to)
{
	for (struct message *m; (m = message_list_take(from)) != NULL;) {
		assert(b->counts[write_in(m)->partition.v] > 0);
		b->counts[write_in(m)->partition.v]--;
		message_list_put(to, m);
	}
}

int log_bodies_release(struct log_bodies *b, struct message_list *ret)
{
	enum run_state state = atomic_load(&b->state);
	struct message_list later = { 0 };
	uint64_t since_ms = b->parked_since_ms;

	if (state == RUN_NONE || (state == RUN_WRITING && !mistake_active("chunk-not-synced")))
		return OK; /* LB1 */
	atomic_store(&b->state, RUN_NONE);
	unpark(b, &b->running, ret);
	struct message_list parked = take_parked(b);

	unpark(b, &parked, state == RUN_FAILED ? ret : &later);
	for (struct message *m; (m = message_list_take(&later)) != NULL;)
		if (!log_bodies_park(b, write_in(m), since_ms))
			message_list_put(ret, m);
	return state == RUN_FAILED ? ERR_IO : OK;
}

bool log_bodies_is_empty(const struct log_bodies *b)
{
	return b->parked.count == 0 && b->running.count == 0;
}

/* ---- the body writer's side ---- */

int log_bodies_write(struct log_bodies *b, struct room *r)
{
	if (atomic_load(&b->state) != RUN_WRITING)
		return OK;
	atomic_store(&b->busy_since_ms, clock_boot_ms());
	int rc = log_bulk_write(b->chunks);

	if (rc == ERR_NO_SPACE && room_refused(r))
		rc = log_bulk_write(b->chunks);
	atomic_store(&b->busy_since_ms, 0);
	atomic_store(&b->is_full, rc == ERR_NO_SPACE);
	if (rc == OK)
		atomic_fetch_add(&b->runs, 1);
	if (rc != ERR_NO_SPACE)
		atomic_store(&b->state, rc == OK ? RUN_WRITTEN : RUN_FAILED);
	return rc;
}

/* Returns false if the body writer must end. */
static bool await_run(struct log_bodies *b, int64_t timeout_ms)
{
	(void)inbox_wait(&b->inbox, timeout_ms);
	struct message_list all = inbox_take(&b->inbox);

	return all.last != &b->stop;
}

static void *body_writer_main(void *data)
{
	struct log_bodies *b = data;
	int rc = OK;

	(void)pthread_setname_np(pthread_self(), "body-writer");
	thread_be_prompt();
	while (await_run(b, rc == ERR_NO_SPACE ? LOG_RETRY_MILLISECONDS : -1)) {
		assert(atomic_load(&b->state) == RUN_WRITING);
		rc = log_bodies_write(b, b->room);
		if (rc != ERR_NO_SPACE)
			inbox_force_one(b->log_inbox, b->log_wake);
	}
	return NULL;
}

bool log_bodies_is_full(const struct log_bodies *b)
{
	return atomic_load_explicit(&b->is_full, memory_order_relaxed);
}

uint64_t log_bodies_busy_since_ms(const struct log_bodies *b)
{
	return atomic_load_explicit(&b->busy_since_ms, memory_order_relaxed);
}

uint64_t log_bodies_runs(const struct log_bodies *b)
{
	return atomic_load_explicit(&b->runs, memory_order_relaxed);
}

/* ---- life ---- */

struct log_bodies *log_bodies_new(struct log_bulk *chunks, unsigned partitions)
{
	struct log_bodies *b = mem_aligned(_Alignof(struct log_bodies), sizeof(*b));

	b->chunks = chunks;
	b->counts = mem_zalloc(partitions, sizeof(b->counts[0]));
	inbox_init(&b->inbox, 2, b, NULL, NULL);
	return b;
}

int log_bodies_start(struct log_bodies *b, struct room *r, struct inbox *to, struct message *wake)
{
	assert(!b->is_started && log_bodies_is_empty(b));
	b->room = r;
	b->log_inbox = to;
	b->log_wake = wake;
	int rc = thread_start(&b->thread, body_writer_main, b);

	b->is_started = rc == OK;
	return rc;
}

void log_bodies_stop(struct log_bodies *b, struct message_list *ret)
{
	if (b->is_started) {
		inbox_force_one(&b->inbox, &b->stop);
		(void)pthread_join(b->thread, NULL);
		b->is_started = false;
	}
	struct message_list parked = take_parked(b);

	unpark(b, &b->running, ret);
	unpark(b, &parked, ret);
	atomic_store(&b->state, RUN_NONE);
}

void log_bodies_free(struct log_bodies **b)
{
	if (*b == NULL)
		return;
	assert(!(*b)->is_started && log_bodies_is_empty(*b));
	free((*b)->counts);
	free(*b);
	*b = NULL;
}
