/* managesieve.c: the session: what a command is, and those that need no file of their own. Logins
 * stand in managesieve_login.c, what is about scripts in managesieve_scripts.c. */
#include "server/managesieve/managesieve_private.h"
#include "server/sieve/sieve_limits.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <stdio.h>

enum { SKIP_MAX_BYTES = 64 * 1024 * 1024 };

/* ---- the process-wide part ---- */

static const struct dialog_protocol protocol;

struct managesieve *managesieve_create(const struct managesieve_options *o)
{
	struct managesieve *m = mem_zalloc(1, sizeof(*m));

	dialog_service_init(&m->dialog, &protocol, o->accounts,
			    metrics_gauge(o->metrics, "tidemark_managesieve_sessions", NULL,
					  "Open ManageSieve connections."));
	dialog_service_measure(&m->dialog, o->metrics);
	m->sieve = o->sieve;
	for (enum managesieve_verb v = 0; v < MANAGESIEVE_VERBS; v++) {
		struct buf label = { 0 };

		metrics_label(&label, "command", span_str(managesieve_verb_name(v)));
		buf_putc(&label, '\0');
		m->commands[v] =
			metrics_counter(o->metrics, "tidemark_managesieve_commands_total", label.at,
					"ManageSieve commands received, by `command`.");
		buf_free(&label);
	}
	return m;
}

void managesieve_free(struct managesieve **m)
{
	free(*m);
	*m = NULL;
}

/* ---- replies ---- */

static struct managesieve_session *session_of(struct dialog *d)
{
	assert(d->service->protocol == &protocol);
	return (struct managesieve_session *)d;
}

struct managesieve *managesieve_of(const struct managesieve_session *s)
{
	return (struct managesieve *)s->dialog.service;
}

void managesieve_reply(struct managesieve_session *s, const char *status, const char *code,
		       struct span text)
{
	struct buf *out = dialog_out(&s->dialog);

	buf_puts(out, status);
	if (code != NULL)
		buf_printf(out, " (%s)", code);
	if (text.bytes > 0) {
		buf_putc(out, ' ');
		managesieve_put_string(out, text);
	}
	buf_puts(out, "\r\n");
}

void managesieve_ok(struct managesieve_session *s, const char *text)
{
	managesieve_reply(s, "OK", NULL, span_str(text));
}

void managesieve_no(struct managesieve_session *s, const char *code, const char *text)
{
	managesieve_reply(s, "NO", code, span_str(text));
}

void managesieve_bye(struct managesieve_session *s, const char *code, const char *text)
{
	if (dialog_is_heard(&s->dialog))
		managesieve_reply(s, "BYE", code, span_str(text));
	dialog_close(&s->dialog);
}

/* ---- CAPABILITY ---- */

static void put_capability(struct buf *out, const char *name, const char *value)
{
	buf_printf(out, "\"%s\"", name);
	if (value != NULL) {
		buf_putc(out, ' ');
		managesieve_put_string(out, span_str(value));
	}
	buf_puts(out, "\r\n");
}

static void put_mechanisms(const struct managesieve_session *s, struct buf *out)
{
	struct buf list = { 0 };

	dialog_put_mechanisms(&s->dialog, " ", &list);
	buf_puts(out, "\"SASL\" \"");
	if (list.bytes > 0)
		buf_put(out, list.at + 1, list.bytes - 1);
	buf_puts(out, "\"\r\n");
	buf_free(&list);
}

/* What scripts may do, also how many mails one may send on. */
static void put_extensions(struct buf *out, const struct sieve *sieve)
{
	const char *extensions = sieve_extensions(sieve);
	bool sends =
		strstr(extensions, "enotify") != NULL; /* it needs the relay as redirect does */
	char redirects[16];

	(void)snprintf(redirects, sizeof(redirects), "%u", sends ? sieve_redirects_max(sieve) : 0);
	put_capability(out, "SIEVE", extensions);
	put_capability(out, "MAXREDIRECTS", redirects);
	if (sends)
		put_capability(out, "NOTIFY", "mailto");
}

static void put_capabilities(struct managesieve_session *s)
{
	struct buf *out = dialog_out(&s->dialog);

	put_capability(out, "IMPLEMENTATION", "Tidemark");
	put_capability(out, "VERSION", "1.0");
	put_mechanisms(s, out);
	put_extensions(out, managesieve_of(s)->sieve);
	if (dialog_offers_tls(&s->dialog) && s->dialog.who.account == NULL)
		put_capability(out, "STARTTLS", NULL);
	put_capability(out, "UNAUTHENTICATE", NULL);
	if (s->dialog.who.account != NULL)
		put_capability(out, "OWNER", s->dialog.who.name);
}

/* ---- how much is read ---- */

static size_t most_bytes(const struct managesieve_session *s)
{
	return s->dialog.who.account == NULL ? MANAGESIEVE_LINE_MAX_BYTES
					     : SIEVE_SCRIPT_MAX_BYTES + MANAGESIEVE_LINE_MAX_BYTES;
}

void managesieve_expect(struct managesieve_session *s)
{
	conn_set_input_max(s->dialog.conn, most_bytes(s) + MANAGESIEVE_LINE_MAX_BYTES);
}

/* ---- commands ---- */

static void run_starttls(struct managesieve_session *s)
{
	if (s->dialog.who.account != NULL) {
		managesieve_no(s, NULL, "Already authenticated");
	} else if (!dialog_offers_tls(&s->dialog)) {
		managesieve_no(s, NULL, "STARTTLS is not available");
	} else {
		managesieve_ok(s, "Begin TLS negotiation now");
		dialog_start_tls(&s->dialog);
	}
}

static void run_noop(struct managesieve_session *s)
{
	struct buf code = { 0 };

	if (s->command.args[0].at != NULL) {
		buf_puts(&code, "TAG ");
		managesieve_put_string(&code, s->command.args[0]);
		buf_putc(&code, '\0');
	}
	managesieve_reply(s, "OK", code.at, span_str("Done"));
	buf_free(&code);
}

static void run(struct managesieve_session *s)
{
	switch (s->command.verb) {
	case MANAGESIEVE_AUTHENTICATE: managesieve_authenticate(s); return;
	case MANAGESIEVE_STARTTLS: run_starttls(s); return;
	case MANAGESIEVE_LOGOUT:
		managesieve_ok(s, "Logged out");
		dialog_close(&s->dialog);
		return;
	case MANAGESIEVE_CAPABILITY:
		put_capabilities(s);
		managesieve_ok(s, "Capabilities listed");
		return;
	case MANAGESIEVE_NOOP: run_noop(s); return;
	case MANAGESIEVE_UNAUTHENTICATE:
	case MANAGESIEVE_HAVESPACE:
	case MANAGESIEVE_PUTSCRIPT:
	case MANAGESIEVE_CHECKSCRIPT:
	case MANAGESIEVE_LISTSCRIPTS:
	case MANAGESIEVE_SETACTIVE:
	case MANAGESIEVE_GETSCRIPT:
	case MANAGESIEVE_DELETESCRIPT:
	case MANAGESIEVE_RENAMESCRIPT: break;
	case MANAGESIEVE_UNKNOWN:
	case MANAGESIEVE_VERBS: return; /* answered before */
	}
	if (s->dialog.who.account == NULL) {
		managesieve_no(s, NULL, "Authenticate first");
	} else if (s->command.verb == MANAGESIEVE_UNAUTHENTICATE) {
		dialog_log_out(&s->dialog);
		managesieve_expect(s);
		managesieve_ok(s, "Logged out");
	} else {
		managesieve_run_script(s);
	}
}

static void take_command(struct managesieve_session *s, struct span whole)
{
	managesieve_parse(whole, dialog_arena(&s->dialog), &s->command);
	counter_add(managesieve_of(s)->commands[s->command.verb], 1);
	if (s->command.fault != NULL) {
		struct buf text = { 0 };

		buf_printf(&text, "%s: %s", managesieve_verb_name(s->command.verb),
			   s->command.fault);
		buf_putc(&text, '\0');
		managesieve_no(s, NULL,
			       s->command.verb == MANAGESIEVE_UNKNOWN ? "Unknown command"
								      : text.at);
		buf_free(&text);
		dialog_count_bad(&s->dialog);
		return;
	}
	run(s);
}

/* ---- bytes ---- */

static bool is_blank(struct span line)
{
	return span_eq(line, span_str("\r\n")) || span_eq(line, span_str("\n"));
}

/* What stands before it is taken already. */
static void refuse_literal(struct managesieve_session *s, uint64_t bytes)
{
	if (s->dialog.who.account == NULL || bytes > SKIP_MAX_BYTES) {
		managesieve_bye(s, "QUOTA/MAXSIZE", "The literal is too big");
		return;
	}
	s->skip = bytes;
	s->refuses = true;
}

static void skip(struct managesieve_session *s, struct span in)
{
	size_t n = s->skip < in.bytes ? (size_t)s->skip : in.bytes;

	s->skip -= n;
	conn_consume(s->dialog.conn, n);
}

static void take_whole(struct managesieve_session *s, struct span whole)
{
	if (s->refuses) {
		s->refuses = false;
		managesieve_no(s, "QUOTA/MAXSIZE", "The script is too big");
	} else if (s->dialog.challenged) {
		managesieve_respond(s, whole);
	} else if (!is_blank(whole)) {
		take_command(s, whole);
	}
}

static bool take(struct dialog *d, struct span in)
{
	struct managesieve_session *s = session_of(d);
	uint64_t literal = 0;
	size_t n = 0;

	if (s->skip > 0) {
		skip(s, in);
		return true;
	}
	switch (managesieve_measure(in, most_bytes(s), &n, &literal)) {
	case MANAGESIEVE_MORE: return false;
	case MANAGESIEVE_TOO_BIG:
		conn_consume(d->conn, n);
		refuse_literal(s, literal);
		return true;
	case MANAGESIEVE_ENDLESS: managesieve_bye(s, NULL, "The line is too long"); return true;
	case MANAGESIEVE_WHOLE: break;
	}
	conn_consume(d->conn, n);
	take_whole(s, span_of(in.at, n));
	return true;
}

/* ---- the dialog ---- */

static void greet(struct dialog *d)
{
	struct managesieve_session *s = session_of(d);

	put_capabilities(s);
	managesieve_ok(s, "Tidemark ready");
}

static void tls_began(struct dialog *d)
{
	struct managesieve_session *s = session_of(d);

	put_capabilities(s);
	managesieve_ok(s, "TLS is active");
}

static void bye(struct dialog *d, enum dialog_end why, const char *text)
{
	bool is_temporary = why == DIALOG_STOPPING || why == DIALOG_UNCONFIRMED;

	managesieve_reply(session_of(d), "BYE", is_temporary ? "TRYLATER" : NULL, span_str(text));
}

static void closed(struct dialog *d, enum conn_end why)
{
	(void)why;
	managesieve_drop_script(session_of(d));
}

static const struct dialog_protocol protocol = {
	.name = "managesieve",
	.service = "sieve",
	.session_bytes = sizeof(struct managesieve_session),
	.takes_last_words = true,
	.greet = greet,
	.take = take,
	.tls_began = tls_began,
	.challenge = managesieve_challenge,
	.login_done = managesieve_login_done,
	.bye = bye,
	.closed = closed,
};
