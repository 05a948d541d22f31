#include "storage/base/periodic.h"

#include "storage/base/err.h"
#include "storage/base/thread.h"

#include <assert.h>
#include <glib.h>
#include <stdatomic.h>
#include <string.h>

enum { NAME_MAX_CHARACTERS = 15 };

struct periodic {
	/* Fixed at the start. */
	const char *name;
	periodic_round *round;
	void *data;

	/* The owner only. */
	pthread_t thread;
	bool is_running;

	/* Written under the lock. */
	pthread_mutex_t lock;
	pthread_cond_t changed;
	_Atomic bool is_canceled, is_woken, has_ended;
	bool is_abandoned;
};

static void raise_flag(struct periodic *p, _Atomic bool *flag)
{
	pthread_mutex_lock(&p->lock);
	atomic_store(flag, true);
	pthread_cond_broadcast(&p->changed);
	pthread_mutex_unlock(&p->lock);
}

/* Waits for one of two flags. The caller holds the lock. */
static void wait_for(struct periodic *p, const _Atomic bool *flag, const _Atomic bool *other,
		     uint64_t ms)
{
	struct timespec end = thread_deadline_ms(MIN(ms, UINT32_MAX));
	int rc = 0;

	while (rc == 0 && !atomic_load(flag) && !atomic_load(other))
		rc = ms == PERIODIC_UNTIL_WOKEN
			     ? pthread_cond_wait(&p->changed, &p->lock)
			     : pthread_cond_clockwait(&p->changed, &p->lock, CLOCK_MONOTONIC, &end);
}

static void *run_rounds(void *data)
{
	struct periodic *p = data;

	(void)pthread_setname_np(pthread_self(), p->name);
	pthread_mutex_lock(&p->lock);
	while (!atomic_load(&p->is_canceled)) {
		atomic_store(&p->is_woken, false); /* before the round, for PT1 */
		pthread_mutex_unlock(&p->lock);
		uint64_t wait_ms = p->round(p->data);

		pthread_mutex_lock(&p->lock);
		pthread_cond_broadcast(&p->changed); /* for periodic_await() */
		wait_for(p, &p->is_woken, &p->is_canceled, wait_ms);
	}
	if (p->is_abandoned)
		(void)pthread_detach(pthread_self());
	atomic_store(&p->has_ended, true);
	pthread_cond_broadcast(&p->changed);
	pthread_mutex_unlock(&p->lock);
	return NULL;
}

struct periodic *periodic_new(const char *name, periodic_round *round, void *data)
{
	struct periodic *p = g_new0(struct periodic, 1);

	assert(strlen(name) <= NAME_MAX_CHARACTERS && round != NULL);
	p->name = name;
	p->round = round;
	p->data = data;
	pthread_mutex_init(&p->lock, NULL);
	pthread_cond_init(&p->changed, NULL);
	return p;
}

int periodic_start(struct periodic *p)
{
	assert(!p->is_running && !atomic_load(&p->has_ended));
	int rc = thread_start(&p->thread, run_rounds, p);

	p->is_running = rc == OK;
	return rc;
}

void periodic_wake(struct periodic *p)
{
	raise_flag(p, &p->is_woken);
}

void periodic_cancel(struct periodic *p)
{
	raise_flag(p, &p->is_canceled);
}

bool periodic_is_canceled(const struct periodic *p)
{
	return atomic_load(&p->is_canceled);
}

bool periodic_await(struct periodic *p, const _Atomic bool *flag, uint64_t ms)
{
	pthread_mutex_lock(&p->lock);
	wait_for(p, flag, &p->is_canceled, ms);
	pthread_mutex_unlock(&p->lock);
	return atomic_load(flag);
}

bool periodic_rest(struct periodic *p, uint64_t ms)
{
	return !periodic_await(p, &p->is_canceled, ms);
}

void periodic_stop(struct periodic *p)
{
	periodic_cancel(p);
	if (p->is_running)
		(void)pthread_join(p->thread, NULL);
	p->is_running = false;
}

bool periodic_stop_within(struct periodic *p, uint64_t ms)
{
	periodic_cancel(p);
	if (!p->is_running)
		return true;
	pthread_mutex_lock(&p->lock);
	wait_for(p, &p->has_ended, &p->has_ended, ms);
	bool has_ended = atomic_load(&p->has_ended);

	p->is_abandoned = !has_ended;
	pthread_mutex_unlock(&p->lock);
	if (has_ended)
		periodic_stop(p);
	return has_ended;
}

void periodic_free(struct periodic **pp)
{
	struct periodic *p = g_steal_pointer(pp);

	if (p == NULL)
		return;
	assert(!p->is_running);
	pthread_cond_destroy(&p->changed);
	pthread_mutex_destroy(&p->lock);
	g_free(p);
}
