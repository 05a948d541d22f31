/* sim_loop.c: see the header. The clock is a global: clock.h has no argument to put it into. */
#include "tests/sim/lib/sim_loop.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum { HOOKS_MAX = 8, STOPS_MAX = 16, TIMERS_MAX = 16, PORTS_MAX = 16 };

/* ---- clock.h ---- */

static uint64_t clock_ms = 1000;
static int64_t began_seconds = 1700000000; /* since 1970, when clock_ms was 0 */

void sim_clock_set(uint64_t ms)
{
	clock_ms = ms;
}

void sim_clock_advance(uint64_t ms)
{
	clock_ms += ms;
}

void sim_clock_set_date(int64_t seconds)
{
	began_seconds = seconds - (int64_t)(clock_ms / 1000);
}

uint64_t clock_boot_ms(void)
{
	return clock_ms;
}

uint64_t clock_boot_ns(void)
{
	return clock_ms * 1000000;
}

uint64_t clock_real_us(void)
{
	return (uint64_t)began_seconds * 1000000 + clock_ms * 1000;
}

int64_t clock_real_seconds(void)
{
	return began_seconds + (int64_t)(clock_ms / 1000);
}

/* ---- loop.h ---- */

struct hook {
	void (*fn)(struct loop *l, void *data);
	void *data;
};

struct loop_timer {
	struct loop *loop;
	void (*fn)(void *data);
	void *data;
	uint64_t due_ms; /* 0: not set */
	uint64_t repeat_ms;
};

struct port {
	struct inbox *to;
	struct message_list list;
};

struct loop {
	struct inbox inbox;
	unsigned index;
	unsigned marked;
	struct hook hooks[LOOP_PHASES][HOOKS_MAX];
	size_t hook_count[LOOP_PHASES];
	struct hook stops[STOPS_MAX];
	size_t stop_count;
	struct loop_timer *timers[TIMERS_MAX];
	struct port ports[PORTS_MAX];
	size_t port_count;
	struct loop_deferred *deferred;
	struct loop_alarm *alarms;
	void *slots[LOOP_SLOTS];
};

static void woken(void *data)
{
	(void)data;
}

int loop_create(unsigned index, struct loop **ret)
{
	struct loop *l = aligned_alloc(_Alignof(struct loop), sizeof(*l));

	if (l == NULL)
		abort();
	memset(l, 0, sizeof(*l));
	l->index = index;
	inbox_init(&l->inbox, INBOX_MAX_MESSAGES, l, woken, NULL);
	*ret = l;
	return OK;
}

static void send_gathered(struct loop *l)
{
	for (size_t i = 0; i < l->port_count; i++)
		inbox_put_reserved(l->ports[i].to, &l->ports[i].list);
	l->port_count = 0;
}

void sim_loop_stop(struct loop *l)
{
	while (l->stop_count > 0) {
		struct hook *h = &l->stops[--l->stop_count];

		h->fn(l, h->data);
	}
	send_gathered(l);
}

void loop_destroy(struct loop **ll)
{
	struct loop *l = *ll;

	if (l == NULL)
		return;
	sim_loop_stop(l);
	inbox_drop(&l->inbox);
	free(l);
	*ll = NULL;
}

/* Only nodes with peers have threads of their own, and here there are none. */
int loop_start(struct loop *l)
{
	(void)l;
	abort();
}

/* Nor are there workers for Sieve scripts. */
void loop_run(struct loop *l)
{
	(void)l;
	abort();
}

void loop_stop(struct loop *l)
{
	(void)l;
	abort();
}

void loop_join(struct loop *l)
{
	(void)l;
	abort();
}

void loop_assert_mine(const struct loop *l)
{
	(void)l;
}

bool loop_runs_here(const struct loop *l)
{
	(void)l;
	return true;
}

void loop_takes_messages(struct loop *l)
{
	(void)l;
}

unsigned loop_index(const struct loop *l)
{
	return l->index;
}

struct uv_loop_s *loop_uv(struct loop *l)
{
	(void)l;
	return NULL;
}

/* There are no descriptors here, and who asks for one does without. */
struct loop_watch *loop_watch_new(struct loop *l, int fd, void (*fn)(void *data), void *data)
{
	(void)l, (void)fd, (void)fn, (void)data;
	return NULL;
}

void loop_watch_free(struct loop_watch **w)
{
	(void)w;
}

uint64_t loop_now_ms(struct loop *l)
{
	(void)l;
	return clock_ms;
}

/* A simulation is quiet, or shows all. */
bool loop_may_log(struct loop *l, uint64_t *ret_left_out)
{
	(void)l;
	*ret_left_out = 0;
	return true;
}

void loop_set_slot(struct loop *l, enum loop_slot slot, void *p)
{
	l->slots[slot] = p;
}

void *loop_slot(const struct loop *l, enum loop_slot slot)
{
	return l->slots[slot];
}

void loop_on_stop(struct loop *l, void (*fn)(struct loop *l, void *data), void *data)
{
	assert(l->stop_count < STOPS_MAX);
	l->stops[l->stop_count++] = (struct hook){ fn, data };
}

struct inbox *loop_inbox(struct loop *l)
{
	return &l->inbox;
}

int loop_post_one(struct loop *to, struct message *m)
{
	return inbox_offer_one(&to->inbox, m) ? OK : ERR_BUSY;
}

static void gather(struct loop *l, struct inbox *to, struct message *m)
{
	size_t i = 0;

	while (i < l->port_count && l->ports[i].to != to)
		i++;
	assert(i < PORTS_MAX);
	if (i == l->port_count)
		l->ports[l->port_count++] = (struct port){ .to = to };
	message_list_put(&l->ports[i].list, m);
}

int loop_send(struct loop *l, struct inbox *to, struct message *m)
{
	if (!inbox_reserve(to, 1))
		return ERR_BUSY;
	gather(l, to, m);
	return OK;
}

void loop_send_forced(struct loop *l, struct inbox *to, struct message *m)
{
	inbox_reserve_forced(to, 1);
	gather(l, to, m);
}

void loop_send_now(struct loop *l, struct inbox *to)
{
	for (size_t i = 0; i < l->port_count; i++)
		if (l->ports[i].to == to)
			inbox_put_reserved(to, &l->ports[i].list);
}

void loop_add_phase(struct loop *l, enum loop_phase phase, void (*fn)(struct loop *l, void *data),
		    void *data)
{
	assert(l->hook_count[phase] < HOOKS_MAX);
	l->hooks[phase][l->hook_count[phase]++] = (struct hook){ fn, data };
}

void loop_mark(struct loop *l, enum loop_phase phase)
{
	l->marked |= 1u << phase;
}

void loop_defer(struct loop *l, struct loop_deferred *d, void (*fn)(struct loop_deferred *d))
{
	struct loop_deferred **at = &l->deferred;

	if (d->queued)
		return;
	while (*at != NULL)
		at = &(*at)->next;
	*d = (struct loop_deferred){ NULL, fn, true };
	*at = d;
}

void loop_undefer(struct loop *l, struct loop_deferred *d)
{
	struct loop_deferred **at = &l->deferred;

	if (!d->queued)
		return;
	while (*at != d)
		at = &(*at)->next;
	*at = d->next;
	d->queued = false;
}

struct loop_timer *loop_timer_new(struct loop *l, void (*fn)(void *data), void *data)
{
	struct loop_timer *t = calloc(1, sizeof(*t));
	size_t i = 0;

	if (t == NULL)
		abort();
	*t = (struct loop_timer){ l, fn, data, 0, 0 };
	while (l->timers[i] != NULL)
		i++;
	assert(i < TIMERS_MAX);
	l->timers[i] = t;
	return t;
}

void loop_timer_start(struct loop_timer *t, uint64_t after_ms, uint64_t repeat_ms)
{
	t->due_ms = clock_ms + after_ms;
	t->repeat_ms = repeat_ms;
}

void loop_timer_stop(struct loop_timer *t)
{
	t->due_ms = 0;
}

void loop_timer_free(struct loop_timer **t)
{
	if (*t == NULL)
		return;
	for (size_t i = 0; i < TIMERS_MAX; i++)
		if ((*t)->loop->timers[i] == *t)
			(*t)->loop->timers[i] = NULL;
	free(*t);
	*t = NULL;
}

static void run_timers(struct loop *l)
{
	for (size_t i = 0; i < TIMERS_MAX; i++) {
		struct loop_timer *t = l->timers[i];

		if (t == NULL || t->due_ms == 0 || t->due_ms > clock_ms)
			continue;
		t->due_ms = t->repeat_ms == 0 ? 0 : clock_ms + t->repeat_ms;
		t->fn(t->data);
	}
}

void loop_alarm_set(struct loop *l, struct loop_alarm *a, uint64_t after_ms,
		    void (*fn)(struct loop_alarm *a))
{
	loop_alarm_clear(l, a);
	*a = (struct loop_alarm){ l->alarms, &l->alarms, clock_ms + after_ms, fn };
	if (a->next != NULL)
		a->next->pprev = &a->next;
	l->alarms = a;
}

void loop_alarm_clear(struct loop *l, struct loop_alarm *a)
{
	(void)l;
	if (!loop_alarm_is_set(a))
		return;
	*a->pprev = a->next;
	if (a->next != NULL)
		a->next->pprev = a->pprev;
	a->pprev = NULL;
}

bool loop_alarm_is_set(const struct loop_alarm *a)
{
	return a->pprev != NULL;
}

static struct loop_alarm *due_alarm(const struct loop *l)
{
	struct loop_alarm *a = l->alarms;

	while (a != NULL && a->due_ms > clock_ms)
		a = a->next;
	return a;
}

static void run_alarms(struct loop *l)
{
	struct loop_alarm *a;

	while ((a = due_alarm(l)) != NULL) {
		loop_alarm_clear(l, a);
		a->fn(a);
	}
}

static void run_deferred(struct loop *l)
{
	struct loop_deferred *d = l->deferred;

	l->deferred = NULL;
	while (d != NULL) {
		struct loop_deferred *next = d->next;

		d->queued = false;
		d->fn(d);
		d = next;
	}
}

void sim_loop_turn(struct loop *l)
{
	run_timers(l);
	run_alarms(l);
	inbox_deliver(&l->inbox);
	for (unsigned phase = 0; phase < LOOP_PHASES; phase++) {
		if (phase == LOOP_SEND)
			run_deferred(l);
		if ((l->marked & (1u << phase)) != 0) {
			l->marked &= ~(1u << phase);
			for (size_t i = 0; i < l->hook_count[phase]; i++)
				l->hooks[phase][i].fn(l, l->hooks[phase][i].data);
		}
		if (phase == LOOP_SEND)
			send_gathered(l);
	}
}

bool sim_loop_is_idle(const struct loop *l)
{
	return l->marked == 0 && l->deferred == NULL && inbox_length(&l->inbox) == 0;
}

/* ---- workpool.h ---- */

struct workpool {
	GQueue jobs;
};

int workpool_open(const char *name, unsigned threads, size_t capacity, struct workpool **ret)
{
	(void)name;
	(void)threads;
	(void)capacity;
	*ret = calloc(1, sizeof(**ret));
	if (*ret == NULL)
		abort();
	return OK;
}

int workpool_offer(struct workpool *p, struct job *j)
{
	j->item.link = (GList){ .data = j };
	g_queue_push_tail_link(&p->jobs, &j->item.link);
	return OK;
}

int workpool_offer_for(struct workpool *p, struct job *j, struct fair_key client)
{
	(void)client;
	return workpool_offer(p, j);
}

void workpool_share_threads(struct workpool *p, const struct fair_limits *threads)
{
	(void)p;
	(void)threads;
}

void workpool_measure(struct workpool *p, struct metrics *m)
{
	(void)p;
	(void)m;
}

size_t workpool_length(struct workpool *p)
{
	return p->jobs.length > 0;
}

/* A simulated job runs to its end in one step, so it needs no substitute. */
void workpool_wait_begin(void)
{
}

void workpool_wait_end(void)
{
}

void workpool_limit_substitutes(struct workpool *p, unsigned count)
{
	(void)p;
	(void)count;
}

static struct job *take(struct workpool *p)
{
	return p->jobs.length == 0 ? NULL : g_queue_pop_head_link(&p->jobs)->data;
}

bool sim_workpool_run(struct workpool *p)
{
	struct job *j = take(p);

	if (j != NULL)
		j->run(j, 0);
	return j != NULL;
}

void workpool_close(struct workpool **p)
{
	struct job *j;

	if (*p == NULL)
		return;
	while ((j = take(*p)) != NULL)
		if (j->drop != NULL)
			j->drop(j);
	free(*p);
	*p = NULL;
}
