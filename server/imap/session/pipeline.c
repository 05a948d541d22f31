/* pipeline.c: the course of one command (C1): read, looked up in the table, checked against the
 * state, run, answered; then the next.
 *
 * The dialog calls session_take() as long as there is input and no command runs. Then:
 *
 *   1. The parser (parser.h) turns the connection's input into a struct imap_command.
 *   2. Its row in the command table (command_def.h) gives the states that allow it, its handler,
 *      and the updates that it may send.
 *   3. The handler sends an op, which changes data, or a read, which returns frames of about
 *      128 KiB from one snapshot. front.h and the router take it to the account's leader, and bring
 *      the result back to the session's loop.
 *   4. The session reports the changes that the command allows (T2; sync.h, tell.h), and appends
 *      the response to the output, which the loop sends with one system call per iteration.
 *
 * Each partition belongs to one loop. If this node leads the partition, the connection moves to
 * that loop at login, and at SELECT to the loop of the mailbox. A STORE or APPEND then involves
 * only two threads: that loop and the log's writer. */
#include "server/config/config.h"
#include "server/dialog/message_limit.h"
#include "server/imap/session/contexts.h"
#include "server/imap/session/news.h"
#include "server/imap/session/notify.h"
#include "server/imap/session/owners.h"
#include "server/imap/session/session.h"
#include "server/imap/session/session_metrics.h"
#include "server/imap/session/sync.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/name_style.h"

#include <assert.h>
#include <glib.h>
#include <stdio.h>

/* ---- what the sessions of a loop share ---- */

enum { FREE_COMMANDS_MAX = 64, IDLE_LINE_MAX_BYTES = 1024 };

static void loop_stops(struct loop *l, void *data)
{
	struct session_loop *sl = data;

	while (sl->free != NULL) {
		struct command *c = sl->free;

		sl->free = c->next;
		arena_free(&c->arena);
		g_free(c);
	}
	uidset_free(&sl->sync_set);
	uidset_free(&sl->set);
	uidset_free(&sl->set2);
	buf_free(&sl->text);
	view_cache_free(&sl->views);
	g_free(sl);
	loop_set_slot(l, LOOP_SLOT_COMMAND, NULL);
}

static struct session_loop *session_loop_of(struct loop *l)
{
	struct session_loop *sl = loop_slot(l, LOOP_SLOT_COMMAND);

	if (sl == NULL) {
		sl = g_new0(struct session_loop, 1);
		loop_set_slot(l, LOOP_SLOT_COMMAND, sl);
		loop_on_stop(l, loop_stops, sl);
	}
	return sl;
}

struct session_loop *session_scratch(struct session *s)
{
	return session_loop_of(s->dialog.loop);
}

static struct command *command_take(struct session_loop *l)
{
	struct command *c = l->free;

	if (c == NULL) {
		c = g_new0(struct command, 1);
		arena_init(&c->arena);
		return c;
	}
	l->free = c->next;
	l->free_count--;
	c->next = NULL;
	return c;
}

static void command_give(struct session_loop *l, struct command *c)
{
	struct arena keep;

	if (l->free_count >= FREE_COMMANDS_MAX) {
		arena_free(&c->arena);
		g_free(c);
		return;
	}
	arena_reset(&c->arena);
	keep = c->arena;
	*c = (struct command){ .next = l->free, .arena = keep };
	l->free = c;
	l->free_count++;
}

char *command_text(struct command *c, const char *fmt, ...)
{
	va_list args, again;
	char *text;
	int n;

	va_start(args, fmt);
	va_copy(again, args);
	n = vsnprintf(NULL, 0, fmt, args);
	va_end(args);
	text = arena_alloc(&c->arena, (size_t)n + 1);
	vsnprintf(text, (size_t)n + 1, fmt, again);
	va_end(again);
	return text;
}

struct buf *session_out(struct session *s)
{
	return conn_out(s->dialog.conn);
}

void session_put_name(struct session *s, struct span full)
{
	const struct dialect *d = &s->parser.dialect;
	struct buf *out = session_out(s);
	size_t before = out->bytes;

	mailbox_name_put(out, full, d->utf8);
	name_swap_levels(d->names, out->at + before, out->bytes - before);
}

void session_put_source(struct session *s, struct span full, uint32_t uidvalidity)
{
	buf_puts(session_out(s), " MAILBOX ");
	session_put_name(s, full);
	buf_printf(session_out(s), " UIDVALIDITY %u", uidvalidity);
}

void session_put_separator(struct session *s)
{
	struct buf *out = session_out(s);

	buf_putc(out, '"');
	buf_putc(out, name_separator(s->parser.dialect.names));
	buf_putc(out, '"');
}

void session_drop_command(struct session *s)
{
	struct command *c = s->command;

	if (c == NULL)
		return;
	owners_drop_lookups(c);
	if (c->release != NULL)
		c->release(s, c);
	dialog_lower_charge(&s->dialog, 0);
	s->command = NULL;
	s->dialog.partial = false;
	s->changed_then = NULL;
	s->sync.skip = NULL;
	s->sync.before_rows = NULL;
	command_give(session_loop_of(s->dialog.loop), c);
}

/* ---- the end of a command ---- */

/* [HIGHESTMODSEQ T] has to be said with this tag (V4). */
static bool owes_highest(struct session *s, const struct command *c)
{
	struct selected *sel = &s->selected;

	if (!session_is_selected(s))
		return false;
	if (s->aware && sel->modseq_sent > view_told(&sel->view).v) {
		sel->owes_highest = true;
		return true;
	}
	if (sel->owes_highest && !view_holds(&sel->view)) {
		sel->owes_highest = false;
		return true;
	}
	return c->tells_highest;
}

static void put_tag(struct session *s, struct command *c)
{
	struct span tag = c->imap->tag;
	struct answer *a = &c->answer;

	if (owes_highest(s, c)) {
		uint64_t told = view_told(&s->selected.view).v;

		if (a->code.bytes == 0 && a->status == RESPONSE_OK)
			a->code = span_str(
				command_text(c, "HIGHESTMODSEQ %llu", (unsigned long long)told));
		else
			response_ok_number(session_out(s), "HIGHESTMODSEQ", told, "Highest");
	}
	response_status_code(session_out(s), tag, a->status, a->code, a->text);
}

static void finish(struct session *s, struct command *c)
{
	uint64_t ns = clock_boot_ns() - c->began_ns;
	enum response_status status = c->answer.status;

	assert(c == s->command && s->dialog.op_then == NULL && s->dialog.read_then == NULL);
	session_leave_gone(s);
	put_tag(s, c);
	session_metrics_command(imap_service_of(s)->metrics, c->imap->kind, status, ns);
	log_debug("command", LOG_SESSION(s->dialog.id),
		  LOG_STR("name", command_kind_name(c->imap->kind)), LOG_I64("status", status),
		  LOG_SPAN("code", c->answer.code), LOG_U64("us", ns / 1000));
	session_drop_command(s);
	s->dialog.answered = true;
	if (status == RESPONSE_BAD)
		dialog_count_bad(&s->dialog);
	dialog_go_on(&s->dialog);
}

/* What was told of the selected mailbox is followed by what else there is to tell. */
static void tell_rest(struct session *s, struct command *c)
{
	if (c->tells != TELLS_NOTHING && c->answer.status != RESPONSE_BAD)
		news_tell(s, finish);
	else
		finish(s, c);
}

static void set_answer(struct command *c, enum response_status status, const char *code,
		       const char *text)
{
	assert(!c->ending);
	c->ending = true;
	c->answer =
		(struct answer){ status, code != NULL ? span_str(code) : (struct span){ 0 }, text };
}

void session_answer_now(struct session *s, enum response_status status, const char *code,
			const char *text)
{
	set_answer(s->command, status, code, text);
	finish(s, s->command);
}

/* A client that wants to hear nothing of the mailbox still hears what these did to it. */
static bool is_hidden(const struct session *s, const struct command *c)
{
	return notify_hides_selected(s) && c->imap->kind != CMD_EXPUNGE &&
	       c->imap->kind != CMD_MOVE && c->imap->kind != CMD_REPLACE;
}

void session_answer(struct session *s, enum response_status status, const char *code,
		    const char *text)
{
	struct command *c = s->command;

	set_answer(c, status, code, text);
	if (status != RESPONSE_BAD && c->tells != TELLS_NOTHING && !c->synced &&
	    session_is_selected(s) && !is_hidden(s, c))
		sync_now(s, tell_rest);
	else
		tell_rest(s, c);
}

/* ---- running ---- */

static void adopt(struct session *s, struct imap_command *imap)
{
	struct command *c = s->command;

	c->imap = imap;
	c->def = &imap_service_of(s)->commands[imap->kind];
	c->tells = imap->uid ? c->def->uid_tells : c->def->tells;
	c->began_ns = clock_boot_ns();
}

/* Nothing more is taken before it is answered. */
static void begin(struct session *s)
{
	s->dialog.partial = false;
	dialog_wait(&s->dialog);
}

/* NULL: it may run in this state. */
static const char *state_fault(const struct session *s, const struct command *c)
{
	unsigned needs = c->def->needs;

	if ((needs & NEEDS_NOT_AUTH) != 0 && s->state != SESSION_NOT_AUTH)
		return "Already logged in";
	if ((needs & (NEEDS_AUTH | NEEDS_SELECTED)) != 0 && s->state == SESSION_NOT_AUTH)
		return "Log in first";
	if ((needs & NEEDS_SELECTED) != 0 && s->state != SESSION_SELECTED)
		return "Select a mailbox first";
	return NULL;
}

/* What the rights allow, the leader decides: they may have changed. */
static bool is_denied(const struct session *s, const struct command *c)
{
	return (c->def->needs & WRITES_SELECTED) != 0 && s->selected.examined;
}

/* The parser's memory is bounded for each command, and is charged after parsing. APPEND has been
 * charged before each message. */
static bool has_memory(struct session *s, const struct command *c)
{
	return c->def->message != NULL ||
	       (dialog_charge(&s->dialog, c->arena.used_bytes) &&
		((c->def->needs & NEEDS_MEMORY) == 0 || memory_admits(dialog_payer(&s->dialog))));
}

#define OWNER_UNAVAILABLE "The account of the mailbox is temporarily unavailable"

/* SELECT runs in any case, because it closes the selected mailbox even if it fails. */
static void run_resolved(struct session *s, struct command *c)
{
	if (c->owner_outcome == TM__OUTCOME__DONE || c->imap->kind == CMD_SELECT ||
	    c->imap->kind == CMD_EXAMINE)
		c->def->run(s, c);
	else
		session_answer(s, RESPONSE_NO, "UNAVAILABLE", OWNER_UNAVAILABLE);
}

static void run(struct session *s)
{
	struct command *c = s->command;
	const char *fault = state_fault(s, c);

	begin(s);
	if (fault != NULL)
		session_answer_now(s, RESPONSE_BAD, NULL, fault);
	else if (is_denied(s, c))
		session_answer(s, RESPONSE_NO, "READ-ONLY", "Mailbox is read-only");
	else if (!has_memory(s, c))
		session_answer_now(s, RESPONSE_NO, "UNAVAILABLE", MEMORY_REFUSAL);
	else
		owners_look_up_arguments(s, run_resolved);
}

/* ---- literals ---- */

void session_take_literal(struct session *s)
{
	imap_parser_accept(&s->parser);
	if (s->command->literal_waits)
		response_continue(session_out(s), span_str("OK"));
	dialog_go_on(&s->dialog);
}

void session_refuse_literal(struct session *s, enum response_status status, const char *code,
			    const char *text)
{
	struct command *c = s->command;

	c->refused = true;
	c->answer =
		(struct answer){ status, code != NULL ? span_str(code) : (struct span){ 0 }, text };
	imap_parser_reject(&s->parser);
	dialog_go_on(&s->dialog);
}

static void announce_message(struct session *s, struct command *c)
{
	const struct args_append *a = &c->imap->u.append;

	if (c->owner_outcome != TM__OUTCOME__DONE)
		session_refuse_literal(s, RESPONSE_NO, "UNAVAILABLE", OWNER_UNAVAILABLE);
	else
		c->def->message_comes(s, c, a->messages[a->count - 1].bytes);
}

/* An argument may come if its command may; of a message APPEND says so itself. */
static void ask_literal(struct session *s, const struct append_message *message)
{
	struct command *c = s->command;
	const char *fault = state_fault(s, c);

	c->literal_waits = message == NULL || message->waits;
	dialog_wait(&s->dialog);
	if (fault != NULL)
		session_refuse_literal(s, RESPONSE_BAD, NULL, fault);
	else if (!dialog_charge(&s->dialog, c->arena.used_bytes))
		session_refuse_literal(s, RESPONSE_NO, "LIMIT", MEMORY_REFUSAL);
	else if (message != NULL)
		owners_look_up_arguments(s, announce_message);
	else
		session_take_literal(s);
}

void session_pause_input(struct session *s)
{
	dialog_wait(&s->dialog);
	conn_pause_reading(s->dialog.conn);
}

void session_resume_input(struct session *s)
{
	conn_resume_reading(s->dialog.conn);
	dialog_go_on(&s->dialog);
}

/* ---- reading ---- */

static void bad(struct session *s, struct imap_command *imap, const char *why)
{
	adopt(s, imap);
	begin(s);
	if (why == imap_literal_too_large && imap->kind == CMD_SETMETADATA &&
	    state_fault(s, s->command) == NULL)
		session_answer_now(
			s, RESPONSE_NO,
			command_text(s->command, "METADATA MAXSIZE %d", METADATA_VALUE_MAX_BYTES),
			"Value too large");
	else if (why == imap_literal_too_large && imap->kind == CMD_STORE &&
		 state_fault(s, s->command) == NULL) /* only annotations have any */
		session_answer_now(s, RESPONSE_NO, "ANNOTATE TOOBIG", "Annotation too large");
	else if (why == imap_command_too_long && s->command->lacks_memory)
		session_answer_now(s, RESPONSE_NO, "UNAVAILABLE", MEMORY_REFUSAL);
	else
		session_answer_now(s, RESPONSE_BAD, NULL, why);
}

/* More would have to be thrown away than we do (A2). */
static void lost(struct session *s, const struct imap_input *in)
{
	struct command *c = s->command;

	if (c->refused)
		response_status_code(session_out(s), in->command->tag, c->answer.status,
				     c->answer.code, c->answer.text);
	else if (in->command != NULL)
		response_status(session_out(s), in->command->tag, RESPONSE_BAD, NULL, in->why);
	session_bye(s, "TOOBIG", in->why);
}

/* Lets the input buffer grow for a long command, if the account can afford it. Otherwise the parser
 * discards the command when its next byte arrives. */
static void make_room_for_line(struct session *s, struct command *c)
{
	size_t most = CONN_INPUT_MAX_BYTES + s->parser.line_max_bytes;

	c->is_long = true;
	c->lacks_memory = !dialog_charge(&s->dialog, most);
	if (c->lacks_memory) {
		s->parser.line_max_bytes = SESSION_LINE_MAX_BYTES;
		most = conn_input(s->dialog.conn).bytes + CONN_INPUT_MAX_BYTES;
	}
	conn_set_input_max(s->dialog.conn, most);
}

/* Nothing more can be parsed before more bytes come. */
static void wait_for_more(struct session *s)
{
	if (conn_input_is_full(s->dialog.conn) && !s->command->is_long &&
	    s->parser.line_max_bytes > SESSION_LINE_MAX_BYTES)
		make_room_for_line(s, s->command);
	if (imap_parser_is_idle(&s->parser) && conn_input(s->dialog.conn).bytes == 0 &&
	    !s->command->refused)
		session_drop_command(s);
	else if (conn_input_is_full(s->dialog.conn) && !conn_input_ended(s->dialog.conn))
		session_bye(s, NULL, "Command too long");
}

static void on_event(struct session *s, enum imap_event e, const struct imap_input *in)
{
	struct command *c = s->command;

	if (e != IMAP_MESSAGE_BYTES)
		conn_consume(s->dialog.conn, in->consumed);
	if (c->is_long && in->consumed > 0) {
		c->is_long = false;
		conn_set_input_max(s->dialog.conn, CONN_INPUT_MAX_BYTES);
	}
	switch (e) {
	case IMAP_MORE: wait_for_more(s); return;
	case IMAP_COMMAND:
		adopt(s, in->command);
		run(s);
		return;
	case IMAP_BAD: bad(s, in->command, in->why); return;
	case IMAP_LITERAL:
		adopt(s, in->command);
		ask_literal(s, NULL);
		return;
	case IMAP_MESSAGE: {
		const struct args_append *a = &in->command->u.append;

		adopt(s, in->command);
		ask_literal(s, &a->messages[a->count - 1]);
		return;
	}
	case IMAP_MESSAGE_BYTES:
		c->def->message(s, c, in->message, in->message_end);
		if (!session_is_dead(s))
			conn_consume(s->dialog.conn, in->consumed);
		return;
	case IMAP_REJECTED:
		adopt(s, in->command);
		assert(c->refused);
		begin(s);
		c->ending = true;
		if (c->answer.status == RESPONSE_BAD || !session_is_selected(s) || is_hidden(s, c))
			finish(s, c);
		else
			sync_now(s, finish);
		return;
	case IMAP_LOST: lost(s, in); return;
	}
	g_assert_not_reached();
}

/* A message that was allowed to come can still be refused: then its bytes come all the same. */
static uint64_t skip_limit(const struct session *s)
{
	uint64_t most = 0;

	if (s->state != SESSION_NOT_AUTH)
		most = s->imports ? message_limit_imported(s->dialog.client.front)
				  : message_limit(s->dialog.client.front);
	return most > MESSAGE_PRESET_BYTES ? most : MESSAGE_PRESET_BYTES;
}

static size_t line_limit(const struct session *s)
{
	const struct config *c = front_config(s->dialog.client.front);

	return s->state == SESSION_NOT_AUTH || c == NULL
		       ? SESSION_LINE_MAX_BYTES
		       : MAX((size_t)c->limits.line_bytes, SESSION_LINE_MAX_BYTES);
}

static bool take_command(struct session *s, struct span in)
{
	struct imap_input got = { 0 };

	if (s->command == NULL) {
		s->command = command_take(session_loop_of(s->dialog.loop));
		s->parser.skip_max_bytes = skip_limit(s);
		s->parser.line_max_bytes = line_limit(s);
	}
	s->dialog.partial = true;
	enum imap_event e = imap_parser_next(&s->parser, in, &s->command->arena, &got);
	on_event(s, e, &got);
	return e != IMAP_MORE;
}

/* For the command that runs: IDLE or AUTHENTICATE. */
static bool take_line(struct session *s, struct span in)
{
	size_t most = s->dialog.challenged ? AUTH_LINE_MAX_BYTES : IDLE_LINE_MAX_BYTES;
	struct span line = { 0 };
	size_t consumed = 0;
	enum imap_event e = imap_parser_line(&s->parser, in, most, &line, &consumed);

	if (e == IMAP_LOST)
		session_bye(s, NULL, "Line too long");
	if (e != IMAP_COMMAND)
		return false;
	conn_consume(s->dialog.conn, consumed);
	if (s->dialog.challenged) {
		dialog_respond(&s->dialog, line);
	} else {
		dialog_wait(&s->dialog);
		s->command->def->line(s, s->command, line);
	}
	return true;
}

bool session_take(struct dialog *d, struct span in)
{
	struct session *s = imap_session_of(d);

	return d->challenged || d->listening ? take_line(s, in) : take_command(s, in);
}

/* ---- news between commands (NOTIFY) ---- */

static void end_unasked(struct session *s, struct command *c)
{
	if (c->hurried)
		notify_again(s);
	session_leave_gone(s);
	session_drop_command(s);
	dialog_go_on(&s->dialog);
}

static void tell_rest_unasked(struct session *s, struct command *c)
{
	(void)c;
	news_tell(s, end_unasked);
}

static void tell_unasked(struct session *s)
{
	struct command *c = command_take(session_loop_of(s->dialog.loop));
	bool selected;

	c->imap = arena_zalloc(&c->arena, sizeof(*c->imap));
	c->def = &imap_service_of(s)->commands[CMD_NONE];
	c->unasked = true;
	c->tells = notify_begin(s, &selected);
	s->command = c;
	begin(s);
	if (selected)
		sync_now(s, tell_rest_unasked);
	else
		tell_rest_unasked(s, c);
}

bool session_unasked(struct dialog *d)
{
	struct session *s = imap_session_of(d);

	if (s->notify == NULL || s->command != NULL || !notify_is_due(s))
		return false;
	tell_unasked(s);
	return true;
}

/* Commands go first: the leader of one of many accounts may not answer for long. */
void session_more_came(struct dialog *d)
{
	struct session *s = imap_session_of(d);

	if (s->command != NULL && s->command->unasked && !s->command->hurried)
		session_hurry(s);
}
