/* cmd_append.c: APPEND, MULTIAPPEND, BINARY, CATENATE (RFC 3501 6.3.11, 3502, 3516, 4315, 4469; A1)
 * and REPLACE (8508). Each message goes up while it arrives (assembly.h); when all are durable, one
 * op makes them exist, all or none, and expunges the one that is replaced.
 *
 * What can be refused at the literal is refused there, instead of "+": a bad name, a size above the
 * limit or the quota, a target that does not exist. The target is looked at only if a message is
 * large, or put together, or the client waits; evaluation decides again.
 *
 * If the replaced message is in another account than the target, an Expunge follows the Append.
 *
 * Steps: for each literal append_message_comes(), perhaps target_ask() and on_target(), then
 * append_message_bytes(); append_run() at the end of the command; when all is stored, send_op(),
 * perhaps send_expunge(), and end() answers. */
#include "server/dialog/message_limit.h"
#include "server/imap/command/answer.h"
#include "server/imap/command/assembly.h"
#include "server/imap/command/binary_upload.h"
#include "server/imap/command/commands.h"
#include "server/imap/command/list_line.h"
#include "server/imap/command/note_parts.h"
#include "server/imap/command/note_values.h"
#include "server/imap/command/target.h"
#include "server/imap/command/uids.h"
#include "server/imap/session/notify.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

/* Else a command of many messages learns at its end that they are too many for the quota. */
enum { APPEND_ASK_AGAIN_BYTES = 32 * 1024 * 1024 };

struct append_state {
	struct assembly up; /* first */
	struct place place;
	uint32_t checked;     /* messages whose annotations were looked at */
	uint32_t replaced;    /* UID; 0: none */
	bool asked;           /* the target, */
	uint64_t asked_bytes; /* for so many octets */
	uint64_t bytes;       /* of all literals so far */
	Tm__Append what;
	struct target target;
	struct binary_upload *binary; /* NULL: no part has to be in base64 */
};

static void release(struct session *s, struct command *c)
{
	struct append_state *st = c->state;

	(void)s;
	binary_upload_drop(&st->binary);
	assembly_free(&st->up);
}

static bool replaces(const struct command *c)
{
	return c->imap->kind == CMD_REPLACE;
}

/* ---- the op ---- */

static const char *appenduid_code(struct session *s, struct command *c, const Tm__UidResult *r)
{
	struct append_state *st = c->state;
	struct buf *text = &session_scratch(s)->text;

	buf_reset(text);
	buf_puts(text, "APPENDUID ");
	buf_put_u64(text, r->uidvalidity);
	buf_putc(text, ' ');
	buf_put_u64(text, r->first_uid);
	if (st->up.count > 1) {
		buf_putc(text, ':');
		buf_put_u64(text, r->first_uid + st->up.count - 1);
	}
	return answer_keep(c, text);
}

static void end_replace(struct session *s, struct command *c)
{
	c->tells_highest = s->qresync; /* as UID EXPUNGE (RFC 8508 4.5) */
	session_answer(s, RESPONSE_OK, NULL, "REPLACE completed");
}

static void on_expunged(struct session *s, struct command *c, const Tm__OpResult *r)
{
	if (session_ends_with(s, r->outcome, true))
		return;
	if (r->outcome != TM__OUTCOME__DONE)
		answer_failed(
			s, r->outcome,
			"The new message was stored, but the old message could not be removed",
			ABOUT_MAILBOX);
	else
		end_replace(s, c);
}

static void send_expunge(struct session *s, struct command *c)
{
	const struct append_state *st = c->state;
	Tm__Expunge *what = arena_alloc(&c->arena, sizeof(*what));
	Tm__Op *op = session_op_selected(s);

	tm__expunge__init(what);
	what->mailbox = s->selected.mailbox.v;
	what->uids = uids_one(c, st->replaced);
	op->what_case = TM__OP__WHAT_EXPUNGE;
	op->expunge = what;
	session_send_op(s, on_expunged);
}

static void on_appended(struct session *s, struct command *c, const Tm__OpResult *r)
{
	const struct append_state *st = c->state;

	if (session_ends_with(s, r->outcome, false))
		return;
	if (r->outcome != TM__OUTCOME__DONE || r->what_case != TM__OP_RESULT__WHAT_UIDS) {
		answer_failed(s, r->outcome, r->text, ABOUT_TARGET);
		return;
	}
	notify_own_added(s, s->dialog.op.op.account, r->uids, st->up.count);
	const char *code = r->uids->hidden || s->imports ? NULL : appenduid_code(s, c, r->uids);

	if (!replaces(c)) {
		list_line_end(s, &st->place,
			      &(struct list_line){ .name = &c->imap->u.append.mailbox,
						   .code = code,
						   .text = "APPEND completed" });
		return;
	}
	response_status(session_out(s), span_str("*"), RESPONSE_OK, code,
			"Replacement message stored");
	if (st->what.replaced != 0)
		end_replace(s, c);
	else
		send_expunge(s, c);
}

static Tm__AppendMessage *message_of(struct command *c, uint32_t i)
{
	struct append_state *st = c->state;
	const struct append_message *from = &c->imap->u.append.messages[i];
	Tm__AppendMessage *m = arena_alloc(&c->arena, sizeof(*m));

	tm__append_message__init(m);
	upload_fill(st->up.uploads[i], &c->arena, m);
	m->has_date = from->has_date;
	m->internaldate = from->date.unix_seconds;
	m->zone = from->date.zone_minutes;
	m->uid = from->imported.uid;
	m->modseq = from->imported.modseq.v;
	m->savedate = from->imported.has_savedate ? from->imported.savedate.unix_seconds : 0;
	m->system = from->flags.system;
	m->n_keywords = from->flags.keyword_count;
	m->keywords = uids_keywords(c, &from->flags);
	m->notes = note_values(c, &from->notes, &m->n_notes);
	return m;
}

static void send_op(struct session *s, struct command *c)
{
	struct append_state *st = c->state;
	Tm__Op *op = session_op_to(s, st->place.account);

	tm__append__init(&st->what);
	st->what.name = (char *)(uintptr_t)st->place.name;
	st->what.n_messages = st->up.count;
	st->what.messages = arena_alloc(&c->arena, st->up.count * sizeof(st->what.messages[0]));
	for (uint32_t i = 0; i < st->up.count; i++) {
		st->what.messages[i] = message_of(c, i);
		if (!note_parts_exist(c, &c->imap->u.append.messages[i].notes,
				      st->what.messages[i]->shape)) {
			session_answer(s, RESPONSE_BAD, NULL, "The message has no such part");
			return;
		}
	}
	if (replaces(c) && strcmp(st->place.account, s->selected.account) == 0) {
		st->what.replaced_in = s->selected.mailbox.v;
		st->what.replaced = st->replaced;
	}
	op->what_case = TM__OP__WHAT_APPEND;
	op->append = &st->what;
	session_send_op(s, on_appended);
}

static void on_mended(struct session *s, Tm__Outcome outcome)
{
	if (outcome != TM__OUTCOME__DONE)
		answer_failed(s, outcome, NULL, ABOUT_TARGET);
	else
		send_op(s, s->command);
}

/* A binary part of a literal8 may hold one. */
static void mend_nul(struct session *s, struct command *c)
{
	struct append_state *st = c->state;

	if (!st->up.nul_allowed)
		session_answer(s, RESPONSE_NO, "CANNOT", "The message contains a NUL character");
	else if (!binary_upload_can(&st->up))
		session_answer(s, RESPONSE_NO, "UNKNOWN-CTE",
			       "The message contains a NUL character outside of binary parts");
	else
		binary_upload_begin(&st->binary, &st->up, c, on_mended);
}

static void on_all_stored(struct session *s, struct command *c)
{
	const struct append_state *st = c->state;

	if (st->up.worst != TM__OUTCOME__DONE)
		answer_failed(s, st->up.worst, NULL, ABOUT_TARGET);
	else if (st->up.nul && !s->imports)
		mend_nul(s, c);
	else
		send_op(s, c);
}

/* ---- may it come? ---- */

/* Whose number or UID the client gave. False: the command was refused. */
static bool find_replaced(struct session *s, struct command *c)
{
	struct append_state *st = c->state;
	uint32_t number = c->imap->u.append.replaced;
	struct uidset *uids = &session_scratch(s)->set;
	struct seq_range range = { number, number };
	struct seq_set set = { .at = &range, .count = 1 };

	if (!session_knows(s, FEATURE_REPLACE)) {
		assembly_refuse(s, c, RESPONSE_NO, "CANNOT",
				"REPLACE is not available until the cluster is finalized");
		return false;
	}
	if (s->selected.read_only) {
		assembly_refuse(s, c, RESPONSE_NO, "READ-ONLY", "Mailbox is read-only");
		return false;
	}
	st->replaced = number;
	if (c->imap->uid)
		return true;
	if (view_resolve_seqnos(&s->selected.view, &set, uids) != OK) {
		assembly_refuse(s, c, RESPONSE_BAD, NULL, "Invalid message sequence number");
		return false;
	}
	st->replaced = uids->at[0].lo;
	return true;
}

/* Once for each command. False: it was refused. */
static bool begin(struct session *s, struct command *c)
{
	const struct args_append *a = &c->imap->u.append;
	struct append_state *st = arena_zalloc(&c->arena, sizeof(*st));

	c->state = st;
	c->release = release;
	st->up.session = s;
	st->up.limit = s->imports ? message_limit_imported(s->dialog.client.front)
				  : message_limit(s->dialog.client.front);
	if (a->mailbox.fault != MAILBOX_NAME_GOOD) {
		assembly_refuse(s, c, RESPONSE_NO, answer_name_code(&a->mailbox),
				mailbox_name_fault_text(a->mailbox.fault));
		return false;
	}
	st->place = place_of(s, a->mailbox.utf8, &c->arena);
	st->up.account = st->place.account;
	if (st->place.name == NULL) {
		assembly_refuse(s, c, RESPONSE_NO, "NONEXISTENT",
				answer_text(TM__OUTCOME__NO_MAILBOX));
		return false;
	}
	return !replaces(c) || find_replaced(s, c);
}

/* What is known of it by now. False: it was refused. */
static bool check(struct session *s, struct command *c)
{
	const struct args_append *a = &c->imap->u.append;
	struct append_state *st = c->state;

	if (st == NULL && !begin(s, c))
		return false;
	for (st = c->state; st->checked < a->count; st->checked++) {
		const char *text = NULL;
		const char *fault = note_values_fault(s, &a->messages[st->checked].notes, &text);

		if (a->messages[st->checked].imported.uid != 0 && !s->imports) {
			assembly_refuse(s, c, RESPONSE_BAD, NULL, "Unknown APPEND data item");
			return false;
		}
		if (fault != NULL) {
			assembly_refuse(s, c, RESPONSE_NO, fault, text);
			return false;
		}
	}
	return true;
}

/* ---- steps ---- */

static void take_literal(struct session *s, struct command *c)
{
	const struct args_append *a = &c->imap->u.append;
	const struct append_state *st = c->state;

	if (a->messages[a->count - 1].bytes > st->up.limit - st->up.bytes)
		session_refuse_literal(s, RESPONSE_NO, "TOOBIG", "Message too large");
	else
		session_take_literal(s);
}

static void finish(struct session *s, struct command *c)
{
	struct append_state *st = c->state;

	(void)s;
	assembly_finish(&st->up, on_all_stored);
}

static void on_target(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct append_state *st = c->state;

	if (!target_take(&st->target, f))
		return;
	Tm__Outcome may = st->target.outcome;

	if (may != TM__OUTCOME__DONE)
		session_refuse_literal(s, RESPONSE_NO, answer_code(may, ABOUT_TARGET),
				       answer_text(may));
	else
		assembly_go_on(&st->up, c, take_literal);
}

void append_message_comes(struct session *s, struct command *c, uint64_t bytes)
{
	const struct args_append *a = &c->imap->u.append;
	const struct append_message *m = &a->messages[a->count - 1];

	if (!check(s, c))
		return;
	struct append_state *st = c->state;
	bool first = !st->asked && a->count == 1 &&
		     (c->literal_waits || bytes > MESSAGE_INLINE_MAX_BYTES || m->piece_count > 0);
	bool ask = first || st->bytes + bytes > st->asked_bytes + APPEND_ASK_AGAIN_BYTES;

	if (bytes == 0 && m->piece_count == 0 && !s->imports) { /* a way to cancel (RFC 3502) */
		session_refuse_literal(s, RESPONSE_NO, NULL, "Empty messages are not allowed");
	} else if (bytes > st->up.limit) {
		session_refuse_literal(s, RESPONSE_NO, "TOOBIG", "Message too large");
	} else if (ask) {
		st->asked = true;
		st->asked_bytes = st->bytes + bytes;
		st->target = (struct target){ .bytes = s->imports ? 0 : st->asked_bytes };
		target_ask(s, &st->target, &st->place, on_target);
	} else {
		assembly_go_on(&st->up, c, take_literal);
	}
}

void append_message_bytes(struct session *s, struct command *c, struct span bytes, bool end)
{
	struct append_state *st = c->state;

	(void)s;
	st->bytes += bytes.bytes;
	assembly_literal(&st->up, c, bytes, end);
}

void append_run(struct session *s, struct command *c)
{
	struct append_state *st;

	if (!check(s, c))
		return;
	st = c->state;
	assembly_go_on(&st->up, c, finish);
}
