/* cmd_expunge.c: EXPUNGE, UID EXPUNGE (RFC 4315), CLOSE and UNSELECT (RFC 3691). Only UIDs of the
 * view are sent, so nothing is removed that was never announced; in slices of OP_MESSAGES_MAX.
 *
 * Steps: expunge_run() or close_run() finds the UIDs; send_slice() and on_expunged() in turn until
 * none is left; end() answers. unselect_run() answers at once. */
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/uids.h"
#include "server/imap/session/seen.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

struct expunge_state {
	struct uidset todo;
	bool closing;
	uint64_t removed; /* messages */
};

static void on_expunged(struct session *s, struct command *c, const Tm__OpResult *r);

static void release(struct session *s, struct command *c)
{
	struct expunge_state *st = c->state;

	(void)s;
	uidset_free(&st->todo);
}

static void note_expunged(const struct session *s, const struct expunge_state *st)
{
	seen_change(s, s->selected.account,
		    &(struct seen){ .what = "expunged",
				    .messages = st->removed,
				    .mailbox = s->selected.name });
}

static void end(struct session *s, struct command *c)
{
	struct expunge_state *st = c->state;

	note_expunged(s, st);
	if (st->closing) {
		session_unselect(s);
		session_answer(s, RESPONSE_OK, NULL, "CLOSE completed");
		return;
	}
	c->tells_highest = s->qresync && st->removed > 0; /* a MUST of RFC 7162 3.2.7 */
	session_answer(s, RESPONSE_OK, NULL, "EXPUNGE completed");
}

static void send_slice(struct session *s, struct command *c)
{
	struct expunge_state *st = c->state;
	struct uidset slice = { 0 };
	Tm__Expunge *what;
	Tm__Op *op;

	if (st->todo.count == 0) {
		end(s, c);
		return;
	}
	uidset_take_first(&st->todo, OP_MESSAGES_MAX, &slice);
	what = arena_alloc(&c->arena, sizeof(*what));
	tm__expunge__init(what);
	what->mailbox = s->selected.mailbox.v;
	what->uids = uidset_encode_arena(&slice, &c->arena);
	what->imported = s->imports && c->imap->uid;
	what->only_deleted = !what->imported;
	uidset_free(&slice);
	op = session_op_selected(s);
	op->what_case = TM__OP__WHAT_EXPUNGE;
	op->expunge = what;
	session_send_op(s, on_expunged);
}

/* CLOSE says nothing of it, and its client knows. */
static void forget(struct session *s, const Tm__UidResult *r)
{
	struct view *v = &s->selected.view;
	struct uidset gone = { 0 };

	if (view_seen(v).v == (r->before != 0 ? r->before : r->source_modseq - 1) &&
	    !view_holds(v) && uidset_decode(uids_span(r->uids), UINT32_MAX, &gone) == OK) {
		view_hold(v, &gone, (modseq){ r->source_modseq });
		view_tell_vanished(v, &gone);
		view_advance(v, (modseq){ r->source_modseq }, 0);
	}
	uidset_free(&gone);
}

static uint64_t count_of(struct session *s, const Tm__UidResult *r)
{
	struct uidset *gone = &session_scratch(s)->set;

	return uidset_decode(uids_span(r->uids), UINT32_MAX, gone) == OK ? uidset_size(gone) : 1;
}

static void on_expunged(struct session *s, struct command *c, const Tm__OpResult *r)
{
	struct expunge_state *st = c->state;

	if (session_ends_with(s, r->outcome, !st->closing))
		return;
	if (st->closing &&
	    (r->outcome == TM__OUTCOME__NO_MAILBOX || r->outcome == TM__OUTCOME__NO_PERMISSION)) {
		uidset_clear(&st->todo); /* it is gone with all that was in it, or all stays */
	} else if (r->outcome != TM__OUTCOME__DONE) {
		note_expunged(s, st);
		answer_failed(s, r->outcome, r->text, ABOUT_MAILBOX);
		return;
	}
	if (r->what_case == TM__OP_RESULT__WHAT_UIDS && r->uids->uids.len > 0) {
		st->removed += count_of(s, r->uids);
		if (st->closing && s->notify != NULL)
			forget(s, r->uids);
	}
	send_slice(s, c);
}

static struct expunge_state *begin(struct command *c)
{
	struct expunge_state *st = arena_zalloc(&c->arena, sizeof(*st));

	c->state = st;
	c->release = release;
	return st;
}

void expunge_run(struct session *s, struct command *c)
{
	struct expunge_state *st = begin(c);

	if (!c->imap->uid)
		view_uids(&s->selected.view, &st->todo);
	else if (!uids_of_set(s, &c->imap->u.expunge.set, &st->todo))
		return;
	send_slice(s, c);
}

void close_run(struct session *s, struct command *c)
{
	struct expunge_state *st = begin(c);

	st->closing = true;
	if (!s->selected.read_only)
		view_uids(&s->selected.view, &st->todo);
	send_slice(s, c);
}

void unselect_run(struct session *s, struct command *c)
{
	(void)c;
	session_unselect(s);
	session_answer(s, RESPONSE_OK, NULL, "UNSELECT completed");
}
