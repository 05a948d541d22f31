/* ask.c: a question goes to its loop, if it is not there already, and over a line to the router:
 *
 *	ask_op() ... ask_send_op() -> [to_loop] -> begin() -> front_op() -> on_op_done() -> callback
 *
 * Whose fate is unknown keeps its line, which lingers until the router is done with it; what is
 * asked next gets another one, and so another client id (rule O3). */
#include "server/front/ask.h"

#include "server/front/front.h"
#include "storage/base/mem.h"

#include <assert.h>

#define ASK_MAGIC 0xa5c0f70bu

/* A client and what it asks. In the arena. */
struct line {
	struct front_client client; /* first; on the front from its first question on */
	struct ask *ask;
	struct op_call op;
	struct read_call read;
	bool is_op;
	bool has_given_id; /* ask_as_client() applies to this question */
	bool has_own_id;   /* client.id was drawn for this line */
	client_id given_id;
};

struct saved_op {
	Tm__Op op; /* first */
	enum feature needs;
};

struct ask {
	uint32_t magic;
	struct loop *loop;
	struct arena arena;
	struct line *line;  /* of the question; NULL: there is none yet */
	enum feature needs; /* 0: all nodes know the question */
	ask_op_then *op_then;
	ask_read_then *read_then;
	void *data;
	bool every_frame;
	uint32_t within_ms;  /* 0: the router's deadline applies */
	uint64_t command_ms; /* AK5; 0: not known yet */
	bool is_late;
	struct loop_alarm deadline;

	bool waits;         /* a callback is due */
	bool calling;       /* it is on the stack */
	bool is_held;       /* see ask_hold() */
	bool loop_is_gone;  /* before it took the question */
	unsigned under_way; /* questions that will come back here, with or without a callback */
	struct message to_loop;
	struct loop_deferred refused;
};

static struct ask *ask_checked(struct ask *a)
{
	assert(a != NULL && a->magic == ASK_MAGIC);
	return a;
}

static void free_if_over(struct ask *a)
{
	if (a->waits || a->calling || a->is_held || a->under_way > 0)
		return;
	if (a->line != NULL)
		front_client_done(&a->line->client);
	arena_wipe(&a->arena);
	a->magic = 0;
	free(a);
}

/* ---- answers ---- */

static void tell_result(struct ask *a, const Tm__OpResult *r)
{
	if (!a->waits)
		return;
	a->waits = false;
	a->calling = true;
	if (a->op_then != NULL)
		a->op_then(a->data, a, r);
	a->calling = false;
}

static void tell_frame(struct ask *a, const Tm__ReadFrame *f)
{
	if (!a->waits || !(f->end || a->every_frame))
		return;
	a->waits = !f->end;
	a->calling = true;
	a->read_then(a->data, a, f);
	a->calling = false;
}

static void tell_outcome(struct ask *a, Tm__Outcome outcome)
{
	Tm__OpResult result = TM__OP_RESULT__INIT;
	Tm__ReadFrame frame = TM__READ_FRAME__INIT;

	result.outcome = frame.outcome = outcome;
	frame.end = true;
	if (a->line->is_op)
		tell_result(a, &result);
	else
		tell_frame(a, &frame);
}

static void on_op_done(struct front_client *k, struct op_call *c, const Tm__OpResult *r)
{
	struct line *l = (struct line *)k;
	struct ask *a = ask_checked(l->ask);
	(void)c;

	a->under_way--;
	if (l == a->line)
		tell_result(a, r);
	else
		front_client_done(&l->client);
	free_if_over(a);
}

static void on_op_late(struct front_client *k, struct op_call *c)
{
	struct ask *a = ask_checked(((struct line *)k)->ask);
	Tm__OpResult unknown = TM__OP_RESULT__INIT;
	(void)c;

	unknown.outcome = TM__OUTCOME__UNKNOWN_FATE;
	a->line = NULL;
	tell_result(a, &unknown);
}

static void on_frame(struct front_client *k, struct read_call *c, const Tm__ReadFrame *f)
{
	struct ask *a = ask_checked(((struct line *)k)->ask);

	a->under_way -= f->end ? 1 : 0;
	if (f->end && a->within_ms != 0)
		loop_alarm_clear(a->loop, &a->deadline);
	if (!a->is_late)
		tell_frame(a, f);
	else if (f->end)
		tell_outcome(a, TM__OUTCOME__UNAVAILABLE);
	if (f->end)
		free_if_over(a);
	else
		front_read_credit(k, c, 1);
}

static const struct front_client_ops line_ops = {
	.op_done = on_op_done,
	.op_late = on_op_late,
	.read_frame = on_frame,
};

/* ---- to the loop, and to the router ---- */

static void on_refused(struct loop_deferred *d)
{
	struct ask *a = ask_checked((struct ask *)((char *)d - offsetof(struct ask, refused)));

	a->under_way--;
	tell_outcome(a, TM__OUTCOME__CANNOT);
	free_if_over(a);
}

static void on_deadline(struct loop_alarm *alarm)
{
	struct ask *a = ask_checked((struct ask *)((char *)alarm - offsetof(struct ask, deadline)));

	a->is_late = true;
	front_read_cancel(&a->line->client, &a->line->read);
}

static void begin(struct ask *a)
{
	struct front *f = front_of(a->loop);
	struct line *l = a->line;

	if (!router_knows(front_router(f), a->needs) || (!a->waits && !l->is_op)) {
		loop_defer(a->loop, &a->refused, on_refused);
		return;
	}
	if (l->client.front == NULL)
		front_client_init(&l->client, f, &line_ops, (client_id){ { 0 } });
	if (a->command_ms == 0)
		a->command_ms = front_command(f);
	l->client.command_ms = a->command_ms;
	if (!l->is_op) {
		if (a->within_ms != 0)
			loop_alarm_set(a->loop, &a->deadline, a->within_ms, on_deadline);
		front_read(&l->client, &l->read);
		return;
	}
	if (l->has_given_id || !l->has_own_id) { /* reads need no id */
		l->client.id = l->has_given_id ? l->given_id : client_id_draw();
		l->client.last_number = 0;
		l->has_own_id = !l->has_given_id;
	}
	front_op(&l->client, &l->op);
}

static struct ask *ask_of_message(struct message *m)
{
	return ask_checked((struct ask *)((char *)m - offsetof(struct ask, to_loop)));
}

static void on_loop(struct message *m, void *receiver)
{
	(void)receiver;
	begin(ask_of_message(m));
}

static void on_loop_gone(struct message *m)
{
	struct ask *a = ask_of_message(m);

	a->under_way--;
	a->loop_is_gone = true;
	do {
		tell_outcome(a, TM__OUTCOME__UNAVAILABLE);
	} while (a->waits); /* it has asked further */
	free_if_over(a);
}

/* Whoever asks from another thread is bounded itself (a request), so the inbox takes it always. */
static void send(struct ask *a, void *data)
{
	assert(a->line != NULL && !a->waits);
	a->data = data;
	a->waits = true;
	if (a->loop_is_gone)
		return;
	a->under_way++;
	if (loop_runs_here(a->loop)) {
		begin(a);
		return;
	}
	a->to_loop = (struct message){ .deliver = on_loop, .drop = on_loop_gone };
	inbox_force_one(loop_inbox(a->loop), &a->to_loop);
}

/* ---- from outside ---- */

struct ask *ask_new(struct loop *l)
{
	struct ask *a = mem_zalloc(1, sizeof(*a));

	a->magic = ASK_MAGIC;
	a->loop = l;
	arena_init(&a->arena);
	return a;
}

struct arena *ask_arena(struct ask *a)
{
	return &ask_checked(a)->arena;
}

static struct line *line_for(struct ask *a, bool is_op)
{
	assert(!ask_checked(a)->waits); /* one after the other */
	if (a->line == NULL) {
		a->line = arena_zalloc(&a->arena, sizeof(*a->line));
		a->line->ask = a;
	}
	a->line->is_op = is_op;
	a->line->has_given_id = false;
	a->needs = 0;
	a->within_ms = 0;
	a->is_late = false;
	return a->line;
}

Tm__Op *ask_op(struct ask *a, const char *account, Tm__Op__WhatCase what)
{
	struct line *l = line_for(a, true);
	Tm__Op *op = &l->op.op;

	l->op = (struct op_call){ 0 };
	tm__op__init(op);
	op->account = arena_strdup(&a->arena, span_str(account));
	op->what_case = what;
	arena_add_member(&a->arena, &op->base, what);
	return op;
}

Tm__Read *ask_read(struct ask *a, const char *account, Tm__Read__WhatCase what)
{
	struct line *l = line_for(a, false);
	Tm__Read *read = &l->read.read;

	l->read = (struct read_call){ 0 };
	tm__read__init(read);
	if (account != NULL)
		read->account = arena_strdup(&a->arena, span_str(account));
	read->what_case = what;
	if (what != TM__READ__WHAT__NOT_SET)
		arena_add_member(&a->arena, &read->base, what);
	return read;
}

partition_id ask_partition_of(struct ask *a, const char *account)
{
	return router_partition(front_router(front_of(a->loop)), account);
}

void ask_needs(struct ask *a, enum feature f)
{
	ask_checked(a)->needs = f;
}

void ask_as_client(struct ask *a, client_id id)
{
	assert(ask_checked(a)->line->is_op);
	a->line->has_given_id = true;
	a->line->given_id = id;
}

Tm__Op *ask_save_op(struct ask *a)
{
	struct saved_op *saved = arena_alloc(ask_arena(a), sizeof(*saved));

	assert(a->line->is_op && !a->waits);
	*saved = (struct saved_op){ a->line->op.op, a->needs };
	return &saved->op;
}

Tm__Op *ask_restore_op(struct ask *a, const Tm__Op *saved)
{
	struct line *l = line_for(a, true);

	l->op = (struct op_call){ .op = *saved };
	a->needs = ((const struct saved_op *)saved)->needs;
	return &l->op.op;
}

struct loop *ask_loop(const struct ask *a)
{
	return a->loop;
}

void ask_within(struct ask *a, uint32_t ms)
{
	ask_checked(a)->within_ms = ms;
}

void ask_for_command(struct ask *a, uint64_t command_ms)
{
	ask_checked(a)->command_ms = command_ms;
}

void ask_send_op(struct ask *a, ask_op_then *then, void *data)
{
	assert(ask_checked(a)->line->is_op);
	a->op_then = then;
	send(a, data);
}

static void send_read(struct ask *a, ask_read_then *then, void *data, bool every_frame)
{
	assert(!ask_checked(a)->line->is_op);
	a->read_then = then;
	a->every_frame = every_frame;
	send(a, data);
}

void ask_send_read(struct ask *a, ask_read_then *then, void *data)
{
	send_read(a, then, data, false);
}

void ask_send_frames(struct ask *a, ask_read_then *then, void *data)
{
	send_read(a, then, data, true);
}

void ask_hold(struct ask *a)
{
	assert(!ask_checked(a)->is_held);
	a->is_held = true;
}

void ask_release(struct ask *a)
{
	assert(ask_checked(a)->is_held);
	a->is_held = false;
	free_if_over(a);
}

void ask_drop(struct ask **a)
{
	struct ask *gone = *a;

	*a = NULL;
	if (gone == NULL)
		return;
	ask_checked(gone)->waits = false;
	if (gone->line != NULL && gone->line->read.outstanding)
		front_read_cancel(&gone->line->client, &gone->line->read);
	free_if_over(gone);
}
