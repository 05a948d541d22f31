/* indexer.c: the loop of one thread, which alternates between the turns of mailboxes and its other
 * work, and naps when there is none. */
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"
#include "storage/indexer/indexer_private.h"
#include "storage/state/store_body.h"

#include <glib.h>
#include <sched.h>
#include <stdio.h>
#include <time.h>

enum { NAP_MILLISECONDS = 1000 };

/* A second, or until the end. */
static void nap(struct indexer *x)
{
	struct timespec at = thread_deadline_ms(NAP_MILLISECONDS);

	pthread_mutex_lock(&x->lock);
	if (!atomic_load(&x->stopping))
		pthread_cond_timedwait(&x->changed, &x->lock, &at);
	pthread_mutex_unlock(&x->lock);
	thread_pace_begin(&x->pace);
}

bool indexer_claim(struct indexer *x, partition_id p)
{
	if (!text_index_claim(x->o.index, store_pgen(x->o.store, p)))
		return false;
	x->partition = p;
	/* A snapshot may have been installed just before the claim. */
	store_set_pgen(x->store, store_pgen(x->o.store, p));
	if (indexer_align(x) == OK)
		return true;
	text_index_release(x->o.index, p);
	return false;
}

/* Returns false after an error. */
static bool take_turn(struct indexer *x, struct waiting *w)
{
	const uint64_t messages = w->messages;
	int rc = OK;

	if (indexer_claim(x, w->key.partition)) {
		rc = indexer_mailbox(x, w);
		text_index_release(x->o.index, w->key.partition);
	} else {
		atomic_store(&x->looked_at[w->key.partition.v], 0);
	}
	bool is_cold = rc == ERR_WOULD_WAIT || rc == ERR_UNAVAILABLE;
	bool has_failed = rc != OK && rc != ERR_BUSY && !is_cold;

	if (is_cold) {
		indexer_cold_defer(x, w, rc == ERR_UNAVAILABLE); /* IX6 */
	} else if (rc != OK) {
		/* A full or failing disk, a damaged row: later, so that others have their turn. */
		w->due_ms = has_failed ? clock_boot_ms() + 2 * x->quiet_ms : 0;
		indexer_wait(x, w);
	}
	atomic_fetch_sub(&x->messages, messages); /* last, so that no reader sees too few */
	return !has_failed;
}

bool indexer_has_room(const struct indexer *x)
{
	return !room_is_short(x->o.room) && room_has(x->o.room, INDEX_MERGE_BYTES);
}

/* ---- life ---- */

/* Else a test waits for it. */
static bool is_last(const struct indexer *x)
{
	return x->quiet_ms == INDEX_QUIET_MILLISECONDS;
}

/* The index calls indexer_give_way() with the same argument on all threads. */
static _Thread_local struct indexer *own_shard;

void indexer_give_way(void *indexer)
{
	struct indexer *x = own_shard != NULL ? own_shard : indexer;

	if (!is_last(x))
		return;
	if (x->hurries || text_index_is_wanted(x->o.index, x->shard))
		(void)sched_yield();
	else
		thread_give_way(&x->pace);
}

static void start_index_over(struct indexer *x)
{
	indexer_pause_others(x);
	text_index_clear(x->o.index);
	indexer_look_again(x);
	indexer_resume_others(x);
}

void indexer_rebuild(struct indexer *x)
{
	atomic_store(&x->must_rebuild, true);
	pthread_cond_signal(&x->changed);
}

bool indexer_rebuild_is_pending(const struct indexer *x)
{
	return atomic_load(&x->must_rebuild);
}

/* The disk is full, the reserve too, and so it stays: state/ can't even write what was deleted. No
 * answer depends on the index, so its room is the last reserve. It is built again later. */
static void give_up_if_needed(struct indexer *x)
{
	struct text_index_figures index;
	struct room_figures room;

	room_figures(x->o.room, &room);
	if (!room_is_short(x->o.room) || room.reserve_bytes > 0 ||
	    room.free_bytes >= INDEX_SPARED_BYTES) {
		x->naps_in_need = 0;
		return;
	}
	text_index_figures(x->o.index, &index);
	if (++x->naps_in_need < INDEX_SPARED_SECONDS || index.disk_bytes < INDEX_SPARED_BYTES / 8)
		return;
	start_index_over(x);
	atomic_fetch_add(&x->given_up, 1);
	x->naps_in_need = 0;
}

/* Returns false if there was nothing to do, or if the thread should wait after an error. */
static bool work(struct indexer *x)
{
	struct waiting w;

	if (!indexer_take_next(x, &w))
		return indexer_merge_next(x) || indexer_look(x) || indexer_sweep_step(x);
	if (!take_turn(x, &w))
		return false;
	if (x->hurries || text_index_is_wanted(x->o.index, x->shard))
		return true;
	/* IX8: the turns may never end. */
	if (clock_boot_ms() >= x->next_look_ms) {
		(void)indexer_look(x);
		x->next_look_ms = clock_boot_ms() + NAP_MILLISECONDS;
	}
	(void)indexer_sweep_step(x);
	return true;
}

static bool work_as_first(struct indexer *x)
{
	bool rests = !indexer_has_room(x);

	if (atomic_load(&x->must_rebuild)) {
		start_index_over(x);
		atomic_store(&x->must_rebuild, false);
	}
	text_index_rest(x->o.index, rests);
	if (indexer_serve_erasure(x))
		return true;
	if (rests) {
		give_up_if_needed(x);
		return false;
	}
	if (text_index_is_broken(x->o.index)) {
		indexer_pause_others(x);
		text_index_repair(x->o.index);
		indexer_resume_others(x);
	}
	return work(x);
}

static bool work_as_other(struct indexer *x)
{
	indexer_enter(x);
	bool has_worked = indexer_has_room(x) && work(x);

	indexer_leave(x);
	return has_worked;
}

void *indexer_run(void *data)
{
	struct indexer *x = data;
	char name[16] = "indexer";

	if (x->shard > 0)
		(void)snprintf(name, sizeof(name), "indexer-%u", x->shard % 100);
	pthread_setname_np(pthread_self(), name);
	own_shard = x;
	if (is_last(x))
		thread_be_last();
	while (!atomic_load(&x->stopping))
		if (!(x->shard == 0 ? work_as_first(x) : work_as_other(x)))
			nap(x);
	return NULL;
}

int indexer_shard_new(const struct indexer_options *o, struct indexer_group *g,
		      struct indexer **ret)
{
	struct indexer *x = mem_zalloc(1, sizeof(*x));
	pthread_condattr_t attr;
	unsigned partitions = store_partitions(o->store);
	int rc = store_open(o->state, NULL, partitions, &x->store);

	if (rc != OK) {
		free(x);
		return rc;
	}
	store_share_cold_cache(x->store, o->store);
	x->o = *o;
	x->group = g;
	x->shard = g->count;
	x->quiet_ms = TEST_BOUND("TIDEMARK_INDEX_QUIET_MILLISECONDS", INDEX_QUIET_MILLISECONDS);
	pthread_mutex_init(&x->lock, NULL);
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&x->changed, &attr);
	pthread_condattr_destroy(&attr);
	indexer_queue_init(x);
	indexer_sweep_init(x);
	x->unmerged = g_hash_table_new_full(mailbox_key_hash, mailbox_key_equal, g_free, NULL);
	x->looked_at = mem_zalloc(partitions, sizeof(*x->looked_at));
	x->aligned = mem_zalloc(partitions, sizeof(*x->aligned));
	arena_init(&x->arena);
	*ret = x;
	return OK;
}

void indexer_shard_free(struct indexer *x)
{
	indexer_queue_free(x);
	indexer_sweep_free(x);
	g_hash_table_destroy(x->unmerged);
	store_close(&x->store);
	arena_free(&x->arena);
	buf_free(&x->shape);
	pthread_cond_destroy(&x->changed);
	pthread_mutex_destroy(&x->lock);
	free(x->aligned);
	free(x->looked_at);
	free(x);
}

uint64_t indexer_given_up(const struct indexer *x)
{
	return atomic_load(&x->given_up);
}
