/* sim_standby.c: runs the rules of a standby (replication/standby/standby_rules.h) against a model
 * of its main site. Each step advances one of these at random: clients that deliver, move and
 * rename; leaders that commit, fail over, truncate their logs or lose committed entries; the
 * standby's round, which a broken link ends at any moment; and a switch that races with its
 * cancellation. Whenever the copy changes, it checks what a promotion would yield. */
#include "tests/sim/lib/sim_seeds.h"

#include "replication/standby/standby_epochs.h"
#include "replication/standby/standby_rules.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

enum { PARTITIONS = 3, CLIENTS = 3, STEPS = 12000, WRITES_MAX = 24, POLLS_BEFORE_PAUSE = 4 };
enum kind { DELIVERY, OUTBOX, ARRIVAL, DIRECTORY, ACCOUNT, END };
enum scenario { DISASTER, ACCEPTED_LOSS, ROLLBACK, SWITCH, SCENARIOS };

/* An entry also stands for the state after it. */
struct entry {
	struct entry *previous, *cause;
	unsigned partition;
	struct log_pos pos;
	uint64_t sum, linking_seq, row_version;
	int64_t committed_ms; /* 0: never */
	Tm__StandbyRow row;
	const Tm__DirectoryRow *epochs;
};

struct leader {
	struct entry *committed, *last;
	uint64_t version, truncated;
	bool is_paused, has_epoch;
};

struct client {
	const enum kind *step;
	unsigned here, other; /* partitions; the steps alternate */
	struct entry *proposed, *cause;
};

/* A conditional write of the row, on its way to the leader. */
struct row_write {
	bool is_pending;
	unsigned partition;
	uint64_t expected;
	Tm__SitePhase phase;
};

struct standby {
	struct entry *applied[PARTITIONS], *held[PARTITIONS]; /* held NULL: it needs a snapshot */
	Tm__SyncPoint *point, *target;
	uint64_t history;
	struct epoch_pos seen[PARTITIONS];
	bool is_proven; /* the target continues `seen` */
	bool has_diverged, has_taken_over;

	struct site_poll first, second;
	bool is_busy[PARTITIONS];
	unsigned polls;
	Tm__StandbyRequest requests[2]; /* of a phase; the network may repeat them at any time */
};

struct world {
	GRand *random;
	struct arena arena;
	enum scenario scenario;
	int64_t now_ms, link_returns_ms;
	struct leader leaders[PARTITIONS];
	struct client clients[CLIENTS];
	struct row_write writes[WRITES_MAX];
	struct standby standby;
	bool knows_epochs; /* the main site is finalized for them */
	bool has_lost;
	unsigned points;
	const char *failure;
};

static unsigned below(struct world *w, unsigned limit)
{
	return (unsigned)g_rand_int_range(w->random, 0, (int)limit);
}

static void expect(struct world *w, bool holds, const char *failure)
{
	if (!holds && w->failure == NULL)
		w->failure = failure;
}

static struct entry *entry_at(struct entry *e, uint64_t seq)
{
	while (e->pos.seq.v > seq)
		e = e->previous;
	return e;
}

static bool includes(struct entry *state, const struct entry *e)
{
	return entry_at(state, e->pos.seq.v) == e;
}

/* ---- the main site ---- */

static bool is_linking(enum kind kind, struct arena *a)
{
	static const Tm__Record__WhatCase records[] = {
		[DELIVERY] = TM__RECORD__WHAT_MESSAGES_ADDED,
		[OUTBOX] = TM__RECORD__WHAT_OUTBOX_CHANGED,
		[ARRIVAL] = TM__RECORD__WHAT_MESSAGES_ADDED,
		[DIRECTORY] = TM__RECORD__WHAT_DIRECTORY_CHANGED,
		[ACCOUNT] = TM__RECORD__WHAT_ACCOUNT_CHANGED,
	};
	Tm__Record record = TM__RECORD__INIT, *list = &record;
	Tm__Change change = TM__CHANGE__INIT;

	assert(kind < END);
	record.what_case = records[kind];
	arena_add_member(a, &record.base, records[kind]);
	change.records = &list;
	change.n_records = 1;
	change.lasting = kind == ARRIVAL;
	return standby_is_linking(&change);
}

static struct entry *propose(struct world *w, struct leader *l, enum kind kind)
{
	struct entry *e = arena_alloc(&w->arena, sizeof(*e));

	assert(l->last == l->committed); /* W1 */
	*e = *l->last;
	e->previous = l->last;
	e->cause = NULL;
	e->pos = (struct log_pos){ { e->pos.seq.v + 1 }, l->version };
	e->sum = (uint64_t)w->now_ms;
	e->committed_ms = 0;
	if (is_linking(kind, &w->arena))
		e->linking_seq = e->pos.seq.v;
	if (w->knows_epochs && !l->has_epoch)
		e->epochs = epochs_add(e->epochs, (struct epoch_pos){ e->pos.seq.v, e->sum },
				       &w->arena);
	l->has_epoch = w->knows_epochs;
	return l->last = e;
}

static void commit(struct world *w, struct leader *l)
{
	if (l->last != l->committed)
		l->last->committed_ms = w->now_ms;
	l->committed = l->last;
}

static void step_client(struct world *w, struct client *c)
{
	static const enum kind tasks[][4] = { { DELIVERY, END },
					      { DELIVERY, END },
					      { OUTBOX, ARRIVAL, OUTBOX, END },
					      { DIRECTORY, ACCOUNT, DIRECTORY, END } };

	if (c->proposed != NULL && c->proposed->committed_ms != 0)
		*c = (struct client){ c->step + 1, c->other, c->here, NULL, c->proposed };
	if (c->step == NULL || *c->step == END) {
		*c = (struct client){ .step = tasks[below(w, G_N_ELEMENTS(tasks))] };
		c->here = below(w, PARTITIONS);
		c->other = below(w, PARTITIONS);
	}
	struct leader *l = &w->leaders[c->here];

	if (l->last != l->committed || l->is_paused ||
	    l->committed->row.phase != TM__SITE_PHASE__SITE_ACTIVE)
		return;
	c->proposed = propose(w, l, *c->step);
	c->proposed->cause = c->cause;
}

static void fail_over(struct world *w, struct leader *l)
{
	if (below(w, 2) == 0)
		l->last = l->committed;
	commit(w, l);
	l->version += w->scenario != ROLLBACK; /* that is a standalone node, which restarts */
	l->is_paused = l->has_epoch = false;
}

static void lose_entries(struct world *w, struct leader *l)
{
	for (unsigned n = below(w, 20); n > 0 && l->committed->previous != NULL; n--)
		l->committed = l->committed->previous;
	l->last = l->committed;
	l->truncated = MIN(l->truncated, l->last->pos.seq.v);
	l->has_epoch = false;
	w->has_lost = true;
	if (w->scenario == ACCEPTED_LOSS) {
		l->version++;
		propose(w, l, DIRECTORY)->row.history = g_rand_int(w->random);
		commit(w, l);
	}
}

static log_seq offered(const struct leader *l)
{
	return standby_offered_seq(l->committed->pos.seq, l->last->pos.seq, 0);
}

static struct epoch_pos epoch_pos_of(const struct entry *e)
{
	return (struct epoch_pos){ e->pos.seq.v, epochs_last(e->epochs) };
}

static Tm__StandbyAnswer *position_of(struct world *w, const struct leader *l)
{
	Tm__StandbyAnswer *a = arena_alloc(&w->arena, sizeof(*a));

	tm__standby_answer__init(a);
	a->seq = offered(l).v;
	a->version = entry_at(l->last, a->seq)->pos.version;
	a->epoch = epochs_last(l->committed->epochs);
	a->linking_seq = l->committed->linking_seq;
	a->in_flight = l->last != l->committed;
	a->row = &l->committed->row;
	a->row_version = l->committed->row_version;
	return a;
}

/* ---- the switch ---- */

/* A write may replace another, which is then lost. */
static void send_writes(struct world *w, Tm__SitePhase phase)
{
	for (unsigned p = 0; p < PARTITIONS; p++) {
		const struct entry *e = w->leaders[p].committed;

		expect(w,
		       phase != TM__SITE_PHASE__SITE_RETIRED ||
			       e->row.phase != TM__SITE_PHASE__SITE_ACTIVE,
		       "a canceled switch retires the site");
		if (phase == TM__SITE_PHASE__SITE_ACTIVE || standby_may_rewrite(&e->row))
			w->writes[below(w, WRITES_MAX)] =
				(struct row_write){ true, p, e->row_version, phase };
	}
}

static void deliver_write(struct world *w, struct row_write *write)
{
	struct leader *l = &w->leaders[write->partition];

	if (!write->is_pending || l->last != l->committed)
		return;
	write->is_pending = false;
	if (write->expected != l->committed->row_version)
		return;
	propose(w, l, DIRECTORY)->row.phase = write->phase;
	l->last->row_version = g_rand_int(w->random);
}

static void deliver_request(struct world *w, const Tm__StandbyRequest *request)
{
	Tm__StandbyAnswer *answers[PARTITIONS];

	for (unsigned p = 0; p < PARTITIONS; p++)
		answers[p] = position_of(w, &w->leaders[p]);
	if (request->phase != TM__SITE_PHASE__SITE_ACTIVE &&
	    standby_stamp_is_current(&(struct site_poll){ answers, PARTITIONS, 0 }, request->stamp))
		send_writes(w, request->phase);
}

static void cancel_switch(struct world *w)
{
	for (unsigned p = 0; p < PARTITIONS; p++)
		if (!standby_may_resume(&w->leaders[p].committed->row))
			return;
	send_writes(w, TM__SITE_PHASE__SITE_ACTIVE);
}

static void advance_switch(struct world *w, struct standby *s)
{
	Tm__SitePhase next;

	assert(s->point != NULL);
	s->has_taken_over = standby_switch_is_done(s->point, &next);
	if (s->has_taken_over)
		return;
	Tm__StandbyRequest *request = &s->requests[next == TM__SITE_PHASE__SITE_RETIRED];

	request->phase = next;
	request->stamp = s->point->stamp;
	if (below(w, 2) == 0)
		deliver_request(w, request);
}

/* ---- the standby ---- */

static void end_polls(struct world *w, struct standby *s)
{
	s->first = s->second = (struct site_poll){ 0 };
	s->polls = 0;
	for (unsigned p = 0; p < PARTITIONS; p++)
		s->is_busy[p] = w->leaders[p].is_paused = false;
}

static void get_held(const struct standby *s, struct log_pos ret[static PARTITIONS])
{
	for (unsigned p = 0; p < PARTITIONS; p++)
		ret[p] = s->held[p] == NULL ? (struct log_pos){ 0 } : s->held[p]->pos;
}

static void step_poll(struct world *w, struct standby *s, unsigned p)
{
	struct log_pos held[PARTITIONS];

	if (s->second.answers == NULL)
		s->second =
			(struct site_poll){ arena_zalloc(&w->arena, PARTITIONS * sizeof(void *)), 0,
					    w->now_ms };
	if (s->second.answers[p] != NULL)
		return;
	w->leaders[p].is_paused = s->polls >= POLLS_BEFORE_PAUSE && s->is_busy[p];
	s->second.answers[p] = position_of(w, &w->leaders[p]);
	if (++s->second.count < PARTITIONS)
		return;
	if (s->polls++ > 0)
		s->target = standby_find_point(&s->first, &s->second, s->is_busy, &w->arena);
	s->first = s->second;
	s->second = (struct site_poll){ 0 };
	if (s->target == NULL)
		return;
	end_polls(w, s);
	get_held(s, held);
	s->has_diverged = standby_has_diverged(s->target, s->history, held) ||
			  epochs_contradict_point(s->target, s->seen);
	s->is_proven = epochs_accept_point(s->target, s->seen);
	s->history = s->target->history;
}

/* Every read begins with this. Returns false if the standby has stopped. */
static bool check_seen(struct world *w, struct standby *s, unsigned p)
{
	const struct leader *l = &w->leaders[p];

	s->has_diverged = !epochs_include(l->committed->epochs, offered(l).v, s->seen[p]) ||
			  !epoch_pos_advance(&s->seen[p], epoch_pos_of(l->committed));
	return !s->has_diverged;
}

static void prove_target(struct world *w, struct standby *s, unsigned p)
{
	uint64_t epoch = s->target->epochs[p];

	if (s->seen[p].epoch != epoch && check_seen(w, s, p) && s->seen[p].epoch != epoch)
		s->target = NULL;
	else
		s->is_proven = epochs_accept_point(s->target, s->seen);
}

static void restart_standby(struct standby *s)
{
	for (unsigned p = 0; p < PARTITIONS; p++) {
		s->held[p] = s->applied[p];
		s->seen[p] = s->point != NULL ? epoch_pos_of_point(s->point, p)
					      : epoch_pos_of(s->applied[p]);
	}
}

static void fetch_entries(struct world *w, struct standby *s, unsigned p)
{
	const struct leader *l = &w->leaders[p];
	Tm__ReadStandby read = TM__READ_STANDBY__INIT;

	if (!check_seen(w, s, p))
		return;
	read.seq = s->held[p]->pos.seq.v;
	read.version = s->held[p]->pos.version;
	read.sum = s->held[p]->sum;
	const struct entry *own = entry_at(l->last, read.seq);
	Tm__StandbyAnswer__Verdict verdict =
		standby_compare(&read, offered(l), read.seq >= l->truncated ? own->pos.version : 0,
				read.seq > l->truncated ? own->sum : 0);

	if (verdict == TM__STANDBY_ANSWER__VERDICT__DIVERGED) {
		s->has_diverged = true;
	} else if (verdict == TM__STANDBY_ANSWER__VERDICT__GONE || read.seq < l->truncated) {
		s->held[p] = NULL;
	} else {
		expect(w, own == s->held[p], "the standby's log mixes two histories");
		s->held[p] = entry_at(l->last, MIN(s->target->seqs[p], offered(l).v));
	}
}

static void check_promotion(struct world *w, const struct standby *s)
{
	for (unsigned p = 0; p < PARTITIONS; p++) {
		const struct entry *applied = s->applied[p];

		assert(applied != NULL);
		expect(w, applied->committed_ms != 0, "an entry was never committed");
		if (w->has_lost && w->scenario == ROLLBACK)
			continue; /* the main site itself is inconsistent */
		for (const struct entry *e = applied; e != NULL; e = e->previous)
			expect(w,
			       e->cause == NULL ||
				       includes(s->applied[e->cause->partition], e->cause),
			       "a step of a move or a rename lacks the step before it");
		for (const struct entry *e = w->leaders[p].committed;
		     e->pos.seq.v > applied->pos.seq.v; e = e->previous)
			expect(w, e->committed_ms >= s->point->time_ms,
			       "a change from before the printed time is missing");
	}
}

static void end_round(struct world *w, struct standby *s)
{
	Tm__SyncPoint *target = g_steal_pointer(&s->target);
	struct log_pos held[PARTITIONS];

	get_held(s, held);
	bool has_reached = standby_has_reached(target, held);

	if (!has_reached && !standby_applies_early(s->point))
		return;
	for (unsigned p = 0; p < PARTITIONS; p++) {
		if (s->held[p] == NULL)
			continue;
		expect(w, includes(s->held[p], s->applied[p]), "the standby has discarded mail");
		s->applied[p] = s->held[p];
	}
	if (has_reached) {
		s->point = target;
		w->points++;
	}
	if (s->point != NULL)
		check_promotion(w, s);
	if (has_reached && w->scenario == SWITCH && w->now_ms > STEPS / 4)
		advance_switch(w, s);
}

static void step_standby(struct world *w, struct standby *s, unsigned p)
{
	if (s->has_diverged || s->has_taken_over || w->now_ms < w->link_returns_ms)
		return;
	if (s->target == NULL)
		step_poll(w, s, p);
	else if (!s->is_proven)
		prove_target(w, s, p);
	else if (s->held[p] == NULL)
		s->held[p] = check_seen(w, s, p) ? w->leaders[p].committed : NULL;
	else if (s->held[p]->pos.seq.v < s->target->seqs[p])
		fetch_entries(w, s, p);
	else if (below(w, 6) == 0)
		end_round(w, s);
}

/* ---- the world ---- */

static void inject_fault(struct world *w, struct leader *l)
{
	bool may_lose = w->scenario == ACCEPTED_LOSS || w->scenario == ROLLBACK;
	unsigned fault = below(w, 8);

	if (fault == 0) {
		fail_over(w, l);
	} else if (fault <= 2 && (w->scenario != ROLLBACK || w->knows_epochs)) {
		l->truncated = l->committed->pos.seq.v;
	} else if (fault == 3) { /* the link breaks */
		end_polls(w, &w->standby);
		w->standby.target = NULL;
		if (below(w, 4) == 0)
			restart_standby(&w->standby);
	} else if (fault == 4 && may_lose && w->now_ms > STEPS / 2 && w->standby.point != NULL &&
		   w->now_ms >= w->link_returns_ms) {
		lose_entries(w, l);
		if (w->scenario == ROLLBACK && below(w, 2) == 0) /* the log can move on */
			w->link_returns_ms = w->now_ms + below(w, STEPS / 4);
	} else if (fault == 5 && w->scenario == SWITCH && below(w, 4) == 0) {
		cancel_switch(w);
	} else if (fault == 6) {
		deliver_request(w, &w->standby.requests[below(w, 2)]);
	}
}

static void step_world(struct world *w)
{
	unsigned p = below(w, PARTITIONS), dice = below(w, 100);
	const struct standby *s = &w->standby;

	if (dice < 25)
		step_client(w, &w->clients[below(w, CLIENTS)]);
	else if (dice < 50)
		commit(w, &w->leaders[p]);
	else if (dice < 80)
		step_standby(w, &w->standby, p);
	else if (dice < 97)
		deliver_write(w, &w->writes[below(w, WRITES_MAX)]);
	else
		inject_fault(w, &w->leaders[p]);
	expect(w, !s->has_diverged || w->has_lost, "the standby has stopped without a loss");
	expect(w,
	       !s->has_taken_over ||
		       w->leaders[p].committed->row.phase == TM__SITE_PHASE__SITE_RETIRED,
	       "both sites are in use");
	expect(w, !s->has_taken_over || s->applied[p] == w->leaders[p].committed,
	       "the switch has lost an entry");
}

static bool run_seed(uint64_t seed, char why[static SIM_WHY_BYTES])
{
	struct world w = { .random = g_rand_new_with_seed((guint32)seed),
			   .scenario = (enum scenario)(seed % SCENARIOS) };
	struct entry empty[PARTITIONS];
	/* Some sites never get epochs. Only their logs reveal a rollback, so they retain them. */
	int64_t finalized_ms = below(&w, 3) == 0 ? STEPS : below(&w, STEPS / 2);

	arena_init(&w.arena);
	for (unsigned p = 0; p < PARTITIONS; p++) {
		empty[p] = (struct entry){ .partition = p, .committed_ms = 1, .row.history = 1 };
		w.leaders[p] = (struct leader){ &empty[p], &empty[p], .version = 1 };
		w.standby.applied[p] = w.standby.held[p] = &empty[p];
	}
	for (w.now_ms = 2; w.now_ms < STEPS && w.failure == NULL; w.now_ms++) {
		w.knows_epochs = w.now_ms >= finalized_ms;
		step_world(&w);
	}
	expect(&w, w.points > 0, "the standby has never reached a point");
	if (w.failure != NULL)
		(void)g_strlcpy(why, w.failure, SIM_WHY_BYTES);
	arena_free(&w.arena);
	g_rand_free(w.random);
	return w.failure == NULL;
}

int main(int argc, char **argv)
{
	return sim_seeds_main(argc, argv, run_seed);
}
