/* lmtp_message.c: DATA and BDAT: the message comes, goes to the delivery, and each recipient gets
 * its answer. */
#include "server/auth/mail_name.h"
#include "server/dialog/caller.h"
#include "server/lmtp/lmtp_date.h"
#include "server/lmtp/lmtp_filter.h"
#include "server/lmtp/lmtp_origin.h"
#include "server/lmtp/lmtp_private.h"
#include "server/lmtp/lmtp_receipt.h"
#include "storage/base/clock.h"
#include "storage/base/logfmt.h"
#include "storage/base/printable.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

enum { REASON_MAX_LINES = 10, REASON_LINE_BYTES = 480 }; /* RFC 5321 4.5.3.1.5 */

/* Returns the original recipient if it is the same for all, and otherwise NULL. They share the
 * header, which must not disclose a blind copy. */
static const char *shared_original(const struct lmtp_session *s)
{
	const char *original = lmtp_recipient_original(s->recipients[0]);

	for (size_t i = 1; i < s->recipient_count; i++)
		if (g_strcmp0(lmtp_recipient_original(s->recipients[i]), original) != 0)
			return NULL;
	return original != NULL && mail_address_is_valid(original) ? original : NULL;
}

/* RFC 5321, 4.4. With several recipients nothing that names one of them, so that they share it.
 * Returns whether the head shows the original address of every recipient. */
static bool put_head(struct lmtp_session *s, struct buf *out)
{
	char address[CONN_ADDRESS_BYTES];
	const char *peer = conn_peer_address(s->dialog.conn, address);
	const char *only = lmtp_replies_count(s->replies) == 1
				   ? lmtp_recipient_address(s->recipients[0])
				   : NULL;
	const char *original = shared_original(s);

	buf_puts(out, "Return-Path: <");
	buf_put_span(out, buf_span(&s->sender));
	buf_puts(out, ">\r\n");
	if (original != NULL)
		buf_printf(out, "X-Original-To: %s\r\n", original);
	if (only != NULL)
		buf_printf(out, "Delivered-To: %s\r\n", only);
	buf_puts(out, "Received: from ");
	buf_put_span(out, buf_span(&s->name));
	if (conn_is_unix(s->dialog.conn))
		buf_puts(out, " (on this machine)\r\n\t");
	else
		buf_printf(out, strchr(peer, ':') != NULL ? " ([IPv6:%s])\r\n\t" : " ([%s])\r\n\t",
			   peer);
	buf_printf(out, "by %s (Tidemark) with %sLMTP%s id %llx.%x", lmtp_of(s)->hostname,
		   s->utf8 ? "UTF8" : "", conn_is_tls(s->dialog.conn) ? "S" : "",
		   (unsigned long long)s->dialog.id.v, ++s->messages);
	if (only != NULL)
		buf_printf(out, "\r\n\tfor <%s>", only);
	buf_puts(out, ";\r\n\t");
	lmtp_put_date(out);
	buf_puts(out, "\r\n");
	return original != NULL || only != NULL;
}

static void on_ready(void *data)
{
	dialog_go_on(&lmtp_session_of(data)->dialog);
}

/* An outcome as a reply, and what is counted: 2, 4 or 5. */
static int outcome_reply(const struct lmtp *lm, const struct lmtp_recipient *r, Tm__Outcome outcome,
			 const char **ret)
{
	if (outcome == TM__OUTCOME__OVER_QUOTA &&
	    (lmtp_recipient_is_bound(r) || atomic_load(&lm->defers_over_quota))) {
		*ret = "452 4.2.2";
		return 4;
	}
	switch (outcome) {
	case TM__OUTCOME__DONE: *ret = "250 2.0.0"; return 2;
	case TM__OUTCOME__NO_ACCOUNT: *ret = "550 5.1.1"; return 5;
	case TM__OUTCOME__TOO_BIG: *ret = "552 5.3.4"; return 5;
	case TM__OUTCOME__OVER_QUOTA: *ret = "552 5.2.2"; return 5;
	case TM__OUTCOME__NO_ROOM: *ret = "452 4.3.1"; return 4; /* RFC 3463 3.4 */
	case TM__OUTCOME__NO_MAILBOX:                            /* INBOX is always there */
	case TM__OUTCOME__NAME_EXISTS:
	case TM__OUTCOME__HAS_CHILDREN:
	case TM__OUTCOME__CANNOT:
	case TM__OUTCOME__LIMIT:
	case TM__OUTCOME__WASTE:
	case TM__OUTCOME__DOMAIN_REFUSES:
	case TM__OUTCOME__GONE:
	case TM__OUTCOME__CHUNKS_MISSING: /* the client sends it all again */
	case TM__OUTCOME__TOO_MANY:
	case TM__OUTCOME__UNAVAILABLE:
	case TM__OUTCOME__UNKNOWN_FATE: /* twice is better than never */
	case TM__OUTCOME__WITHDRAWN:
	case TM__OUTCOME__USE_ATTR:
	case TM__OUTCOME__TOO_MANY_ENTRIES:
	case TM__OUTCOME__TOO_MANY_NOTES:
	case TM__OUTCOME__NO_PERMISSION:
	case TM__OUTCOME__CHANGED:
	case TM__OUTCOME__NOT_LEADER:
	case TM__OUTCOME__SIGNED_OUT:
	case _TM__OUTCOME_IS_INT_SIZE: break;
	}
	*ret = "451 4.3.0";
	return 4;
}

static const char *outcome_text(Tm__Outcome outcome, int kind)
{
	if (outcome == TM__OUTCOME__NO_ACCOUNT)
		return "no such account";
	if (outcome == TM__OUTCOME__TOO_BIG)
		return "message too large";
	if (outcome == TM__OUTCOME__OVER_QUOTA)
		return "mailbox full";
	return kind == 2 ? "delivered" : "temporary failure, try again later";
}

static const char *cut_line(char *line)
{
	if (strlen(line) > REASON_LINE_BYTES)
		*g_utf8_find_prev_char(line, line + REASON_LINE_BYTES) = '\0';
	return g_strdelimit(g_strstrip(line), "\r\n", ' ');
}

/* Returns the reason as text that is safe in an MTA's log and in a bounce. */
static char *sanitize_reason(const char *reason, bool allows_utf8)
{
	char *safe = printable_text(reason, true);
	char *text = allows_utf8 ? g_strdup(safe) : g_str_to_ascii(safe, "C");

	g_free(safe);
	return text;
}

/* RFC 5429 2.1: the reason in the answer, a line of it in each. */
static void put_rejection(struct lmtp_session *s, const struct lmtp_recipient *r)
{
	char *text = sanitize_reason(lmtp_recipient_reason(r), s->utf8);
	struct buf reply = { 0 }, *out = &reply;
	char **lines = g_strsplit_set(g_strstrip(text), "\n", REASON_MAX_LINES);
	unsigned count = g_strv_length(lines);

	for (unsigned i = 0; i + 1 < count; i++)
		buf_printf(out, "550-5.7.1 %s\r\n", cut_line(lines[i]));
	buf_printf(out, "550 5.7.1 %s\r\n", count == 0 ? "rejected" : cut_line(lines[count - 1]));
	buf_putc(out, '\0');
	lmtp_replies_take(s->replies, NULL, reply.at, dialog_out(&s->dialog));
	buf_free(&reply);
	g_strfreev(lines);
	g_free(text);
}

static void on_answer(void *data, struct lmtp_recipient *r, Tm__Outcome outcome)
{
	struct lmtp_session *s = lmtp_session_of(data);
	bool rejected = lmtp_recipient_reason(r) != NULL;
	const char *code = "550 5.7.1", *why = "rejected by a filter";
	int kind = rejected ? 5 : outcome_reply(lmtp_of(s), r, outcome, &code);

	counter_add(kind == 2   ? lmtp_of(s)->delivered
		    : kind == 5 ? lmtp_of(s)->refused
				: lmtp_of(s)->deferred,
		    1);
	if (kind == 4 && outcome == TM__OUTCOME__OVER_QUOTA)
		counter_add(lmtp_of(s)->deferred_over_quota, 1);
	if (kind != 2 && !rejected) { /* a filter records its own rejection */
		why = lmtp_recipient_obstacle(r, outcome);
		lmtp_recipient_record_failure(r, kind == 4);
	}
	log_info(kind == 2 ? "delivered" : "not delivered", LOG_SESSION(s->dialog.id),
		 LOG_STR("account", lmtp_recipient_name(r)),
		 LOG_STR("recipient", lmtp_recipient_address(r)),
		 LOG_SPAN("sender", buf_span(&s->sender)), LOG_STR("reply", code),
		 kind == 2 ? LOG_END : LOG_STR("why", why));
	if (rejected)
		put_rejection(s, r);
	else
		lmtp_replies_take(s->replies, code, outcome_text(outcome, kind),
				  dialog_out(&s->dialog));
}

static void on_done(void *data)
{
	struct lmtp_session *s = lmtp_session_of(data);

	s->delivery = NULL;
	histogram_record_ns(lmtp_of(s)->delivery_time, clock_boot_ns() - s->ended_ns);
	lmtp_reset(s);
	dialog_go_on(&s->dialog);
}

static void begin_message(struct lmtp_session *s)
{
	const struct lmtp_sender sender = { buf_span(&s->sender), buf_span(&s->client_name),
					    buf_span(&s->client_address) };
	struct buf head = { 0 }, name = { 0 };

	buf_put_span(&name, buf_span(&s->name));
	buf_putc(&name, '\0');
	bool has_original = put_head(s, &head);
	const struct lmtp_delivery_options o = {
		.front = s->dialog.client.front,
		.recipients = s->recipients,
		.count = s->recipient_count,
		.head = buf_span(&head),
		.has_original = has_original,
		.max_bytes = lmtp_message_limit(s),
		.filtering = lmtp_filtering_new(&lmtp_of(s)->filters, s->script_bytes > 0, &sender),
		.origin = lmtp_origin_new(
			caller_new("lmtp", s->dialog.conn, s->dialog.id, name.at, NULL),
			buf_span(&s->sender),
			lmtp_digest_new(s->dialog.client.front, buf_span(&s->ident),
					buf_span(&s->sender))),
		.owner = { s, on_ready, on_answer, on_done },
	};
	s->delivery = lmtp_delivery_begin(&o);
	s->recipients = NULL;
	s->recipient_count = s->recipient_capacity = 0;
	s->data = (struct lmtp_data){ 0 };
	buf_free(&head);
	buf_free(&name);
}

static void put_text(struct lmtp_session *s)
{
	if (!lmtp_delivery_put(s->delivery, buf_span(&s->text)))
		dialog_wait(&s->dialog); /* for on_ready() */
	buf_reset(&s->text);
}

static void end_message(struct lmtp_session *s)
{
	counter_add(lmtp_of(s)->bytes, lmtp_delivery_bytes(s->delivery));
	buf_free(&s->text);
	s->state = COMMAND;
	s->ended_ns = clock_boot_ns();
	dialog_wait(&s->dialog); /* for on_done() */
	lmtp_delivery_finish(s->delivery);
}

size_t lmtp_take_data(struct lmtp_session *s, struct span in)
{
	bool end = false;
	size_t used = lmtp_data_feed(&s->data, in, &s->text, &end);

	put_text(s);
	if (end)
		end_message(s);
	return used;
}

static void end_chunk(struct lmtp_session *s)
{
	if (s->chunk_refused) {
		lmtp_reply(s, "503 5.5.1 send MAIL and RCPT first");
		s->state = COMMAND;
	} else if (s->chunk_last) {
		end_message(s);
	} else {
		lmtp_reply(s, lmtp_delivery_is_too_big(s->delivery) ? "552 5.3.4 message too large"
								    : "250 2.0.0 chunk received");
		s->state = COMMAND;
	}
}

size_t lmtp_take_chunk(struct lmtp_session *s, struct span in)
{
	size_t n = in.bytes < s->chunk_left ? in.bytes : (size_t)s->chunk_left;

	s->chunk_left -= n;
	if (!s->chunk_refused) {
		lmtp_put_text(&s->text, span_of(in.at, n));
		put_text(s);
	}
	if (s->chunk_left == 0)
		end_chunk(s);
	return n;
}

void lmtp_run_data(struct lmtp_session *s)
{
	if (!s->in_mail) {
		lmtp_reply(s, "503 5.5.1 send MAIL first");
	} else if (s->by_chunks) {
		lmtp_reply(s, "503 5.5.1 DATA not allowed after BDAT");
	} else if (s->recipient_count == 0) {
		lmtp_reply(s, "503 5.5.1 no valid recipients");
	} else {
		begin_message(s);
		s->state = IN_DATA;
		lmtp_reply(s, "354 end data with <CR><LF>.<CR><LF>");
	}
}

void lmtp_run_bdat(struct lmtp_session *s, const struct lmtp_command *c)
{
	s->chunk_left = c->size;
	s->chunk_last = c->last;
	s->chunk_refused = !s->in_mail || (s->delivery == NULL && s->recipient_count == 0);
	if (!s->chunk_refused && s->delivery == NULL) {
		begin_message(s);
		s->by_chunks = true;
	}
	s->state = IN_CHUNK;
	if (s->chunk_left == 0)
		end_chunk(s);
}
