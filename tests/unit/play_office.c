#include "tests/unit/play_office.h"

#include "tests/unit/play_node.h"

#include "server/front/front.h"
#include "storage/base/arena.h"

#include <assert.h>
#include <glib.h>

/* An answer on its way to a session. */
struct letter {
	struct letter *next;
	void *front;
	struct op_call *op; /* or */
	struct read_call *read;
	void *facts; /* Tm__OpResult or Tm__ReadFrame, of a memory of its own */
	struct arena arena;
};

/* Whom an op's answer is for, if it is no session. */
struct recipient {
	void (*done)(struct op_call *c, const Tm__OpResult *r);
};

static struct {
	struct letter *first;
	GHashTable *others; /* struct op_call * -> struct recipient * */
	bool hold;
	int fail_nth;
	Tm__Outcome fail_with, fail_read;
	unsigned fail_read_frame;
	void (*after_op)(void);
	void (*after_news)(void);
	unsigned frame_messages, frames_sent, ops_done;
	struct read_call *broken; /* what still comes of it is thrown away, but the end */
	Tm__Outcome broken_with;
} o;

/* ---- letters ---- */

static struct letter *letter_new(void *front, const ProtobufCMessage *facts)
{
	struct letter *l = g_new0(struct letter, 1);

	arena_init(&l->arena);
	l->front = front;
	l->facts = arena_copy_message(&l->arena, facts);
	return l;
}

static void letter_free(struct letter *l)
{
	arena_free(&l->arena);
	g_free(l);
}

static void post(struct letter *l)
{
	struct letter **at = &o.first;

	while (*at != NULL)
		at = &(*at)->next;
	*at = l;
}

static void post_op(void *front, struct op_call *c, const Tm__OpResult *r)
{
	struct letter *l = letter_new(front, &r->base);

	l->op = c;
	post(l);
}

/* The router's room asked itself: for chunks of a large mail, and moves to other accounts. */
static void post_own_op(struct op_call *c, const Tm__OpResult *r)
{
	post_op(NULL, c, r);
}

static void post_read(void *front, struct read_call *c, const Tm__ReadFrame *f)
{
	struct letter *l = letter_new(front, &f->base);

	l->read = c;
	post(l);
}

/* The leader may have sent them in smaller frames. */
static void post_frame(void *front, struct read_call *c, const Tm__ReadFrame *f)
{
	Tm__ReadFrame part = *f;

	while (o.frame_messages > 0 && part.n_pieces > o.frame_messages) {
		Tm__ReadFrame one = part;

		one.n_pieces = o.frame_messages;
		one.end = false;
		post_read(front, c, &one);
		part.pieces += o.frame_messages;
		part.n_pieces -= o.frame_messages;
		part.changes = NULL;
		part.has_vanished = false;
	}
	post_read(front, c, &part);
}

static bool is_claim(const struct op_call *c)
{
	return c->op.what_case == TM__OP__WHAT_CLAIM_RECENT;
}

static bool is_login(const struct read_call *c)
{
	return c->read.what_case == TM__READ__WHAT_ACCOUNT_ROW && c->read.asker == NULL;
}

void __real_router_op(struct router *r, struct op_call *c);
void __wrap_router_op(struct router *r, struct op_call *c);
void __real_router_read_cancel(struct router *r, struct read_call *c);
void __wrap_router_read_cancel(struct router *r, struct read_call *c);

void __wrap_router_op(struct router *r, struct op_call *c)
{
	Tm__OpResult result = TM__OP_RESULT__INIT;

	if (c->done != NULL) {
		g_hash_table_insert(o.others, c, g_memdup2(&c->done, sizeof(struct recipient)));
		c->done = post_own_op;
	}
	if (is_claim(c) || o.fail_nth < 0 || o.fail_nth-- > 0) {
		__real_router_op(r, c);
		return;
	}
	result.outcome = o.fail_with;
	post_op(c->done != NULL ? NULL : ((struct front_client *)c->owner)->front, c, &result);
}

void play_office_pass(struct router *r, struct op_call *c)
{
	__real_router_op(r, c);
}

/* But for its end nothing comes of it any more. */
void __wrap_router_read_cancel(struct router *r, struct read_call *c)
{
	for (struct letter *l = o.first; l != NULL; l = l->next)
		if (l->read == c) {
			Tm__ReadFrame *f = l->facts;
			Tm__ReadFrame bare = TM__READ_FRAME__INIT;

			bare.end = f->end;
			*f = bare;
		}
	__real_router_read_cancel(r, c);
}

/* Another client acts before this is known. */
static void let_others_act(void (**who)(void))
{
	void (*act)(void) = *who;

	*who = NULL;
	if (act != NULL)
		act();
}

static void deliver_op(const struct letter *l)
{
	o.ops_done++;
	if (!is_claim(l->op))
		let_others_act(&o.after_op);
	if (l->front != NULL) {
		front_sink()->op_done(l->front, l->op, l->facts);
		return;
	}
	l->op->done = ((struct recipient *)g_hash_table_lookup(o.others, l->op))->done;
	g_hash_table_remove(o.others, l->op);
	l->op->done(l->op, l->facts);
}

/* The frame at which a read breaks off: what is left of it is not wanted. */
static void break_off(const struct letter *l)
{
	o.broken = l->read;
	o.broken_with = o.fail_read;
	o.fail_read = TM__OUTCOME__DONE;
	if (!((Tm__ReadFrame *)l->facts)->end)
		router_read_cancel(front_router(l->front), l->read);
}

static void deliver_frame(const struct letter *l)
{
	Tm__ReadFrame *f = l->facts;
	Tm__ReadFrame failed = TM__READ_FRAME__INIT;

	if (l->read->read.what_case == TM__READ__WHAT__NOT_SET)
		let_others_act(&o.after_news);
	if (!is_login(l->read) && l->read != o.broken && o.fail_read != TM__OUTCOME__DONE &&
	    o.fail_read_frame-- == 0)
		break_off(l);
	if (l->read == o.broken) {
		if (!f->end)
			return;
		o.broken = NULL;
		failed.end = true;
		failed.outcome = o.broken_with;
		f = &failed;
	}
	o.frames_sent++;
	front_sink()->read_frame(l->front, l->read, f);
}

static void deliver(struct letter *l)
{
	o.first = l->next;
	if (l->op != NULL)
		deliver_op(l);
	else
		deliver_frame(l);
	letter_free(l);
}

void fake_run(void)
{
	play_node_work();
	while (!o.hold && o.first != NULL) {
		deliver(o.first);
		play_node_work();
	}
}

static void forward_late(void *front, struct op_call *c)
{
	front_sink()->op_late(front, c);
}

static void forward_change(void *front, partition_id p, mailbox_id m, modseq newest,
			   uint64_t reader)
{
	front_sink()->mailbox_changed(front, p, m, newest, reader);
}

static void forward_sign_out(void *front, partition_id p, account_id a, uint64_t credentials)
{
	front_sink()->signed_out(front, p, a, credentials);
}

const struct change_sink play_office = {
	.op_done = post_op,
	.op_late = forward_late,
	.read_frame = post_frame,
	.mailbox_changed = forward_change,
	.signed_out = forward_sign_out,
};

/* ---- what a test causes ---- */

void fake_fail_op(unsigned nth, Tm__Outcome outcome)
{
	o.fail_nth = (int)nth;
	o.fail_with = outcome;
}

void fake_fail_read(Tm__Outcome outcome)
{
	fake_fail_read_frame(0, outcome);
}

void fake_fail_read_frame(unsigned nth, Tm__Outcome outcome)
{
	o.fail_read_frame = nth;
	o.fail_read = outcome;
}

void fake_after_op(void (*fn)(void))
{
	o.after_op = fn;
}

void fake_after_news(void (*fn)(void))
{
	o.after_news = fn;
}

void fake_hold(bool on)
{
	o.hold = on;
}

void fake_frame_messages(unsigned messages)
{
	o.frame_messages = messages;
}

unsigned fake_frames_sent(void)
{
	return o.frames_sent;
}

unsigned fake_ops_done(void)
{
	return o.ops_done;
}

void fake_late(void)
{
	play_node_work();
	for (struct letter *l = o.first; l != NULL; l = l->next)
		if (l->op != NULL && l->front != NULL) {
			front_sink()->op_late(l->front, l->op);
			return;
		}
}

/* ---- life ---- */

void play_office_open(void)
{
	memset(&o, 0, sizeof(o));
	o.fail_nth = -1;
	o.others = g_hash_table_new_full(NULL, NULL, NULL, g_free);
}

void play_office_close(void)
{
	assert(o.first == NULL);
	g_hash_table_destroy(o.others);
}
