#include "server/standby/site_leaders.h"

#include "server/directory/directory_ask.h"
#include "storage/base/clock.h"
#include "storage/change/directory.h"

#include <assert.h>
#include <glib.h>
#include <pthread.h>

/* It outlasts a failover, but not the standby's patience. */
enum { READ_MILLISECONDS = 4000 };

/* On the caller's stack. */
struct leader_calls {
	pthread_mutex_t lock;
	pthread_cond_t ended;
	size_t open;
	Tm__Outcome outcome; /* the worst so far */
	struct arena *arena; /* the loop's while calls are open */
};

struct leader_read {
	struct leader_calls *calls;
	Tm__StandbyAnswer **answer;
};

static void end_call(struct leader_calls *c, Tm__Outcome outcome)
{
	pthread_mutex_lock(&c->lock);
	if (outcome != TM__OUTCOME__DONE && outcome != TM__OUTCOME__CHANGED)
		c->outcome = TM__OUTCOME__UNAVAILABLE;
	else if (c->outcome == TM__OUTCOME__DONE)
		c->outcome = outcome;
	if (--c->open == 0)
		pthread_cond_signal(&c->ended);
	pthread_mutex_unlock(&c->lock);
}

static Tm__Outcome await_calls(struct leader_calls *c)
{
	pthread_mutex_lock(&c->lock);
	while (c->open > 0)
		pthread_cond_wait(&c->ended, &c->lock);
	pthread_mutex_unlock(&c->lock);
	pthread_cond_destroy(&c->ended);
	pthread_mutex_destroy(&c->lock);
	return c->outcome;
}

static void on_answer(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	const struct leader_read *r = data;

	(void)a;
	if (f->standby != NULL)
		*r->answer = arena_copy_message(r->calls->arena, &f->standby->base);
	end_call(r->calls, f->standby != NULL ? TM__OUTCOME__DONE : TM__OUTCOME__UNAVAILABLE);
}

Tm__StandbyAnswer **site_read(const struct node *n, Tm__ReadStandby *const *reads, size_t count,
			      struct arena *a)
{
	struct leader_calls calls = { PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, count,
				      TM__OUTCOME__DONE, a };
	Tm__StandbyAnswer **answers = arena_alloc(a, count * sizeof(Tm__StandbyAnswer *));
	struct leader_read *each = arena_alloc(a, count * sizeof(*each));

	for (size_t i = 0; i < count; i++) {
		struct ask *ask = ask_new(n->loops[0]);
		Tm__Read *read = ask_read(ask, NULL, TM__READ__WHAT_STANDBY);

		assert(reads[i]->partition < n->partition_count);
		read->partition = reads[i]->partition;
		/* A read that has timed out may outlive this call. */
		read->standby = arena_copy_message(ask_arena(ask), &reads[i]->base);
		each[i] = (struct leader_read){ &calls, &answers[i] };
		ask_needs(ask, FEATURE_STANDBY);
		ask_within(ask, READ_MILLISECONDS);
		ask_send_read(ask, on_answer, &each[i]);
	}
	return await_calls(&calls) == TM__OUTCOME__DONE ? answers : NULL;
}

Tm__StandbyAnswer *site_read_one(const struct node *n, Tm__ReadStandby *read, struct arena *a)
{
	Tm__StandbyAnswer **answers = site_read(n, &read, 1, a);

	return answers == NULL ? NULL : answers[0];
}

Tm__StandbyAnswer *site_read_status(const struct node *n, struct arena *a)
{
	Tm__ReadStandby read = TM__READ_STANDBY__INIT;

	return site_read_one(n, &read, a);
}

bool site_poll(const struct node *n, Tm__StandbyReport *report, const bool *pauses, struct arena *a,
	       struct site_poll *ret)
{
	Tm__ReadStandby **reads = arena_alloc(a, n->partition_count * sizeof(Tm__ReadStandby *));

	for (unsigned i = 0; i < n->partition_count; i++) {
		reads[i] = arena_alloc(a, sizeof(Tm__ReadStandby));
		tm__read_standby__init(reads[i]);
		reads[i]->kind = TM__READ_STANDBY__KIND__POSITION;
		reads[i]->partition = i;
		reads[i]->report = report;
		reads[i]->pause = pauses != NULL && pauses[i];
	}
	ret->began_ms = (int64_t)(clock_real_us() / 1000); /* SB3: before the first read */
	ret->count = n->partition_count;
	ret->answers = site_read(n, reads, n->partition_count, a);
	return ret->answers != NULL;
}

static void on_result(void *calls, struct ask *a, const Tm__OpResult *r)
{
	(void)a;
	end_call(calls, r->outcome);
}

Tm__Outcome site_write_rows(const struct node *n, Tm__StandbyAnswer *const *answers, size_t count)
{
	struct leader_calls calls = { PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, count,
				      TM__OUTCOME__DONE, NULL };

	for (size_t i = 0; i < count; i++) {
		partition_id p = { (uint16_t)answers[i]->partition };
		char *home = node_system_account(n, p, STANDBY_ROW_KEY);
		Tm__DirectoryRow row = TM__DIRECTORY_ROW__INIT;
		struct ask *ask = ask_new(n->loops[0]);

		row.standby = answers[i]->row;
		directory_ask_change(ask, home, STANDBY_ROW_KEY, answers[i]->row_version,
				     row.standby == NULL ? NULL : &row);
		ask_needs(ask, FEATURE_STANDBY);
		ask_send_op(ask, on_result, &calls);
		g_free(home);
	}
	return await_calls(&calls);
}
