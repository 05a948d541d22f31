/* dialog_ask.c: what a dialog asks the leaders of accounts, and their answers. */
#include "server/dialog/dialog_private.h"
#include "server/directory/members.h"
#include "storage/base/prefetch.h"

#include <assert.h>

/* The client's own login is refused: the account has other credentials, or is gone (DI4). */
static bool is_signed_out(const struct dialog *d, const Tm__Asker *asker, Tm__Outcome outcome)
{
	return asker == &d->who.asker &&
	       (outcome == TM__OUTCOME__SIGNED_OUT || outcome == TM__OUTCOME__NO_ACCOUNT);
}

static Tm__Asker *asker_of(struct dialog *d)
{
	return d->who.account != NULL ? &d->who.asker : NULL;
}

/* ---- ops ---- */

Tm__Op *dialog_op_on(struct dialog *d, const char *account, Tm__Asker *asker)
{
	assert(d->op_then == NULL);
	tm__op__init(&d->op.op);
	d->op.op.account = (char *)(uintptr_t)account;
	d->op.op.asker = asker;
	d->op.next_read = NULL;
	return &d->op.op;
}

Tm__Op *dialog_op(struct dialog *d, Tm__Op__WhatCase what)
{
	Tm__Op *op = dialog_op_on(d, d->who.account, asker_of(d));

	op->what_case = what;
	arena_add_member(&d->arena, &op->base, what);
	return op;
}

Tm__Visitor *dialog_caller(struct dialog *d)
{
	return visitor_caller(&d->who, d->conn, d->id);
}

client_id dialog_client_id(struct dialog *d)
{
	if (client_id_eq(d->client.id, (client_id){ { 0 } }))
		d->client.id = client_id_draw();
	return d->client.id;
}

void dialog_send_op(struct dialog *d, dialog_op_then *then)
{
	assert(d->op_then == NULL && d->op.op.what_case != TM__OP__WHAT__NOT_SET);
	(void)dialog_client_id(d);
	d->client.who = dialog_caller(d);
	d->op_then = then;
	front_op(&d->client, &d->op);
}

void dialog_on_op_done(struct front_client *k, struct op_call *c, const Tm__OpResult *r)
{
	enum { COMMAND_BYTES = 1024 };
	struct dialog *d = dialog_of_client(k);
	dialog_op_then *then = d->op_then;
	bool signed_out = is_signed_out(d, c->op.asker, r->outcome);

	assert(c == &d->op && then != NULL);
	prefetch(d->arena.blocks, COMMAND_BYTES);
	if (d->conn != NULL)
		conn_prefetch(d->conn);
	if (signed_out)
		dialog_bye(d, DIALOG_SIGNED_OUT);
	d->op_then = NULL;
	dialog_enter(d);
	if (!signed_out)
		then(d, r);
	dialog_leave(d);
}

static void on_member_op(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct dialog *d = data;

	(void)a;
	d->client.outstanding--;
	dialog_on_op_done(&d->client, &d->op, r);
}

/* The op is copied, because the router may need it for longer than the dialog waits. */
void dialog_send_member_op(struct dialog *d, dialog_op_then *then)
{
	struct ask *a = ask_new(d->loop);
	const Tm__Op *op = arena_copy_message(ask_arena(a), &d->op.op.base);

	assert(d->op_then == NULL);
	*ask_op(a, op->account, op->what_case) = *op;
	d->op_then = then;
	d->client.outstanding++; /* the dialog lingers until the answer */
	member_send_op(a, on_member_op, d);
}

/* Its answer would be a lie, whatever it said. */
void dialog_on_op_late(struct front_client *k, struct op_call *c)
{
	(void)c;
	dialog_bye(dialog_of_client(k), DIALOG_UNKNOWN);
}

/* ---- reads ---- */

Tm__Read *dialog_read_of(struct dialog *d, const char *account, Tm__Asker *asker)
{
	assert(d->read_then == NULL);
	tm__read__init(&d->read.read);
	d->read.read.account = (char *)(uintptr_t)account;
	d->read.read.asker = asker;
	return &d->read.read;
}

Tm__Read *dialog_read(struct dialog *d, Tm__Read__WhatCase what)
{
	Tm__Read *read = dialog_read_of(d, d->who.account, asker_of(d));

	read->what_case = what;
	if (what != TM__READ__WHAT__NOT_SET) /* else only the changes are wanted */
		arena_add_member(&d->arena, &read->base, what);
	return read;
}

void dialog_send_read(struct dialog *d, dialog_read_then *then)
{
	assert(d->read_then == NULL);
	d->read_then = then;
	d->owed_credits = 0;
	d->holds_frames = false;
	front_read(&d->client, &d->read);
}

void dialog_cancel_read(struct dialog *d)
{
	assert(d->read_then != NULL);
	front_read_cancel(&d->client, &d->read);
}

void dialog_drop_read(struct dialog *d)
{
	if (d->read_then != NULL)
		dialog_cancel_read(d);
}

static void on_last_frame(struct dialog *d, const Tm__ReadFrame *f)
{
	dialog_read_then *then = d->read_then;

	if (is_signed_out(d, d->read.read.asker, f->outcome))
		dialog_bye(d, DIALOG_SIGNED_OUT);
	d->read_then = NULL;
	dialog_enter(d);
	if (dialog_is_heard(d))
		then(d, f);
	dialog_leave(d);
}

void dialog_on_read_frame(struct front_client *k, struct read_call *c, const Tm__ReadFrame *f)
{
	struct dialog *d = dialog_of_client(k);

	assert(c == &d->read && d->read_then != NULL);
	if (f->end) {
		on_last_frame(d, f);
		return;
	}
	if (!dialog_is_heard(d))
		return;
	dialog_enter(d);
	d->owed_credits++;
	d->read_then(d, f); /* the last frame may come meanwhile */
	dialog_give_owed_credits(d);
	dialog_leave(d);
}

/* ---- frames ---- */

void dialog_give_owed_credits(struct dialog *d)
{
	if (d->owed_credits == 0 || d->holds_frames || !dialog_is_heard(d) || conn_is_full(d->conn))
		return;
	if (d->read_then != NULL)
		front_read_credit(&d->client, &d->read, d->owed_credits);
	d->owed_credits = 0;
}

void dialog_hold_frames(struct dialog *d)
{
	d->holds_frames = true;
}

void dialog_want_frames(struct dialog *d)
{
	d->holds_frames = false;
	dialog_give_owed_credits(d);
}
