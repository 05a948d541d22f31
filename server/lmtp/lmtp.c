/* lmtp.c: the session: reads commands and messages, answers in order. RCPT stands in lmtp_rcpt.c,
 * the message in lmtp_message.c.
 *
 *	COMMAND --DATA--> IN_DATA ----- . ------> the delivery waits for all answers --> COMMAND
 *	   '------BDAT--> IN_CHUNK --(LAST)--^ */
#include "server/config/config.h"
#include "server/dialog/message_limit.h"
#include "server/lmtp/lmtp_private.h"
#include "server/sieve/scripts.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/mistakes.h"

#include <assert.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

static const struct dialog_protocol protocol;

/* ---- the process-wide part ---- */

static const char *const verb_names[VERBS] = {
	[LMTP_LHLO] = "LHLO",         [LMTP_MAIL] = "MAIL",         [LMTP_RCPT] = "RCPT",
	[LMTP_DATA] = "DATA",         [LMTP_BDAT] = "BDAT",         [LMTP_RSET] = "RSET",
	[LMTP_NOOP] = "NOOP",         [LMTP_VRFY] = "VRFY",         [LMTP_QUIT] = "QUIT",
	[LMTP_HELO] = "HELO",         [LMTP_STARTTLS] = "STARTTLS", [LMTP_UNKNOWN] = "unknown",
	[LMTP_XFORWARD] = "XFORWARD",
};

static struct counter *outcome_counter(struct metrics *m, const char *label)
{
	return metrics_counter(m, "tidemark_lmtp_deliveries_total", label,
			       "Deliveries, one per recipient, by `outcome`: delivered, deferred, "
			       "refused or unknown-recipient.");
}

static void register_metrics(struct lmtp *lm, struct metrics *m)
{
	for (int i = 0; i < VERBS; i++) {
		struct buf label = { 0 };
		metrics_label(&label, "command", span_str(verb_names[i]));
		buf_putc(&label, '\0');
		lm->commands[i] = metrics_counter(m, "tidemark_lmtp_commands_total", label.at,
						  "LMTP commands received, by `command`.");
		buf_free(&label);
	}
	lm->delivered = outcome_counter(m, "outcome=\"delivered\"");
	lm->refused = outcome_counter(m, "outcome=\"refused\"");
	lm->deferred = outcome_counter(m, "outcome=\"deferred\"");
	lm->unknown = outcome_counter(m, "outcome=\"unknown-recipient\"");
	lm->deferred_over_quota =
		metrics_counter(m, "tidemark_lmtp_deferred_over_quota_total", NULL,
				"Deliveries that were deferred because the account is over quota.");
	lm->bytes = metrics_counter(m, "tidemark_lmtp_message_bytes_total", NULL,
				    "Bytes of messages received by LMTP.");
	lm->delivery_time =
		metrics_histogram(m, "tidemark_lmtp_delivery_seconds", NULL,
				  "Time from the end of a message to its last response.");
}

struct lmtp *lmtp_create(const struct lmtp_options *o)
{
	struct lmtp *lm = mem_zalloc(1, sizeof(*lm));

	*lm = (struct lmtp){ .hostname = mem_strdup(o->hostname),
			     .message_bytes = o->message_bytes,
			     .filters = o->filters };
	dialog_service_init(&lm->dialog, &protocol, NULL,
			    metrics_gauge(o->metrics, "tidemark_lmtp_sessions", NULL,
					  "Open LMTP connections."));
	dialog_service_measure(&lm->dialog, o->metrics);
	register_metrics(lm, o->metrics);
	return lm;
}

void lmtp_set_over_quota(struct lmtp *l, bool defer)
{
	atomic_store(&l->defers_over_quota, defer);
}

void lmtp_free(struct lmtp **l)
{
	if (*l == NULL)
		return;
	free((*l)->hostname);
	free(*l);
	*l = NULL;
}

struct lmtp *lmtp_of(const struct lmtp_session *s)
{
	return (struct lmtp *)s->dialog.service;
}

struct lmtp_session *lmtp_session_of(void *dialog)
{
	struct dialog *d = dialog;

	assert(d->service->protocol == &protocol);
	return (struct lmtp_session *)d;
}

/* ---- replies ---- */

/* "250 2.0.0 ok" and CRLF. */
void lmtp_reply(struct lmtp_session *s, const char *text)
{
	struct buf *out = dialog_out(&s->dialog);

	buf_puts(out, text);
	buf_puts(out, "\r\n");
}

/* A command that was none. */
static void reply_bad(struct lmtp_session *s, const char *text)
{
	lmtp_reply(s, text);
	dialog_count_bad(&s->dialog);
}

/* ---- the transaction ---- */

void lmtp_reset(struct lmtp_session *s)
{
	lmtp_delivery_drop(&s->delivery);
	for (size_t i = 0; i < s->recipient_count; i++)
		lmtp_recipient_free(s->recipients[i]);
	free(s->recipients);
	s->recipients = NULL;
	s->recipient_count = s->recipient_capacity = 0;
	s->script_bytes = 0;
	lmtp_lookup_free(&s->lookup);
	lmtp_replies_free(&s->replies);
	buf_free(&s->sender);
	buf_free(&s->client_name);
	buf_free(&s->client_address);
	buf_free(&s->ident);
	buf_free(&s->text);
	s->in_mail = false;
	s->utf8 = false;
	s->by_chunks = false;
	s->chunk_left = 0;
}

/* ---- the other commands ---- */

uint64_t lmtp_message_limit(const struct lmtp_session *s)
{
	uint64_t most = message_limit(s->dialog.client.front);

	return lmtp_of(s)->message_bytes < most ? lmtp_of(s)->message_bytes : most;
}

static bool announces_dsn(const struct lmtp_session *s)
{
	const struct config *c = front_config(s->dialog.client.front);

	return c != NULL && c->delivery.announces_dsn;
}

static void run_lhlo(struct lmtp_session *s, const struct lmtp_command *c)
{
	struct buf *out = dialog_out(&s->dialog);

	lmtp_reset(s);
	s->greeted = true;
	buf_reset(&s->name);
	buf_put_span(&s->name, c->name);
	buf_printf(out, "250-%s\r\n", lmtp_of(s)->hostname);
	buf_puts(out, "250-PIPELINING\r\n250-ENHANCEDSTATUSCODES\r\n250-8BITMIME\r\n"
		      "250-SMTPUTF8\r\n250-CHUNKING\r\n"
		      "250-XFORWARD NAME ADDR PORT PROTO HELO IDENT SOURCE\r\n");
	s->has_dsn = announces_dsn(s);
	if (s->has_dsn)
		buf_puts(out, "250-DSN\r\n");
	if (dialog_offers_tls(&s->dialog))
		buf_puts(out, "250-STARTTLS\r\n");
	buf_printf(out, "250 SIZE %llu\r\n", (unsigned long long)lmtp_message_limit(s));
}

static void run_mail(struct lmtp_session *s, const struct lmtp_command *c)
{
	if (!s->greeted) {
		lmtp_reply(s, "503 5.5.1 send LHLO first");
	} else if (s->in_mail) {
		lmtp_reply(s, "503 5.5.1 nested MAIL command");
	} else if (c->has_size && c->size > lmtp_message_limit(s)) {
		log_info("not delivered", LOG_SESSION(s->dialog.id),
			 LOG_SPAN("sender", c->address.whole), LOG_STR("reply", "552 5.3.4"),
			 LOG_STR("why", "the announced size exceeds limits.message-size"));
		lmtp_reply(s, "552 5.3.4 message too large");
	} else {
		s->in_mail = true;
		s->utf8 = c->utf8;
		s->size = c->has_size && c->size > 0 ? c->size : 1;
		buf_reset(&s->sender);
		buf_put_span(&s->sender, c->address.whole);
		lmtp_reply(s, "250 2.1.0 ok");
	}
}

/* Of the next mail. */
static void run_xforward(struct lmtp_session *s, const struct lmtp_command *c)
{
	if (s->in_mail) {
		lmtp_reply(s, "503 5.5.1 not allowed during a mail transaction");
		return;
	}
	if (c->client_name.at != NULL) {
		buf_reset(&s->client_name);
		lmtp_put_xtext(&s->client_name, c->client_name);
	}
	if (c->ident.at != NULL) {
		buf_reset(&s->ident);
		lmtp_put_xtext(&s->ident, c->ident);
	}
	if (c->client_address.at != NULL) {
		buf_reset(&s->client_address);
		lmtp_put_xtext(&s->client_address, c->client_address);
		if (s->client_address.bytes >= 5 &&
		    span_is(span_of(s->client_address.at, 5), "IPv6:"))
			memcpy(s->client_address.at, "IPv6:", 5); /* Postfix has capitals */
	}
	lmtp_reply(s, "250 2.0.0 ok");
}

static void run_starttls(struct lmtp_session *s)
{
	if (!dialog_offers_tls(&s->dialog)) {
		lmtp_reply(s, "503 5.5.1 STARTTLS not available");
		return;
	}
	lmtp_reply(s, "220 2.0.0 ready to start TLS");
	dialog_start_tls(&s->dialog);
}

static void reply_fault(struct lmtp_session *s, const struct lmtp_command *c)
{
	switch (c->fault) {
	case LMTP_FINE: return;
	case LMTP_BAD_SYNTAX: reply_bad(s, "501 5.5.4 syntax error"); return;
	case LMTP_BAD_ADDRESS:
		reply_bad(s,
			  c->verb == LMTP_MAIL
				  ? "501 5.1.7 invalid sender address, expected <user@domain>"
				  : "501 5.1.3 invalid recipient address, expected <user@domain>");
		return;
	case LMTP_BAD_PARAMETER: reply_bad(s, "501 5.5.4 invalid parameter"); return;
	case LMTP_UNKNOWN_PARAMETER: reply_bad(s, "555 5.5.4 unknown parameter"); return;
	}
}

static void run_command(struct lmtp_session *s, const struct lmtp_command *c)
{
	switch (c->verb) {
	case LMTP_LHLO: run_lhlo(s, c); return;
	case LMTP_MAIL: run_mail(s, c); return;
	case LMTP_RCPT: lmtp_run_rcpt(s, c); return;
	case LMTP_DATA: lmtp_run_data(s); return;
	case LMTP_BDAT: lmtp_run_bdat(s, c); return;
	case LMTP_RSET:
		lmtp_reset(s);
		lmtp_reply(s, "250 2.0.0 ok");
		return;
	case LMTP_NOOP: lmtp_reply(s, "250 2.0.0 ok"); return;
	case LMTP_VRFY:
		lmtp_reply(s, "252 2.5.2 cannot verify the user, but will attempt delivery");
		return;
	case LMTP_QUIT:
		lmtp_reply(s, "221 2.0.0 bye");
		dialog_close(&s->dialog);
		return;
	case LMTP_STARTTLS: run_starttls(s); return;
	case LMTP_XFORWARD: run_xforward(s, c); return;
	case LMTP_HELO:
	case LMTP_UNKNOWN: return; /* answered before */
	}
}

static void take_command(struct lmtp_session *s, struct span line)
{
	struct lmtp_command c;

	lmtp_parse_command(line, &c);
	if (c.needs_dsn && !s->has_dsn)
		c.fault = LMTP_UNKNOWN_PARAMETER;
	counter_add(lmtp_of(s)->commands[c.verb], 1);
	if (c.verb == LMTP_HELO) {
		reply_bad(s, "500 5.5.1 this is LMTP: use LHLO");
	} else if (c.verb == LMTP_UNKNOWN) {
		reply_bad(s, "500 5.5.1 unknown command");
	} else if (c.fault != LMTP_FINE) {
		reply_fault(s, &c);
	} else {
		run_command(s, &c);
	}
}

/* ---- the dialog ---- */

static void greet(struct dialog *d)
{
	const struct lmtp *lm = lmtp_of(lmtp_session_of(d));

	buf_printf(dialog_out(d), "220 %s LMTP Tidemark\r\n", lm->hostname);
}

static void take_line(struct dialog *d, enum line how, struct span line)
{
	struct lmtp_session *s = lmtp_session_of(d);

	if (how == LINE_WHOLE)
		take_command(s, line);
	else
		reply_bad(s, how == LINE_BARE_LF ? "500 5.5.2 lines must end with CR LF"
						 : "500 5.5.6 line too long");
}

static bool take(struct dialog *d, struct span in)
{
	struct lmtp_session *s = lmtp_session_of(d);

	if (s->state == COMMAND)
		return dialog_take_line(d, in);
	size_t used = s->state == IN_DATA ? lmtp_take_data(s, in) : lmtp_take_chunk(s, in);
	conn_consume(d->conn, used);
	if (s->state != COMMAND && used == in.bytes && !dialog_is_waiting(d))
		conn_wants_more(d->conn);
	return used > 0;
}

static void tls_began(struct dialog *d)
{
	struct lmtp_session *s = lmtp_session_of(d);

	lmtp_reset(s);
	s->greeted = false; /* RFC 3207, 4.2: as if it had just come */
	buf_reset(&s->name);
}

static void bye(struct dialog *d, enum dialog_end why, const char *text)
{
	const char *reply = "421 4.3.2 server shutting down";

	(void)text;
	if (why == DIALOG_SILENT)
		reply = "421 4.4.2 timeout, closing connection";
	else if (why == DIALOG_NONSENSE)
		reply = "421 4.7.0 too many errors";
	lmtp_reply(lmtp_session_of(d), reply);
}

/* What was delivered already is delivered. */
static void closed(struct dialog *d, enum conn_end why)
{
	struct lmtp_session *s = lmtp_session_of(d);
	bool waits = s->delivery != NULL || s->scripts != NULL || s->lookup.resolver != NULL ||
		     s->lookup.retry != NULL;

	(void)why;
	lmtp_delivery_drop(&s->delivery);
	scripts_drop(&s->scripts);
	resolver_drop(&s->lookup.resolver);
	loop_timer_free(&s->lookup.retry);
	if (waits)
		dialog_go_on(d);
}

static void end(struct dialog *d)
{
	struct lmtp_session *s = lmtp_session_of(d);

	lmtp_reset(s);
	buf_free(&s->name);
	for (unsigned i = 0; i < 10 && mistake_active("lmtp-leaks-descriptors"); i++)
		(void)fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0);
}

static const struct dialog_protocol protocol = {
	.name = "lmtp",
	.session_bytes = sizeof(struct lmtp_session),
	.line_max_bytes = LMTP_LINE_MAX_BYTES,
	.idle_seconds = LMTP_IDLE_MAX_SECONDS,
	.greet = greet,
	.line = take_line,
	.take = take,
	.tls_began = tls_began,
	.bye = bye,
	.closed = closed,
	.end = end,
};
