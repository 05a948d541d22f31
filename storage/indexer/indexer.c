/* indexer.c: a thread's turn is one mailbox, one partition that is looked through, or a nap. */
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

/* What the flusher says of a mailbox. */
struct note {
	struct note *next;
	struct waiting news;
};

/* ---- what waits ---- */

void indexer_note(void *indexer, partition_id p, const struct cut_news *news, size_t count)
{
	const struct indexer_group *g = ((struct indexer *)indexer)->group;
	struct indexer *x = g->at[p.v % g->count];
	uint64_t now = clock_boot_ms();

	if (atomic_load(&x->note_count) + count > INDEX_WAITING_MAX) {
		atomic_store(&x->looked_at[p.v], 0);
		return;
	}
	atomic_fetch_add(&x->note_count, (unsigned)count);
	for (size_t i = 0; i < count; i++) {
		struct note *n = mem_alloc(sizeof(*n));

		atomic_fetch_add(&x->messages, news[i].messages);
		n->news = (struct waiting){
			{ p, news[i].mailbox }, news[i].account, news[i].messages, now, now, false
		};
		n->next = atomic_load(&x->notes);
		while (!atomic_compare_exchange_weak(&x->notes, &n->next, n))
			continue;
	}
	pthread_cond_signal(&x->changed); /* without the lock: if it is missed, the nap ends soon */
}

void indexer_wait(struct indexer *x, const struct waiting *news)
{
	struct waiting *w = g_hash_table_lookup(x->waiting, news);

	if (w == NULL && g_hash_table_size(x->waiting) >= INDEX_WAITING_MAX) {
		atomic_store(&x->looked_at[news->key.partition.v], 0);
		return;
	}
	if (w == NULL) {
		w = g_new(struct waiting, 1);
		*w = *news;
		if (w->first_ms == 0)
			w->first_ms = clock_boot_ms();
		g_hash_table_add(x->waiting, w);
	} else {
		w->messages += news->messages;
		w->last_ms = news->last_ms;
	}
	atomic_fetch_add(&x->messages, news->messages);
}

static void take_notes(struct indexer *x)
{
	struct note *n = atomic_exchange(&x->notes, NULL);

	while (n != NULL) {
		struct note *next = n->next;

		atomic_fetch_sub(&x->messages, n->news.messages); /* counted again with the rest */
		indexer_wait(x, &n->news);
		atomic_fetch_sub(&x->note_count, 1);
		free(n);
		n = next;
	}
}

/* Once a second. What is in work still counts: it was there when this began. */
static void find_oldest(struct indexer *x)
{
	uint64_t now = clock_boot_ms(), oldest = 0;
	GHashTableIter i;
	gpointer at;

	if (now < x->next_age_ms)
		return;
	x->next_age_ms = now + NAP_MILLISECONDS;
	g_hash_table_iter_init(&i, x->waiting);
	while (g_hash_table_iter_next(&i, &at, NULL)) {
		const struct waiting *w = at;

		if (oldest == 0 || w->first_ms < oldest)
			oldest = w->first_ms;
	}
	atomic_store(&x->oldest_ms, oldest);
}

/* A client has just waited for what the index lacks: that comes first, and at full speed. */
static bool take_wanted(struct indexer *x, struct waiting *ret)
{
	struct indexed_mailbox m;
	struct waiting *w;

	x->hurries = text_index_take_wanted(x->o.index, x->shard, &m);
	if (!x->hurries)
		return false;
	*ret = (struct waiting){ .key = { m.partition, m.mailbox }, .account = m.account };
	w = g_hash_table_lookup(x->waiting, ret);
	if (w != NULL) {
		*ret = *w;
		g_hash_table_remove(x->waiting, ret);
	}
	return true;
}

/* False: none has its turn. */
static bool take_next(struct indexer *x, struct waiting *ret)
{
	uint64_t now = clock_boot_ms();
	GHashTableIter i;
	gpointer at;

	take_notes(x);
	find_oldest(x);
	if (take_wanted(x, ret))
		return true;
	g_hash_table_iter_init(&i, x->waiting);
	while (g_hash_table_iter_next(&i, &at, NULL)) {
		const struct waiting *w = at;

		bool enough = w->messages >= INDEX_TURN_MESSAGES && w->last_ms <= now;

		if (!enough && w->last_ms != 0 && w->last_ms + x->quiet_ms > now)
			continue;
		if (w->needs_store && indexer_cold_is_paused(x, now))
			continue;
		*ret = *w;
		g_hash_table_iter_remove(&i);
		return true;
	}
	return false;
}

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
	int rc = OK;

	if (indexer_claim(x, w->key.partition)) {
		rc = indexer_mailbox(x, w);
		text_index_release(x->o.index, w->key.partition);
	} else {
		atomic_store(&x->looked_at[w->key.partition.v], 0);
	}
	atomic_fetch_sub(&x->messages, w->messages);
	if (rc == OK)
		return true;
	if (rc == ERR_WOULD_WAIT || rc == ERR_UNAVAILABLE) {
		indexer_cold_defer(x, w, rc == ERR_UNAVAILABLE); /* IX6 */
		return true;
	}
	if (rc == ERR_BUSY) {
		w->last_ms = 0;
		indexer_wait(x, w);
		return true;
	}
	/* A full or failing disk, a damaged row: later, so that others have their turn. */
	w->last_ms = clock_boot_ms() + x->quiet_ms;
	indexer_wait(x, w);
	return false;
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

	if (take_next(x, &w))
		return take_turn(x, &w);
	return indexer_merge_next(x) || indexer_look(x) || indexer_forget(x);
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
	if (x->group->count > 1 && text_index_is_broken(x->o.index)) {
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
	x->waiting = g_hash_table_new_full(mailbox_key_hash, mailbox_key_equal, g_free, NULL);
	x->unmerged = g_hash_table_new_full(mailbox_key_hash, mailbox_key_equal, g_free, NULL);
	x->looked_at = mem_zalloc(partitions, sizeof(*x->looked_at));
	x->aligned = mem_zalloc(partitions, sizeof(*x->aligned));
	arena_init(&x->arena);
	*ret = x;
	return OK;
}

void indexer_shard_free(struct indexer *x)
{
	take_notes(x);
	g_hash_table_destroy(x->waiting);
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
