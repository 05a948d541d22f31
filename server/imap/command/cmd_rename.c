/* cmd_rename.c: RENAME. Of INBOX it makes a new mailbox and moves the messages there (RFC 3501
 * 6.3.5; M4): the op makes the mailbox, the rest is done here, in slices.
 *
 * Steps: rename_run(), on_renamed(); of INBOX also read_inbox() and on_inbox(), then move_slice()
 * and on_moved() in turn until none is left; done() answers. */
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/list_line.h"
#include "server/imap/command/uids.h"
#include "server/imap/session/notify.h"
#include "server/imap/session/place.h"
#include "server/imap/session/seen.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

struct rename_state {
	struct place from, to; /* in the same account */
	uint64_t inbox;
	struct uidset todo;
	Tm__Known known;
};

static void move_slice(struct session *s, struct command *c);

static void release(struct session *s, struct command *c)
{
	struct rename_state *st = c->state;

	(void)s;
	uidset_free(&st->todo);
}

/* INBOX is still there; the new mailbox is not what it was. */
static void done(struct session *s, struct command *c)
{
	const struct args_rename *a = &c->imap->u.rename;
	const struct rename_state *st = c->state;
	struct list_line line = { .name = &a->to, .text = "RENAME completed" };

	if (!mailbox_name_is_inbox(a->from.utf8)) {
		line.old = a->from.raw;
		line.old.bytes -= a->from.trailing_slash;
	}
	list_line_end(s, &st->to, &line);
}

/* ---- of INBOX ---- */

/* What came into INBOX and went meanwhile is left out. */
static void on_moved(struct session *s, struct command *c, const Tm__OpResult *r)
{
	struct rename_state *st = c->state;
	struct uidset *gone = &session_scratch(s)->set;

	if (session_ends_with(s, r->outcome, false))
		return;
	if (r->outcome == TM__OUTCOME__GONE && r->what_case == TM__OP_RESULT__WHAT_UIDS &&
	    r->uids->uids.len > 0) {
		struct uidset *again = &session_scratch(s)->set2;

		if (uidset_decode(uids_span(r->uids->uids), UINT32_MAX, gone) == OK &&
		    uidset_decode(uids_span(s->dialog.op.op.copy->uids), UINT32_MAX, again) == OK) {
			uidset_subtract(again, gone);
			uidset_union(&st->todo, again);
		}
	} else if (r->outcome != TM__OUTCOME__DONE) {
		answer_failed(s, r->outcome, r->text, ABOUT_TARGET);
		return;
	}
	move_slice(s, c);
}

static void move_slice(struct session *s, struct command *c)
{
	struct rename_state *st = c->state;
	struct uidset slice = { 0 };
	Tm__Copy *what;
	Tm__Op *op;

	if (st->todo.count == 0) {
		done(s, c);
		return;
	}
	uidset_take_first(&st->todo, SLICE_MESSAGES, &slice);
	what = arena_alloc(&c->arena, sizeof(*what));
	tm__copy__init(what);
	what->source = st->inbox;
	what->uids = uidset_encode_arena(&slice, &c->arena);
	what->target = (char *)(uintptr_t)st->to.name;
	what->move = true;
	uidset_free(&slice);
	op = session_op_to(s, st->to.account);
	op->what_case = TM__OP__WHAT_COPY;
	op->copy = what;
	session_send_op(s, on_moved);
}

static void on_inbox(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct rename_state *st = c->state;

	if (f->changes != NULL) {
		st->inbox = f->mailbox;
		(void)uidset_decode(uids_all(f->changes), UINT32_MAX, &st->todo);
	}
	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE || st->inbox == 0)
		answer_failed(s, f->outcome, f->text, ABOUT_MAILBOX);
	else
		move_slice(s, c);
}

static void read_inbox(struct session *s, struct command *c)
{
	struct rename_state *st = c->state;
	Tm__Read *r = session_read_of(s, st->from.account);

	tm__known__init(&st->known);
	r->name = (char *)(uintptr_t)st->from.name;
	r->known = &st->known;
	session_send_read(s, on_inbox);
}

/* ---- all ---- */

static void on_renamed(struct session *s, struct command *c, const Tm__OpResult *r)
{
	const struct rename_state *st = c->state;

	if (session_ends_with(s, r->outcome, false))
		return;
	if (r->outcome == TM__OUTCOME__DONE)
		seen_change(s, st->to.account,
			    &(struct seen){ .what = "folder-renamed",
					    .mailbox = st->from.name,
					    .to = st->to.name });
	if (r->outcome != TM__OUTCOME__DONE) {
		answer_failed(s, r->outcome, r->text, ABOUT_MAILBOX);
	} else if (mailbox_name_is_inbox(span_str(st->from.name))) {
		notify_own_created(s, st->to.account, st->to.name, 0, 0);
		read_inbox(s, c);
	} else {
		notify_own_renamed(s, st->to.account, st->from.name, st->to.name);
		done(s, c);
	}
}

void rename_run(struct session *s, struct command *c)
{
	const struct args_rename *a = &c->imap->u.rename;
	Tm__RenameMailbox *what = arena_alloc(&c->arena, sizeof(*what));
	struct rename_state *st = arena_zalloc(&c->arena, sizeof(*st));
	Tm__Op *op;

	c->state = st;
	c->release = release;
	if (a->from.fault != MAILBOX_NAME_GOOD || a->to.fault != MAILBOX_NAME_GOOD) {
		answer_bad_name(s, a->from.fault != MAILBOX_NAME_GOOD ? &a->from : &a->to);
		return;
	}
	st->from = place_of(s, a->from.utf8, &c->arena);
	st->to = place_of(s, a->to.utf8, &c->arena);
	if (st->from.name == NULL) {
		answer_no_place(s);
		return;
	}
	if (st->to.name == NULL) {
		answer_no_level(s);
		return;
	}
	if (strcmp(st->from.account, st->to.account) != 0) {
		session_answer(s, RESPONSE_NO, "CANNOT",
			       "Mailboxes cannot be moved to another account");
		return;
	}
	tm__rename_mailbox__init(what);
	what->from = (char *)(uintptr_t)st->from.name;
	what->to = (char *)(uintptr_t)st->to.name;
	op = session_op_to(s, st->to.account);
	op->what_case = TM__OP__WHAT_RENAME_MAILBOX;
	op->rename_mailbox = what;
	session_send_op(s, on_renamed);
}
