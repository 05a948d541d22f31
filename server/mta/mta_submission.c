/* mta_submission.c: the account's row -> the login -> the sender -> the limits. */
#include "server/mta/mta_submission.h"

#include "replication/router/label.h"
#include "server/addresses/sender_check.h"
#include "server/addresses/sender_rule.h"
#include "server/auth/account_name.h"
#include "server/config/config.h"
#include "server/front/history_note.h"
#include "server/front/name_read.h"
#include "storage/base/account_row.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/change/account.h"
#include "storage/change/logins.h"

#include <string.h>
#include <xxhash.h>

/* ---- the limits ---- */

/* Unlike SUBMITTED, the kind NOT_KEPT has a rate limit, so a spammer cannot fill the history. */
static void trace_deferral(struct mta_submission *s, const char *owner)
{
	Tm__Arrival message = TM__ARRIVAL__INIT;

	if (s->is_traced)
		return;
	s->is_traced = true;
	message.sender = label_text(span_str(s->sender));
	message.recipient = label_text(span_str(s->recipient));
	message.decision =
		g_strdup_printf("could not be sent: the %s had reached its sending limit", owner);
	history_note_send(s->dialog->client.front,
			  &(struct history_note){ .account = s->limits.key,
						  .account_id = s->limits.id,
						  .kind = TM__HISTORY_KIND__NOT_KEPT,
						  .message = &message });
	g_free(message.decision);
	g_free(message.recipient);
	g_free(message.sender);
}

static void on_limits_checked(void *data, enum send_verdict verdict)
{
	struct mta_submission *s = data;

	s->limit = NULL;
	s->is_counter_down = verdict == SEND_UNCOUNTED;
	if (verdict == SEND_ACCOUNT_LIMITED) {
		trace_deferral(s, "account");
		s->then(s->dialog, MTA_DEFERRED,
			"450 4.7.1 This account has reached its sending limit, try again later");
	} else if (verdict == SEND_DOMAIN_LIMITED) {
		trace_deferral(s, "domain");
		s->then(s->dialog, MTA_DEFERRED,
			"450 4.7.1 Your domain has reached its sending limit, try again later");
	} else {
		s->accepted += !s->is_recipient_unknown;
		s->then(s->dialog, MTA_ACCEPTED, "DUNNO");
	}
}

static void check_send_limits(struct mta_submission *s)
{
	if (s->checks_limits)
		s->limit =
			send_limit_start(s->dialog->client.front, &s->limits, on_limits_checked, s);
	else
		s->then(s->dialog, MTA_ACCEPTED, "DUNNO");
}

/* ---- the sender ---- */

static void on_sender_checked(void *data, enum sender_verdict verdict)
{
	struct mta_submission *s = data;

	s->sender_check = NULL;
	if (verdict == SENDER_ALLOWED) {
		check_send_limits(s);
	} else if (verdict == SENDER_UNAVAILABLE) {
		s->then(s->dialog, MTA_UNAVAILABLE, MTA_TRY_LATER);
	} else {
		log_info("sender address refused", LOG_SESSION(s->dialog->id),
			 LOG_STR("account", s->login), LOG_STR("sender", s->sender));
		s->then(s->dialog, MTA_REFUSED,
			"553 5.7.1 This account may not send from this address");
	}
}

/* Read receipts have the null sender, which an account may use if it may use its own address. */
static void check_envelope_sender(struct mta_submission *s)
{
	struct front *front = s->dialog->client.front;
	const char *name = s->limits.name;
	char *own =
		strchr(name, '@') != NULL
			? g_strdup(name)
			: g_strconcat(name, "@", sender_domain_of(front_config(front), name), NULL);

	s->sender_check = sender_check_start(front, name, s->sender[0] == '\0' ? own : s->sender,
					     on_sender_checked, s);
	g_free(own);
}

/* ---- the login ---- */

/* After 421, Postfix closes the connection, and a legitimate client logs in again. */
static void end_submission(struct mta_submission *s)
{
	log_info("SMTP session ended", LOG_SESSION(s->dialog->id), LOG_STR("account", s->login),
		 LOG_STR("why", s->stamp == 0 ? "this node does not know its login"
					      : "the account's sessions were ended"));
	s->then(s->dialog, MTA_REFUSED, "421 4.7.0 This session has ended, log in again");
}

static void check_without_account(struct mta_submission *s)
{
	if (s->checks_login)
		end_submission(s);
	else if (s->checks_sender)
		on_sender_checked(s, SENDER_DENIED);
	else /* Another server has authenticated this user. */
		s->then(s->dialog, MTA_ACCEPTED, "DUNNO");
}

static void check_with_account(struct mta_submission *s, const Tm__AccountRow *row)
{
	struct arena *arena = dialog_arena(s->dialog);

	s->limits.key = arena_strdup(arena, span_str(row->name));
	s->limits.name = arena_strdup(arena, span_str(account_current_name(row)));
	s->limits.id.v = row->id;
	if (s->checks_login &&
	    s->stamp != mta_login_stamp(row->id, account_credentials(row), row->access_version))
		end_submission(s);
	else if (!logins_scope_allows(row->scope, true)) /* Another server has let it log in. */
		s->then(s->dialog, MTA_REFUSED, "550 5.7.1 This account may not send mail");
	else if (s->checks_sender)
		check_envelope_sender(s);
	else
		check_send_limits(s);
}

static bool fails_closed(const struct mta_submission *s)
{
	return s->checks_login || s->checks_sender;
}

static void on_submitter_read(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct mta_submission *s = data;

	(void)a;
	s->ask = NULL;
	if (f->account != NULL) {
		check_with_account(s, f->account);
	} else if (f->outcome == TM__OUTCOME__NO_ACCOUNT) {
		check_without_account(s);
	} else if (fails_closed(s)) {
		s->then(s->dialog, MTA_UNAVAILABLE, MTA_TRY_LATER);
	} else {
		send_limit_count(s->dialog->client.front, s->login, SEND_UNCOUNTED);
		on_limits_checked(s, SEND_UNCOUNTED);
	}
}

/* ---- requests ---- */

bool mta_is_sender_request(const struct mta_policy_request *r)
{
	return span_is(r->context, "sender") || span_is(r->context, "submission");
}

/* The result has no recipients if the limits do not apply to the request. */
static struct send_request limits_for(const struct mta_submission *s,
				      const struct mta_policy_request *r)
{
	uint32_t count = (uint32_t)MIN(r->recipient_count, INT32_MAX);

	if (span_is(r->context, "sender") && r->state.bytes == 0)
		return (struct send_request){ .action = SEND_TAKE, .recipients = 1 };
	if (r->context.bytes == 0 && span_is(r->state, "END-OF-MESSAGE"))
		return (struct send_request){ .action = SEND_TAKE, .recipients = count };
	if (r->context.bytes == 0 && span_is(r->state, "RCPT") && !s->is_counter_down)
		return (struct send_request){ .action = SEND_CHECK,
					      .recipients = MAX(count, s->accepted) + 1 };
	return (struct send_request){ .recipients = 0 };
}

void mta_submission_prepare(struct mta_submission *s, struct dialog *d,
			    const struct mta_policy_request *r)
{
	uint64_t instance = XXH64(r->instance.at, r->instance.bytes, 0);
	char address[INET6_ADDRSTRLEN];

	if (r->login.bytes == 0 || r->instance.bytes == 0 || instance != s->instance)
		*s = (struct mta_submission){ .dialog = d, .instance = instance };
	if (r->login.bytes == 0)
		return;
	mta_parse_client_address(r->client_address, address);
	s->login = arena_strdup(dialog_arena(d), r->login);
	s->sender = arena_strdup(dialog_arena(d), r->sender);
	s->recipient = arena_strdup(dialog_arena(d), r->recipient);
	s->stamp = mta_logins_find(mta_logins_of(d),
				   &(struct mta_client){ r->process, address, r->login });
	s->limits = limits_for(s, r);
	s->checks_login = s->stamp != 0 || span_is(r->context, "submission");
	s->checks_sender = mta_is_sender_request(r);
	s->checks_limits =
		s->limits.recipients > 0 && front_config(d->client.front)->sending.limits_smtp;
}

void mta_submission_check(struct mta_submission *s, mta_submission_then *then)
{
	const struct config *c = front_config(s->dialog->client.front);
	struct buf name = { 0 };

	s->then = then;
	if (!fails_closed(s) && !s->checks_limits) {
		then(s->dialog, MTA_ACCEPTED, "DUNNO");
	} else if (account_name_normalise(span_str(s->login), &name) != OK) {
		check_without_account(s);
	} else {
		buf_putc(&name, '\0');
		const struct name_query query = {
			.name = name.at,
			.within_ms = fails_closed(s) ? 0 : (uint32_t)c->sending.counter_timeout_ms,
		};

		s->ask = ask_new(s->dialog->loop);
		name_read(s->ask, &query, on_submitter_read, s);
	}
	buf_free(&name);
}

void mta_submission_drop(struct mta_submission *s)
{
	ask_drop(&s->ask);
	sender_check_drop(&s->sender_check);
	send_limit_drop(&s->limit);
}
