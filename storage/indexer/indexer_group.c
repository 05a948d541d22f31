/* indexer_group.c: the indexer's threads. Each has its own partitions, whose rows in the index no
 * other thread writes. The first thread also maintains the index as a whole, and pauses the others
 * meanwhile (IX4). */
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/indexer/indexer_private.h"

#include <assert.h>

/* ---- pausing ---- */

void indexer_enter(struct indexer *x)
{
	struct indexer_group *g = x->group;

	assert(x->shard > 0);
	pthread_mutex_lock(&g->lock);
	while (atomic_load(&g->is_pausing))
		pthread_cond_wait(&g->changed, &g->lock);
	g->working++;
	pthread_mutex_unlock(&g->lock);
}

void indexer_leave(struct indexer *x)
{
	struct indexer_group *g = x->group;

	pthread_mutex_lock(&g->lock);
	if (--g->working == 0)
		pthread_cond_broadcast(&g->changed);
	pthread_mutex_unlock(&g->lock);
}

void indexer_pause_others(struct indexer *x)
{
	struct indexer_group *g = x->group;

	assert(x->shard == 0 && !atomic_load(&g->is_pausing));
	pthread_mutex_lock(&g->lock);
	atomic_store(&g->is_pausing, true);
	while (g->working > 0)
		pthread_cond_wait(&g->changed, &g->lock);
	text_index_set_shared(x->o.index, false);
	pthread_mutex_unlock(&g->lock);
}

void indexer_resume_others(struct indexer *x)
{
	struct indexer_group *g = x->group;

	pthread_mutex_lock(&g->lock);
	text_index_set_shared(x->o.index, g->count > 1);
	atomic_store(&g->is_pausing, false);
	pthread_cond_broadcast(&g->changed);
	pthread_mutex_unlock(&g->lock);
}

/* ---- life ---- */

static void group_free(struct indexer_group *g)
{
	for (unsigned i = 0; i < g->count; i++)
		indexer_shard_free(g->at[i]);
	pthread_cond_destroy(&g->changed);
	pthread_mutex_destroy(&g->lock);
	free(g);
}

int indexer_open(const struct indexer_options *o, struct indexer **ret)
{
	struct indexer_group *g = mem_zalloc(1, sizeof(*g));
	unsigned count = CLAMP(o->threads, 1, INDEX_SHARDS_MAX);

	pthread_mutex_init(&g->lock, NULL);
	pthread_cond_init(&g->changed, NULL);
	for (; g->count < count; g->count++) {
		int rc = indexer_shard_new(o, g, &g->at[g->count]);

		if (rc != OK) {
			group_free(g);
			return rc;
		}
	}
	text_index_set_shards(o->index, count);
	text_index_set_shared(o->index, count > 1);
	text_index_pause_by(o->index, indexer_give_way, g->at[0]);
	*ret = g->at[0];
	return OK;
}

int indexer_start(struct indexer *x)
{
	int rc = OK;

	for (unsigned i = 0; rc == OK && i < x->group->count; i++) {
		struct indexer *shard = x->group->at[i];

		rc = thread_start(&shard->thread, indexer_run, shard);
		shard->started = rc == OK;
	}
	return rc;
}

void indexer_stop(struct indexer *x)
{
	for (unsigned i = 0; x != NULL && i < x->group->count; i++) {
		struct indexer *shard = x->group->at[i];

		pthread_mutex_lock(&shard->lock);
		atomic_store(&shard->stopping, true);
		pthread_cond_broadcast(&shard->changed);
		pthread_mutex_unlock(&shard->lock);
	}
	for (unsigned i = 0; x != NULL && i < x->group->count; i++) {
		struct indexer *shard = x->group->at[i];

		if (shard->started)
			pthread_join(shard->thread, NULL);
		shard->started = false;
	}
}

void indexer_close(struct indexer **x)
{
	if (*x == NULL)
		return;
	indexer_stop(*x);
	group_free((*x)->group);
	*x = NULL;
}

void indexer_figures(struct indexer *x, struct indexer_figures *ret)
{
	*ret = (struct indexer_figures){ .waiting = 0 };
	text_index_figures(x->o.index, &ret->index);
	for (unsigned i = 0; i < x->group->count; i++) {
		uint64_t waiting = atomic_load(&x->group->at[i]->messages);
		uint64_t oldest = atomic_load(&x->group->at[i]->oldest_ms);

		ret->waiting += waiting;
		if (oldest != 0 && waiting != 0)
			ret->behind_ms = MAX(ret->behind_ms, clock_boot_ms() - oldest);
	}
}
