/* failure_log.c: a line is written by who failed, if it may be at once; else it waits in a ring,
 * and a thread writes it. While any wait nobody overtakes them.
 *
 *   FL1  what waits of one address stands in its bucket's chain, the oldest first, as in the ring:
 *        the oldest of the ring is the first of its chain. */
#include "server/auth/failure_log.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"

#include <assert.h>
#include <glib.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { ADDRESS_BYTES = 64, NONE = LOG_FAILURES_WAITING_MAX };

struct waiting_line {
	struct login_failure f; /* its strings that are no constants stand below */
	char account[ACCOUNT_NAME_MAX_BYTES + 1];
	char address[ADDRESS_BYTES];
	char *detail;  /* g_free() */
	unsigned next; /* in its chain; NONE: it is the last */
};

struct chain {
	unsigned first, last;
};

struct failure_log {
	pthread_t writer;

	pthread_mutex_t lock; /* all below */
	pthread_cond_t changed;
	bool closing;
	uint64_t spent_until_ms; /* the lines of so long are written already */
	uint64_t left_out;       /* since the last line */
	unsigned oldest, count;
	struct waiting_line ring[LOG_FAILURES_WAITING_MAX];
	struct chain chains[LOG_FAILURES_WAITING_MAX];
};

static void write_failure(const struct login_failure *f, uint64_t left_out)
{
	/* The detail gets its own line, because fail2ban's filter allows no further key. */
	if (f->detail != NULL)
		log_info("token refused", LOG_SESSION(f->session), LOG_SPAN("account", f->account),
			 LOG_STR("why", f->detail));
	log_info("not authenticated", LOG_SESSION(f->session), LOG_SPAN("account", f->account),
		 LOG_STR("mechanism", f->mechanism), LOG_STR("address", f->address),
		 LOG_STR("outcome", f->outcome), LOG_LEFT_OUT(left_out));
}

/* ---- how many ---- */

/* 0: a line may be written now, and is counted; else in so many milliseconds. */
static uint64_t spend_line(struct failure_log *l, uint64_t now_ms)
{
	const uint64_t ahead_ms = (uint64_t)LOG_FAILURES_AT_ONCE * LOG_FAILURES_MILLISECONDS;
	uint64_t until = l->spent_until_ms > now_ms ? l->spent_until_ms : now_ms;

	until += LOG_FAILURES_MILLISECONDS;
	if (until > now_ms + ahead_ms)
		return until - now_ms - ahead_ms;
	l->spent_until_ms = until;
	return 0;
}

static uint64_t tell_left_out(struct failure_log *l)
{
	uint64_t n = l->left_out;

	l->left_out = 0;
	return n;
}

/* ---- what waits ---- */

static struct chain *chain_of(struct failure_log *l, uint64_t from)
{
	return &l->chains[from % LOG_FAILURES_WAITING_MAX];
}

static unsigned count_waiting(struct failure_log *l, uint64_t from)
{
	unsigned n = 0;

	for (unsigned i = chain_of(l, from)->first; i != NONE; i = l->ring[i].next)
		n += l->ring[i].f.from == from;
	return n;
}

/* With many in the line each address has one place. */
static bool may_wait(struct failure_log *l, uint64_t from)
{
	unsigned most = l->count < LOG_FAILURES_WAITING_MAX / 2 ? LOG_FAILURES_OF_ADDRESS : 1;

	return l->count < LOG_FAILURES_WAITING_MAX && count_waiting(l, from) < most;
}

static void push_line(struct failure_log *l, const struct login_failure *f)
{
	unsigned at = (l->oldest + l->count++) % LOG_FAILURES_WAITING_MAX;
	struct waiting_line *w = &l->ring[at];
	struct chain *c = chain_of(l, f->from);
	size_t n = f->account.bytes < sizeof(w->account) ? f->account.bytes : sizeof(w->account);

	w->f = *f;
	if (n > 0)
		memcpy(w->account, f->account.at, n);
	w->f.account.bytes = n;
	(void)snprintf(w->address, sizeof(w->address), "%s", f->address);
	w->f.detail = w->detail = g_strdup(f->detail);
	w->next = NONE;
	if (c->first == NONE)
		c->first = at;
	else
		l->ring[c->last].next = at;
	c->last = at;
}

static void pop_line(struct failure_log *l, struct waiting_line *ret)
{
	struct chain *c = chain_of(l, l->ring[l->oldest].f.from);

	assert(l->count > 0 && c->first == l->oldest); /* FL1 */
	*ret = l->ring[l->oldest];
	ret->f.account.at = ret->account;
	ret->f.address = ret->address;
	c->first = ret->next;
	l->oldest = (l->oldest + 1) % LOG_FAILURES_WAITING_MAX;
	l->count--;
}

/* ---- the writer ---- */

static void wait_ms(struct failure_log *l, uint64_t ms)
{
	struct timespec at = thread_deadline_ms(ms);

	(void)pthread_cond_timedwait(&l->changed, &l->lock, &at);
}

static void *write_waiting(void *data)
{
	struct failure_log *l = data;
	struct waiting_line w;

	(void)pthread_mutex_lock(&l->lock);
	while (l->count > 0 || !l->closing) {
		if (l->count == 0) {
			(void)pthread_cond_wait(&l->changed, &l->lock);
			continue;
		}
		uint64_t ms = l->closing ? 0 : spend_line(l, clock_boot_ms());
		if (ms > 0) {
			wait_ms(l, ms);
			continue;
		}
		pop_line(l, &w);
		uint64_t left_out = tell_left_out(l);
		(void)pthread_mutex_unlock(&l->lock);
		write_failure(&w.f, left_out);
		g_free(w.detail);
		(void)pthread_mutex_lock(&l->lock);
	}
	(void)pthread_mutex_unlock(&l->lock);
	return NULL;
}

int failure_log_open(struct failure_log **ret)
{
	struct failure_log *l = mem_zalloc(1, sizeof(*l));
	pthread_condattr_t attr;

	for (size_t i = 0; i < LOG_FAILURES_WAITING_MAX; i++)
		l->chains[i].first = NONE;
	(void)pthread_mutex_init(&l->lock, NULL);
	(void)pthread_condattr_init(&attr);
	(void)pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	(void)pthread_cond_init(&l->changed, &attr);
	(void)pthread_condattr_destroy(&attr);
	int rc = thread_start(&l->writer, write_waiting, l);
	if (rc < 0) {
		free(l);
		return rc;
	}
	*ret = l;
	return OK;
}

void failure_log_close(struct failure_log **l)
{
	if (*l == NULL)
		return;
	(void)pthread_mutex_lock(&(*l)->lock);
	(*l)->closing = true;
	(void)pthread_cond_signal(&(*l)->changed);
	(void)pthread_mutex_unlock(&(*l)->lock);
	(void)pthread_join((*l)->writer, NULL);
	(void)pthread_cond_destroy(&(*l)->changed);
	(void)pthread_mutex_destroy(&(*l)->lock);
	free(*l);
	*l = NULL;
}

void failure_log_add(struct failure_log *l, const struct login_failure *f)
{
	uint64_t left_out = 0;

	if (!log_enabled(LOG_LEVEL_INFO))
		return;
	(void)pthread_mutex_lock(&l->lock);
	bool now = l->count == 0 && spend_line(l, clock_boot_ms()) == 0;
	if (now) {
		left_out = tell_left_out(l);
	} else if (may_wait(l, f->from)) {
		push_line(l, f);
		(void)pthread_cond_signal(&l->changed);
	} else {
		l->left_out++;
	}
	(void)pthread_mutex_unlock(&l->lock);
	if (now)
		write_failure(f, left_out);
}
