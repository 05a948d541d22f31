#include "server/imap/command/assembly.h"

#include "server/imap/command/answer.h"
#include "storage/base/limits.h"

static void on_frame(struct session *s, struct command *c, const Tm__ReadFrame *f);

void assembly_refuse(struct session *s, struct command *c, enum response_status status,
		     const char *code, const char *text)
{
	if (command_awaits_message(c->imap))
		session_refuse_literal(s, status, code, text);
	else
		session_answer(s, status, code, text);
}

/* ---- one upload ---- */

/* However many messages there are, and however small, no more than this waits in memory. */
static bool is_full(struct assembly *a)
{
	return a->open ? upload_is_full(a->uploads[a->count - 1])
		       : a->unstored_bytes > APPEND_UNSTORED_MAX_BYTES ||
				 a->count - a->stored >= APPEND_UNSTORED_MAX_MESSAGES ||
				 (a->stored < a->count &&
				  memory_pressure(dialog_payer(&a->session->dialog)) !=
					  MEMORY_AMPLE);
}

/* There may be room again. */
static void on_ready(void *data)
{
	struct assembly *a = data;
	struct session *s = a->session;

	if (session_is_dead(s) || is_full(a))
		return;
	if (a->input_waits) {
		a->input_waits = false;
		session_resume_input(s);
	} else if (a->rest_waits) {
		a->rest_waits = false;
		if (s->dialog.read_then != NULL)
			dialog_want_frames(&s->dialog);
		else
			assembly_go_on(a, s->command, a->then);
	}
}

static void tell_stored(struct assembly *a)
{
	if (a->complete && a->stored == a->count && !session_is_dead(a->session))
		a->all_stored(a->session, a->session->command);
}

static void on_stored(void *data, Tm__Outcome outcome)
{
	struct assembly *a = data;

	a->stored++;
	if (outcome != TM__OUTCOME__DONE)
		a->worst = outcome;
	if (a->complete)
		tell_stored(a);
	else
		on_ready(a);
}

static const struct append_message *message_at_hand(const struct assembly *a,
						    const struct command *c)
{
	return &c->imap->u.append.messages[a->count - 1];
}

static bool begin_message(struct assembly *a, struct command *c)
{
	const struct append_message *m = &c->imap->u.append.messages[a->count];
	struct session *s = a->session;
	struct upload_owner owner = { .data = a,
				      .ready = on_ready,
				      .stored = on_stored,
				      .unstored_bytes = &a->unstored_bytes,
				      .counts = true,
				      .payer = dialog_payer(&s->dialog),
				      .command_ms = s->dialog.client.command_ms };

	if (a->worst != TM__OUTCOME__DONE) { /* the rest would come for nothing */
		assembly_refuse(s, c, RESPONSE_NO, answer_code(a->worst, ABOUT_TARGET),
				answer_text(a->worst));
		return false;
	}
	if (a->count == APPEND_MESSAGES_MAX) {
		assembly_refuse(s, c, RESPONSE_NO,
				command_text(c, "MESSAGELIMIT %d", APPEND_MESSAGES_MAX),
				"Too many messages in one command");
		return false;
	}
	if (a->count > 0 && !memory_admits(owner.payer)) {
		assembly_refuse(s, c, RESPONSE_NO, "LIMIT", MEMORY_REFUSAL);
		return false;
	}
	a->uploads = arena_more(&c->arena, a->uploads, a->count, sizeof(*a->uploads));
	a->uploads[a->count] =
		upload_begin(session_router(s), a->account, m->piece_count == 0 ? m->bytes : 0,
			     a->count > 0, &owner);
	if (upload_outcome(a->uploads[a->count++]) != TM__OUTCOME__DONE) {
		assembly_refuse(s, c, RESPONSE_NO, "UNAVAILABLE", MEMORY_REFUSAL);
		return false;
	}
	a->open = true;
	a->piece = 0;
	a->bytes = 0;
	return true;
}

static bool end_message(struct assembly *a, struct command *c)
{
	if (a->bytes == 0 && !a->session->imports) {
		assembly_refuse(a->session, c, RESPONSE_NO, NULL, "Empty messages are not allowed");
		return false;
	}
	a->open = false;
	upload_finish(a->uploads[a->count - 1]);
	return true;
}

/* False: the window is full. */
static bool put(struct assembly *a, struct span bytes)
{
	a->bytes += bytes.bytes;
	return bytes.bytes == 0 || upload_put(a->uploads[a->count - 1], bytes);
}

void assembly_literal(struct assembly *a, struct command *c, struct span bytes, bool end)
{
	const struct append_message *m = message_at_hand(a, c);
	bool room = put(a, bytes);

	if (memchr(bytes.at, '\0', bytes.bytes) != NULL) {
		a->nul_allowed = m->binary && (!a->nul || a->nul_allowed);
		a->nul = true;
	}
	if (end && m->piece_count > 0) {
		a->piece++;
	} else if (end) {
		(void)end_message(a, c);
	} else if (!room) {
		a->input_waits = true;
		session_pause_input(a->session);
	}
}

/* ---- URLs ---- */

/* No "]" and no control character may stand in a code (RFC 4469 5). */
static void refuse_url(struct assembly *a, struct command *c)
{
	struct span url = message_at_hand(a, c)->pieces[a->piece].url;
	struct buf *text = &session_scratch(a->session)->text;

	buf_reset(text);
	buf_puts(text, "BADURL ");
	for (size_t i = 0; i < url.bytes; i++) {
		unsigned char ch = (unsigned char)url.at[i];

		if (ch == ']' || ch < ' ' || ch >= 0x7f)
			buf_printf(text, "%%%02X", ch);
		else
			buf_putc(text, (char)ch);
	}
	assembly_refuse(a->session, c, RESPONSE_NO, answer_keep(c, text),
			"The referenced message or part does not exist");
}

/* What a URL means can't be found out now; else it means nothing. */
static bool is_ours(Tm__Outcome error)
{
	return error != TM__OUTCOME__DONE && error != TM__OUTCOME__NO_MAILBOX &&
	       error != TM__OUTCOME__NO_ACCOUNT && error != TM__OUTCOME__NO_PERMISSION;
}

/* With what the URL's part has left. */
static bool is_too_big(const struct assembly *a)
{
	return a->url.text.left > a->limit || a->bytes > a->limit - a->url.text.left;
}

static void url_ended(struct assembly *a, struct command *c)
{
	bool whole = url_text_is_whole(&a->url), too_big = is_too_big(a);
	Tm__Outcome error = a->url.error;

	url_text_free(&a->url);
	a->url = (struct url_text){ 0 };
	if (too_big) {
		assembly_refuse(a->session, c, RESPONSE_NO, "TOOBIG", "Message too large");
	} else if (is_ours(error)) {
		assembly_refuse(a->session, c, RESPONSE_NO, answer_code(error, ABOUT_MAILBOX),
				answer_text(error));
	} else if (!whole) {
		refuse_url(a, c);
	} else {
		a->piece++;
		assembly_go_on(a, c, a->then);
	}
}

/* `a` is the first member of the command's state. */
static void on_frame(struct session *s, struct command *c, const Tm__ReadFrame *f)
{
	struct assembly *a = c->state;
	bool room = true;

	for (size_t i = 0; i < f->n_pieces && !is_too_big(a); i++) {
		struct span bytes = part_text_take(&a->url.text, f->pieces[i]);

		if (!is_too_big(a))
			room = put(a, bytes);
	}
	if (url_text_heard(&a->url, f)) {
		url_ended(a, c);
	} else if (is_too_big(a)) {
		dialog_cancel_read(&s->dialog); /* its end may come at once */
	} else if (!room) {
		a->rest_waits = true;
		dialog_hold_frames(&s->dialog);
	} else if (a->rest_waits) { /* this one was on its way, and now on_ready() is not called */
		a->rest_waits = false;
		dialog_want_frames(&s->dialog);
	}
}

/* ---- in their order ---- */

enum next { NEXT_LITERAL, NEXT_URL, NEXT_MESSAGE };

static enum next next_of(const struct assembly *a, const struct append_message *m)
{
	if (m->piece_count == 0)
		return NEXT_LITERAL;
	if (a->piece == m->piece_count)
		return NEXT_MESSAGE;
	return m->pieces[a->piece].url.at == NULL ? NEXT_LITERAL : NEXT_URL;
}

void assembly_go_on(struct assembly *a, struct command *c, plain_then *then)
{
	a->then = then;
	a->rest_waits = false; /* a URL's last frame may have come while its frames were held */
	while (a->open || a->count < c->imap->u.append.count) {
		if (is_full(a)) {
			a->rest_waits = true;
			return;
		}
		if (!a->open && !begin_message(a, c))
			return;
		const struct append_message *m = message_at_hand(a, c);
		enum next next = next_of(a, m);

		if (next == NEXT_LITERAL)
			break;
		if (next == NEXT_URL) {
			if (!url_text_ask(a->session, c, &a->url, m->pieces[a->piece].url,
					  on_frame))
				refuse_url(a, c);
			return;
		}
		if (!end_message(a, c))
			return;
	}
	then(a->session, c);
}

void assembly_finish(struct assembly *a, plain_then *all_stored)
{
	a->complete = true;
	a->all_stored = all_stored;
	tell_stored(a);
}

void assembly_free(struct assembly *a)
{
	for (uint32_t i = 0; i < a->count; i++)
		upload_drop(&a->uploads[i]);
	url_text_free(&a->url);
}
