/* workpool.c: a mutex and a condition variable are enough here: jobs are long. (Loops, which are
 * not, meet through inboxes.) */
#include "storage/base/workpool.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"

#include <assert.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

struct worker {
	struct workpool *pool;
	unsigned index;
	pthread_t thread;
	struct fair_share *job_claim, *thread_claim; /* of the job that it runs */

	/* Substitute number n takes jobs only while at least n threads wait. */
	unsigned substitute; /* from 1; 0: a regular thread */
	pthread_cond_t needed;
};

static _Thread_local struct worker *this_worker;

struct workpool {
	/* Fixed at open. */
	size_t capacity;
	unsigned threads;
	char name[16];
	struct worker *workers;

	/* Under the lock, which is never held while a job runs. */
	pthread_mutex_t lock;
	pthread_cond_t some;
	struct fair_pool *jobs;
	struct fair_pool *busy_threads; /* NULL: a client may use all threads */
	size_t count, own_count;        /* of all waiting jobs, and of the server's own */
	size_t idle;                    /* workers that wait: no wake-up if there is none */
	bool closing;
	unsigned waiting; /* threads between workpool_wait_begin() and workpool_wait_end() */
	unsigned substitute_count, substitutes_max;
	struct worker *substitutes[WORKPOOL_SUBSTITUTES_MAX];
};

/* Returns the next job that this thread may take, or NULL when the pool is closing. */
static struct job *await_turn(struct workpool *p, struct worker *w)
{
	while (!p->closing) {
		if (w->substitute <= p->waiting) {
			struct job *j = fair_next(p->jobs, fair_least_busy, p->busy_threads);

			if (j != NULL)
				return j;
			p->idle++;
			pthread_cond_wait(&p->some, &p->lock);
			p->idle--;
			continue;
		}
		if (p->count > 0) /* this thread may have consumed the job's wake-up */
			pthread_cond_signal(&p->some);
		pthread_cond_wait(&w->needed, &p->lock);
	}
	return NULL;
}

static void assign_job(struct workpool *p, struct worker *w, struct job *j)
{
	const struct fair_key key = fair_item_key(&j->item);

	fair_dequeue(&j->item);
	w->job_claim = j->item.share;
	p->count--;
	p->own_count -= key.lane == FAIR_SERVER;
	if (p->busy_threads == NULL)
		return;
	w->thread_claim = fair_force(p->busy_threads, key, 1);
	if (p->count > 0) /* the end of one job may have made room for several */
		pthread_cond_signal(&p->some);
}

/* NULL: the pool is closing. */
static struct job *workpool_take(struct workpool *p, struct worker *w)
{
	pthread_mutex_lock(&p->lock);
	fair_release(p->jobs, &w->job_claim, 1);
	fair_release(p->busy_threads, &w->thread_claim, 1);
	struct job *j = await_turn(p, w);

	if (j != NULL)
		assign_job(p, w, j);
	pthread_mutex_unlock(&p->lock);
	return j;
}

static void *worker_main(void *data)
{
	struct worker *w = data;
	char name[16];
	struct job *j;

	(void)snprintf(name, sizeof(name), "%.12s-%u", w->pool->name, w->index % 100);
	if (w->substitute > 0)
		(void)snprintf(name, sizeof(name), "%.12s-s", w->pool->name);
	pthread_setname_np(pthread_self(), name);
	this_worker = w;
	while ((j = workpool_take(w->pool, w)) != NULL)
		j->run(j, w->index);
	return NULL;
}

/* If the system has no more threads, the pool continues with those that it has. */
static void start_substitute(struct workpool *p)
{
	struct worker *w = mem_zalloc(1, sizeof(*w));

	*w = (struct worker){ .pool = p, .substitute = p->substitute_count + 1 };
	pthread_cond_init(&w->needed, NULL);
	if (thread_start(&w->thread, worker_main, w) == OK) {
		p->substitutes[p->substitute_count++] = w;
		return;
	}
	pthread_cond_destroy(&w->needed);
	free(w);
}

void workpool_wait_begin(void)
{
	if (this_worker == NULL)
		return;
	struct workpool *p = this_worker->pool;

	pthread_mutex_lock(&p->lock);
	if (++p->waiting <= p->substitute_count)
		pthread_cond_signal(&p->substitutes[p->waiting - 1]->needed);
	else if (p->substitute_count < p->substitutes_max && !p->closing)
		start_substitute(p);
	pthread_mutex_unlock(&p->lock);
}

void workpool_wait_end(void)
{
	if (this_worker == NULL)
		return;
	struct workpool *p = this_worker->pool;

	pthread_mutex_lock(&p->lock);
	assert(p->waiting > 0);
	p->waiting--;
	pthread_mutex_unlock(&p->lock);
}

void workpool_limit_substitutes(struct workpool *p, unsigned count)
{
	assert(count <= WORKPOOL_SUBSTITUTES_MAX);
	pthread_mutex_lock(&p->lock);
	p->substitutes_max = count;
	pthread_mutex_unlock(&p->lock);
}

void workpool_share_threads(struct workpool *p, const struct fair_limits *threads)
{
	pthread_mutex_lock(&p->lock);
	assert(p->busy_threads == NULL);
	p->busy_threads = fair_new(threads);
	pthread_mutex_unlock(&p->lock);
}

/* This must not hold the pool's lock: gauges take it under the lock of the metrics. */
void workpool_measure(struct workpool *p, struct metrics *m)
{
	fair_measure(p->jobs, m, p->name);
}

static void workpool_end(struct workpool *p)
{
	pthread_mutex_lock(&p->lock);
	p->closing = true;
	pthread_cond_broadcast(&p->some);
	for (unsigned i = 0; i < p->substitute_count; i++)
		pthread_cond_signal(&p->substitutes[i]->needed);
	pthread_mutex_unlock(&p->lock);
	for (unsigned i = 0; i < p->threads; i++)
		pthread_join(p->workers[i].thread, NULL);
	for (unsigned i = 0; i < p->substitute_count; i++) {
		pthread_join(p->substitutes[i]->thread, NULL);
		pthread_cond_destroy(&p->substitutes[i]->needed);
		free(p->substitutes[i]);
	}
}

static void workpool_free(struct workpool *p)
{
	pthread_cond_destroy(&p->some);
	pthread_mutex_destroy(&p->lock);
	fair_free(&p->jobs);
	fair_free(&p->busy_threads);
	free(p->workers);
	free(p);
}

int workpool_open(const char *name, unsigned threads, size_t capacity, struct workpool **ret)
{
	struct workpool *p = mem_zalloc(1, sizeof(*p));
	struct worker *workers = mem_zalloc(threads, sizeof(*workers));
	struct fair_limits limits = { 0 };

	assert(threads > 0 && capacity > 0);
	for (unsigned i = 0; i < FAIR_LANES; i++)
		limits.lanes[i].capacity = capacity;
	p->jobs = fair_new(&limits);
	p->capacity = capacity;
	p->workers = workers;
	p->substitutes_max = WORKPOOL_SUBSTITUTES_MAX;
	(void)snprintf(p->name, sizeof(p->name), "%.12s", name);
	pthread_mutex_init(&p->lock, NULL);
	pthread_cond_init(&p->some, NULL);

	for (; p->threads < threads; p->threads++) {
		struct worker *w = &workers[p->threads];

		*w = (struct worker){ .pool = p, .index = p->threads };
		if (thread_start(&w->thread, worker_main, w) < 0)
			break;
	}
	if (p->threads < threads) {
		workpool_end(p);
		workpool_free(p);
		return ERR_IO;
	}
	*ret = p;
	return OK;
}

static struct fair_share *claim_room(struct workpool *p, struct fair_key client)
{
	if (client.lane != FAIR_SERVER)
		return fair_claim(p->jobs, client, 1);
	return p->own_count < p->capacity ? fair_force(p->jobs, client, 1) : NULL;
}

int workpool_offer_for(struct workpool *p, struct job *j, struct fair_key client)
{
	bool wake = false;
	int rc = ERR_BUSY;

	pthread_mutex_lock(&p->lock);
	struct fair_share *share = p->closing ? NULL : claim_room(p, client);

	if (share != NULL) {
		fair_enqueue(&j->item, share, j);
		p->count++;
		p->own_count += client.lane == FAIR_SERVER;
		wake = p->idle > 0;
		rc = OK;
	}
	pthread_mutex_unlock(&p->lock);
	if (wake)
		pthread_cond_signal(&p->some);
	return rc;
}

int workpool_offer(struct workpool *p, struct job *j)
{
	return workpool_offer_for(p, j, (struct fair_key){ .lane = FAIR_SERVER });
}

size_t workpool_length(struct workpool *p)
{
	pthread_mutex_lock(&p->lock);
	size_t count = p->count;
	pthread_mutex_unlock(&p->lock);
	return count;
}

void workpool_close(struct workpool **pool)
{
	struct workpool *p = *pool;

	if (p == NULL)
		return;
	workpool_end(p);
	for (struct job *j; (j = fair_next(p->jobs, fair_least_busy, NULL)) != NULL;) {
		fair_dequeue(&j->item);
		fair_release(p->jobs, &j->item.share, 1);
		if (j->drop != NULL)
			j->drop(j);
	}
	workpool_free(p);
	*pool = NULL;
}
