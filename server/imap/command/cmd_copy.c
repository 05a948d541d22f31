/* cmd_copy.c: COPY and MOVE (RFC 3501 6.4.7, 4315, 6851). COPY is one op, all or nothing, of at
 * most COPY_MESSAGES_MAX messages (RFC 9738); MOVE goes in slices, each message by itself is
 * atomic, and the COPYUIDs of the slices are joined.
 *
 * Steps: copy_or_move(); on_news() if the set may name messages that the session has not heard of;
 * resolve() finds the UIDs; on_measured() and on_target() if they go to another account, so that no
 * bodies are sent where they cannot stay; send_slice() and on_copied() in turn until none is left;
 * end() answers. */
#include "replication/router/carry.h"
#include "server/imap/command/answer.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/target.h"
#include "server/imap/command/uids.h"
#include "server/imap/session/notify.h"
#include "server/imap/session/seen.h"
#include "server/imap/session/sync.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

struct copy_state {
	bool move;
	struct session *session;
	struct place place; /* the target */
	bool abroad;        /* to another account; as the next two */
	struct carry *carry;
	struct target target; /* looked at before anything is sent there */
	Tm__ReadCopies measure;
	struct uidset todo;  /* not sent yet */
	struct uidset slice; /* sent */
	struct uidset from, to;
	uint32_t uidvalidity;
	bool hidden; /* it may not be read: no COPYUID (RFC 9051 6.4.7) */
};

static void send_slice(struct session *s, struct command *c);

static void release(struct session *s, struct command *c)
{
	struct copy_state *st = c->state;

	(void)s;
	carry_drop(&st->carry);
	uidset_free(&st->todo);
	uidset_free(&st->slice);
	uidset_free(&st->from);
	uidset_free(&st->to);
}

/* ---- the end ---- */

static const char *copyuid_code(struct session *s, struct command *c)
{
	struct copy_state *st = c->state;
	struct buf *text = &session_scratch(s)->text;

	if (st->hidden)
		return NULL;
	buf_reset(text);
	buf_printf(text, "COPYUID %u ", st->uidvalidity);
	response_uids(text, &st->from);
	buf_putc(text, ' ');
	response_uids(text, &st->to);
	return answer_keep(c, text);
}

/* What was moved is said before its expunge, also if the rest was not. */
static void put_moved(struct session *s, struct command *c)
{
	struct copy_state *st = c->state;

	c->tells_highest = true;
	if (st->from.count > 0)
		response_status(session_out(s), (struct span){ 0 }, RESPONSE_OK, copyuid_code(s, c),
				"Moved");
}

static void note_moved(const struct session *s, const struct copy_state *st)
{
	seen_change(s, s->selected.account,
		    &(struct seen){ .what = "moved",
				    .messages = uidset_size(&st->from),
				    .mailbox = s->selected.name,
				    .to = st->place.name });
}

static void end(struct session *s, struct command *c)
{
	struct copy_state *st = c->state;

	if (st->move) {
		note_moved(s, st);
		put_moved(s, c);
		session_answer(s, RESPONSE_OK, NULL, "MOVE completed");
	} else if (st->from.count == 0) {
		session_answer(s, RESPONSE_OK, NULL, "COPY completed: no matching messages");
	} else {
		session_answer(s, RESPONSE_OK, copyuid_code(s, c), "COPY completed");
	}
}

static void fail(struct session *s, struct command *c, const Tm__OpResult *r)
{
	struct copy_state *st = c->state;

	if (st->move && st->from.count > 0) {
		note_moved(s, st);
		put_moved(s, c);
	}
	answer_failed(s, r->outcome, r->text, ABOUT_TARGET);
}

/* ---- an op's result ---- */

/* UIDs that do not exist are ignored (RFC 3501 6.4.8): the same without them. */
static bool retry_without(struct session *s, struct command *c, const Tm__OpResult *r)
{
	struct copy_state *st = c->state;
	struct uidset *gone = &session_scratch(s)->set;

	if (!c->imap->uid || r->what_case != TM__OP_RESULT__WHAT_UIDS ||
	    uidset_decode(uids_span(r->uids->uids), UINT32_MAX, gone) != OK || gone->count == 0)
		return false;
	uidset_subtract(&st->slice, gone);
	uidset_union(&st->todo, &st->slice);
	send_slice(s, c);
	return true;
}

static void on_copied(struct session *s, struct command *c, const Tm__OpResult *r)
{
	struct copy_state *st = c->state;
	struct uidset *from = &session_scratch(s)->set;
	uint64_t n;

	/* NO_MAILBOX is the target here; that the selected one is gone, the next sync tells. */
	if (session_ends_with(s, r->outcome, false))
		return;
	if (r->outcome == TM__OUTCOME__GONE && retry_without(s, c, r))
		return;
	if (r->outcome != TM__OUTCOME__DONE || r->what_case != TM__OP_RESULT__WHAT_UIDS ||
	    uidset_decode(uids_span(r->uids->uids), UINT32_MAX, from) != OK) {
		fail(s, c, r);
		return;
	}
	n = uidset_size(from);
	if (n > 0) {
		notify_own_added(s, st->place.account, r->uids, (uint32_t)n);
		st->uidvalidity = r->uids->uidvalidity;
		st->hidden = r->uids->hidden;
		uidset_union(&st->from, from);
		uidset_add_range(&st->to, r->uids->first_uid,
				 (uint32_t)(r->uids->first_uid + n - 1));
	}
	send_slice(s, c);
}

/* ---- to another account: all at once ---- */

static void on_carried(void *data, const Tm__OpResult *r)
{
	struct copy_state *st = data;
	struct session *s = st->session;

	st->carry = NULL;
	if (session_is_dead(s))
		return;
	/* A guest's account is not known where he is one. */
	if (r->outcome == TM__OUTCOME__SIGNED_OUT || r->outcome == TM__OUTCOME__NO_ACCOUNT)
		dialog_bye(&s->dialog, DIALOG_SIGNED_OUT);
	else
		on_copied(s, s->command, r);
}

static void carry(struct session *s, struct command *c)
{
	struct copy_state *st = c->state;

	uidset_clear(&st->slice);
	uidset_take_first(&st->todo, COPY_MESSAGES_MAX, &st->slice);
	st->carry = carry_begin(session_router(s),
				&(struct carry_order){
					.from_account = s->selected.account,
					.from_asker = session_asker(s, s->selected.account),
					.mailbox = s->selected.mailbox,
					.uids = &st->slice,
					.to_account = st->place.account,
					.to_asker = session_asker(s, st->place.account),
					.to_mailbox = st->place.name,
					.who = dialog_caller(&s->dialog),
					.command_ms = s->dialog.client.command_ms,
					.move = st->move,
					.some = c->imap->uid,
				},
				on_carried, st);
}

static void on_target(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct copy_state *st = c->state;

	if (!target_take(&st->target, f))
		return;
	if (st->target.outcome != TM__OUTCOME__DONE)
		answer_failed(s, st->target.outcome, NULL, ABOUT_TARGET);
	else
		send_slice(s, c);
}

static void on_measured(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct copy_state *st = c->state;

	if (f->copies != NULL) {
		st->target.messages = f->copies->count;
		st->target.bytes = f->copies->bytes;
	}
	if (!f->end)
		return;
	if (st->target.bytes == 0) /* there are none, or whoever reads them is told why not */
		st->target.bytes = 1;
	target_ask(s, &st->target, &st->place, on_target);
}

static void measure(struct session *s, struct command *c)
{
	struct copy_state *st = c->state;
	Tm__Read *r = session_read_of(s, s->selected.account);

	tm__read_copies__init(&st->measure);
	st->measure.uids = uidset_encode_arena(&st->todo, &c->arena);
	st->measure.measure = true;
	r->mailbox = s->selected.mailbox.v;
	r->what_case = TM__READ__WHAT_COPIES;
	r->copies = &st->measure;
	session_send_read(s, on_measured);
}

/* ---- within the account ---- */

static void send_slice(struct session *s, struct command *c)
{
	struct copy_state *st = c->state;
	Tm__Copy *what;
	Tm__Op *op;

	if (st->todo.count == 0) {
		end(s, c);
		return;
	}
	if (st->abroad) {
		carry(s, c);
		return;
	}
	uidset_clear(&st->slice);
	uidset_take_first(&st->todo, st->move ? SLICE_MESSAGES : COPY_MESSAGES_MAX, &st->slice);
	what = arena_alloc(&c->arena, sizeof(*what));
	tm__copy__init(what);
	what->source = s->selected.mailbox.v;
	what->uids = uidset_encode_arena(&st->slice, &c->arena);
	what->target = (char *)(uintptr_t)st->place.name;
	what->move = st->move;
	op = session_op_selected(s);
	op->what_case = TM__OP__WHAT_COPY;
	op->copy = what;
	session_send_op(s, on_copied);
}

/* ---- the beginning ---- */

static void refuse_many(struct session *s, struct command *c)
{
	struct copy_state *st = c->state;
	uint64_t size = uidset_size(&st->todo);

	session_answer(s, RESPONSE_NO,
		       command_text(c, "MESSAGELIMIT %d %u", COPY_MESSAGES_MAX,
				    uidset_nth(&st->todo, size - COPY_MESSAGES_MAX)),
		       "Too many messages in one command");
}

static void resolve(struct session *s, struct command *c)
{
	struct copy_state *st = c->state;

	c->synced = false;
	c->tells = TELLS_ALL;
	if (!uids_of_set(s, &c->imap->u.copy.set, &st->todo))
		return;
	if ((!st->move || st->abroad) && uidset_size(&st->todo) > COPY_MESSAGES_MAX)
		refuse_many(s, c);
	else if (st->abroad && st->todo.count > 0)
		measure(s, c);
	else
		send_slice(s, c);
}

static void on_news(struct session *s, struct command *c)
{
	if (!answer_without_news(s))
		resolve(s, c);
}

static void copy_or_move(struct session *s, struct command *c, bool move)
{
	const struct args_copy *a = &c->imap->u.copy;
	struct copy_state *st = arena_zalloc(&c->arena, sizeof(*st));

	st->move = move;
	st->session = s;
	c->state = st;
	c->release = release;
	if (a->mailbox.fault != MAILBOX_NAME_GOOD) {
		answer_bad_name(s, &a->mailbox);
		return;
	}
	st->place = place_of(s, a->mailbox.utf8, &c->arena);
	st->abroad = st->place.name != NULL && strcmp(st->place.account, s->selected.account) != 0;
	if (st->place.name == NULL) {
		answer_no_place(s);
	} else if (st->abroad && !session_knows(s, FEATURE_SHARING)) {
		session_answer(s, RESPONSE_NO, "CANNOT",
			       "Messages cannot be copied to another account while the cluster is "
			       "being upgraded");
	} else if (uids_want_news(s, &a->set)) {
		c->tells = TELLS_NO_EXPUNGE; /* expunges come after the messages are identified */
		sync_now(s, on_news);
	} else {
		resolve(s, c);
	}
}

void copy_run(struct session *s, struct command *c)
{
	copy_or_move(s, c, false);
}

void move_run(struct session *s, struct command *c)
{
	copy_or_move(s, c, true);
}
