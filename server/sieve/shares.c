#include "server/sieve/shares.h"

#include <assert.h>
#include <glib.h>

enum { SWEEP_AT = 1024 }; /* that many accounts */

enum {
	JOB_MIN_BYTES = 16 << 10, /* so the room also bounds the number of jobs */
	RANK_MILLISECONDS = 50,   /* accounts whose CPU time differs by less take turns */
};

static const struct fair_limits queue_limits = {
	.lanes[FAIR_USERS] = { .capacity = 64 << 20 },
	.lanes[FAIR_RESERVED] = { .capacity = 128 << 20, .modest = 1 << 20 },
	.lanes[FAIR_SERVER] = { .capacity = 64 << 20 },
};

struct share {
	uint64_t account;
	uint64_t used_ms, at_ms; /* it was so much then */
	unsigned running, slow;  /* jobs that workers have; the slow ones among them */
};

struct shares {
	uint64_t timeout_ms;
	GHashTable *all; /* by account */
	unsigned sweep_at;
	struct fair_pool *queue;
	GQueue waiting;  /* the same jobs, the oldest first */
	uint64_t now_ms; /* during shares_next() */
};

struct shares *shares_new(uint64_t timeout_ms, struct metrics *m)
{
	struct shares *s = g_new0(struct shares, 1);

	s->timeout_ms = timeout_ms;
	s->sweep_at = SWEEP_AT;
	s->all = g_hash_table_new_full(g_int64_hash, g_int64_equal, NULL, g_free);
	s->queue = fair_new(&queue_limits);
	fair_measure(s->queue, m, "sieve");
	return s;
}

void shares_free(struct shares **s)
{
	if (*s == NULL)
		return;
	assert((*s)->waiting.length == 0);
	g_hash_table_destroy((*s)->all);
	fair_free(&(*s)->queue);
	g_free(*s);
	*s = NULL;
}

/* ---- what was used ---- */

static uint64_t used(struct share *a, uint64_t now_ms)
{
	uint64_t less = (now_ms - a->at_ms) / SIEVE_SHARE_FADE;

	a->used_ms = a->used_ms < less ? 0 : a->used_ms - less;
	a->at_ms += less * SIEVE_SHARE_FADE;
	if (a->used_ms == 0)
		a->at_ms = now_ms;
	return a->used_ms;
}

static gboolean is_forgotten(gpointer key, gpointer value, gpointer now_ms)
{
	struct share *a = value;

	(void)key;
	return a->running == 0 && used(a, *(const uint64_t *)now_ms) == 0;
}

static void sweep(struct shares *s, uint64_t now_ms)
{
	if (g_hash_table_size(s->all) < s->sweep_at)
		return;
	(void)g_hash_table_foreach_remove(s->all, is_forgotten, &now_ms);
	s->sweep_at = SWEEP_AT + 2 * g_hash_table_size(s->all);
}

static struct share *share_of(struct shares *s, const struct job *j)
{
	uint64_t account = j->client.client * FAIR_LANES + j->client.lane;
	struct share *a = g_hash_table_lookup(s->all, &account);

	if (a != NULL)
		return a;
	a = g_new0(struct share, 1);
	a->account = account;
	g_hash_table_insert(s->all, &a->account, a);
	return a;
}

/* ---- waiting ---- */

static size_t job_bytes(const struct job *j)
{
	return MAX(j->request.bytes, JOB_MIN_BYTES);
}

bool shares_put(struct shares *s, struct job *j)
{
	struct fair_share *share = fair_claim(s->queue, j->client, job_bytes(j));

	if (share == NULL)
		return false;
	fair_enqueue(&j->item, share, j);
	j->by_age = (GList){ .data = j };
	g_queue_push_tail_link(&s->waiting, &j->by_age);
	return true;
}

/* An account gets a second worker only after all others, and none while its script is slow. */
static uint64_t rank_job(const struct fair_item *item, void *shares)
{
	struct shares *s = shares;
	struct share *a = share_of(s, item->link.data);

	if (a->slow > 0)
		return FAIR_SKIP_CLIENT;
	return ((uint64_t)a->running << 32) + used(a, s->now_ms) / RANK_MILLISECONDS;
}

struct job *shares_next(struct shares *s, uint64_t now_ms)
{
	sweep(s, now_ms);
	s->now_ms = now_ms;
	return fair_next(s->queue, rank_job, s);
}

void shares_take(struct shares *s, struct job *j)
{
	g_queue_unlink(&s->waiting, &j->by_age);
	fair_dequeue(&j->item);
	fair_release(s->queue, &j->item.share, job_bytes(j));
}

struct job *shares_take_late(struct shares *s, uint64_t now_ms)
{
	struct job *j = g_queue_peek_head(&s->waiting);

	if (j == NULL || j->until_ms > now_ms)
		return NULL;
	shares_take(s, j);
	return j;
}

/* ---- running ---- */

struct share *share_begin(struct shares *s, const struct job *j)
{
	struct share *a = share_of(s, j);

	a->running++;
	return a;
}

uint64_t share_timeout_ms(const struct shares *s, struct share *a, uint64_t now_ms)
{
	bool spent = used(a, now_ms) >= SIEVE_SHARE_TIMEOUTS * s->timeout_ms;

	return spent && s->timeout_ms > SIEVE_SPENT_MILLISECONDS ? SIEVE_SPENT_MILLISECONDS
								 : s->timeout_ms;
}

void share_slow(struct share *a)
{
	a->slow++;
}

void share_end(struct share *a, uint64_t used_ms, bool slow, uint64_t now_ms)
{
	assert(a->running > 0 && a->slow >= slow);
	a->running--;
	a->slow -= slow;
	a->used_ms = used(a, now_ms) + used_ms;
}
