/* cmd_mailbox.c: CREATE (and CREATE-SPECIAL-USE, RFC 6154), DELETE, SUBSCRIBE, UNSUBSCRIBE: one op
 * each; evaluation decides.
 *
 * Steps: create_run() sends the op and on_created() answers; so do delete_run() and on_deleted(),
 * subscribe() and on_subscribed(). */
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/list_line.h"
#include "server/imap/session/notify.h"
#include "server/imap/session/place.h"
#include "server/imap/session/seen.h"

/* ---- CREATE ---- */

static void on_created(struct session *s, struct command *c, const Tm__OpResult *r)
{
	struct buf *text = &session_scratch(s)->text;

	if (session_ends_with(s, r->outcome, false))
		return;
	if (r->outcome != TM__OUTCOME__DONE || r->what_case != TM__OP_RESULT__WHAT_MAILBOX) {
		answer_failed(s, r->outcome, r->text, ABOUT_MAILBOX);
		return;
	}
	notify_own_created(s, s->dialog.op.op.account, s->dialog.op.op.create_mailbox->name,
			   r->mailbox->mailbox, r->mailbox->uidvalidity);
	buf_reset(text);
	buf_puts(text, "MAILBOXID (");
	answer_put_mailbox_id(s, text, s->dialog.op.op.account, r->mailbox->mailbox);
	buf_putc(text, ')');
	list_line_end(s, c->state,
		      &(struct list_line){ .name = &c->imap->u.create.mailbox,
					   .code = answer_keep(c, text),
					   .text = "CREATE completed" });
}

void create_run(struct session *s, struct command *c)
{
	const struct args_create *a = &c->imap->u.create;
	Tm__CreateMailbox *what = arena_alloc(&c->arena, sizeof(*what));
	struct place *place = arena_alloc(&c->arena, sizeof(*place));
	Tm__Op *op;

	c->state = place;
	if (a->mailbox.fault != MAILBOX_NAME_GOOD) {
		answer_bad_name(s, &a->mailbox);
		return;
	}
	if (a->unknown_use ||
	    ((a->special_use & USE_IMPORTANT) != 0 && !session_knows(s, FEATURE_ATOMIC_SET))) {
		session_answer(s, RESPONSE_NO, "USEATTR", "Unknown special use");
		return;
	}
	*place = place_of(s, a->mailbox.utf8, &c->arena);
	if (place->name == NULL) {
		answer_no_level(s);
		return;
	}
	tm__create_mailbox__init(what);
	what->name = (char *)(uintptr_t)place->name;
	what->special_use = a->special_use;
	op = session_op_to(s, place->account);
	op->what_case = TM__OP__WHAT_CREATE_MAILBOX;
	op->create_mailbox = what;
	session_send_op(s, on_created);
}

/* ---- DELETE ---- */

/* One's own selected mailbox: OK [CLOSED], then OK (M3). */
static void on_deleted(struct session *s, struct command *c, const Tm__OpResult *r)
{
	bool own = r->what_case == TM__OP_RESULT__WHAT_MAILBOX &&
		   session_has_selected(s, s->dialog.op.op.account, r->mailbox->mailbox);

	if (session_ends_with(s, r->outcome, false))
		return;
	if (r->outcome != TM__OUTCOME__DONE) {
		answer_failed(s, r->outcome, r->text, ABOUT_MAILBOX);
		return;
	}
	notify_own_deleted(s, s->dialog.op.op.account, s->dialog.op.op.delete_mailbox->name);
	seen_change(s, s->dialog.op.op.account,
		    &(struct seen){ .what = "folder-deleted",
				    .mailbox = s->dialog.op.op.delete_mailbox->name });
	if (own) {
		response_status(session_out(s), (struct span){ 0 }, RESPONSE_OK, "CLOSED",
				"The selected mailbox was deleted");
		session_unselect(s);
	}
	if (s->rev2 && mailbox_name_differs(&c->imap->u.mailbox.mailbox))
		list_line_put(s, &c->imap->u.mailbox.mailbox, (struct span){ 0 }, NULL);
	session_answer(s, RESPONSE_OK, NULL, "DELETE completed");
}

void delete_run(struct session *s, struct command *c)
{
	const struct mailbox_name *name = &c->imap->u.mailbox.mailbox;
	Tm__DeleteMailbox *what = arena_alloc(&c->arena, sizeof(*what));
	Tm__Op *op;

	if (name->fault != MAILBOX_NAME_GOOD) {
		answer_bad_name(s, name);
		return;
	}
	struct place place = place_of(s, name->utf8, &c->arena);
	if (place.name == NULL) {
		answer_no_place(s);
		return;
	}
	tm__delete_mailbox__init(what);
	what->name = (char *)(uintptr_t)place.name;
	op = session_op_to(s, place.account);
	op->what_case = TM__OP__WHAT_DELETE_MAILBOX;
	op->delete_mailbox = what;
	session_send_op(s, on_deleted);
}

/* ---- SUBSCRIBE, UNSUBSCRIBE ---- */

static void on_subscribed(struct session *s, struct command *c, const Tm__OpResult *r)
{
	if (session_ends_with(s, r->outcome, false))
		return;
	if (r->outcome != TM__OUTCOME__DONE) {
		answer_failed(s, r->outcome, r->text, ABOUT_MAILBOX);
		return;
	}
	notify_own_subscribed(s, arena_strdup(&c->arena, c->imap->u.mailbox.mailbox.utf8),
			      s->dialog.op.op.subscribe->on);
	session_answer(s, RESPONSE_OK, NULL,
		       c->imap->kind == CMD_SUBSCRIBE ? "SUBSCRIBE completed"
						      : "UNSUBSCRIBE completed");
}

/* Also of names that do not exist (RFC 3501 6.3.6). */
static void subscribe(struct session *s, struct command *c, bool on)
{
	const struct mailbox_name *name = &c->imap->u.mailbox.mailbox;
	Tm__Subscribe *what = arena_alloc(&c->arena, sizeof(*what));
	Tm__Op *op;

	if (name->fault != MAILBOX_NAME_GOOD) {
		answer_bad_name(s, name);
		return;
	}
	tm__subscribe__init(what);
	what->name = (char *)(uintptr_t)place_subscription(s, name->utf8, &c->arena);
	if (what->name == NULL) {
		answer_no_place(s);
		return;
	}
	what->on = on;
	op = session_op(s);
	op->what_case = TM__OP__WHAT_SUBSCRIBE;
	op->subscribe = what;
	session_send_op(s, on_subscribed);
}

void subscribe_run(struct session *s, struct command *c)
{
	subscribe(s, c, true);
}

void unsubscribe_run(struct session *s, struct command *c)
{
	subscribe(s, c, false);
}
