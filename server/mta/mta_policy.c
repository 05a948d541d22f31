/* mta_policy.c: Postfix's policy delegation protocol. A request checks whether the recipient can
 * accept the message, like Dovecot's quota-status. If the client has logged in, the checks of
 * mta_submission.h follow or, for the sender, replace it. With policy_context=queue, the MTA
 * has already accepted the message, so a full or suspended account always defers it. For the
 * contexts "destinations" and "forward", see mta_forwards.h.
 *
 * The answer is never OK, which would make Postfix skip its remaining restrictions. */
#include "replication/router/label.h"
#include "server/addresses/bound_address.h"
#include "server/config/config.h"
#include "server/front/activity.h"
#include "server/front/history_note.h"
#include "server/mta/mta_forwards.h"
#include "server/mta/mta_private.h"
#include "server/mta/mta_recipient.h"
#include "server/mta/mta_submission.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

/* With the header fields of the MTA and of LMTP, hardly any message is smaller. An account that is
 * full usually has a few bytes left. */
enum { MESSAGE_MIN_BYTES = 512 };

struct policy_session {
	struct dialog dialog; /* first */
	struct mta_recipient recipient;
	struct mta_submission submission;
	struct mta_forwards forwards;
	struct resolver *forwarder;   /* checks the domain of a leaving copy; or NULL */
	const char *sender, *address; /* of the request, in the dialog's arena */
	uint64_t size;
	bool is_queued;
};

static struct policy_session *policy_session_of(void *data)
{
	struct dialog *d = data;

	assert(d->service->protocol == &mta_policy_protocol);
	return (struct policy_session *)d;
}

/* ---- answers; the session may be gone after each ---- */

static void answer_action(struct dialog *d, enum mta_outcome outcome, const char *action)
{
	mta_count(d, outcome);
	buf_printf(dialog_out(d), "action=%s\n\n", action);
	dialog_go_on(d);
}

static void answer_reply(struct policy_session *s, enum mta_outcome outcome, const char *code,
			 const char *text)
{
	mta_count(&s->dialog, outcome);
	buf_printf(dialog_out(&s->dialog), "action=%s %s\n\n", code, text);
	dialog_go_on(&s->dialog);
}

/* ---- recipients ---- */

static void refuse_recipient(struct policy_session *s, const char *code, const char *text,
			     const char *why)
{
	log_info("not delivered", LOG_SESSION(s->dialog.id), LOG_STR("recipient", s->address),
		 LOG_STR("sender", s->sender), LOG_STR("reply", code), LOG_STR("why", why));
	answer_reply(s, code[0] == '4' ? MTA_DEFERRED : MTA_REFUSED, code, text);
}

/* An alias accepts a message as long as one of its targets does. */
static bool are_all_full(const struct resolution *r)
{
	for (size_t i = 0; i < r->account_count; i++)
		if (!r->accounts[i].is_full)
			return false;
	return r->outside_count == 0;
}

/* LMTP never sees the message, so `tidemark account show` and `tidemark trace` learn of it here. */
static void record_full(struct policy_session *s, const struct resolved_account *a, bool defers)
{
	struct front *front = s->dialog.client.front;
	const char *what = defers ? "deferred" : "refused";
	Tm__Arrival message = TM__ARRIVAL__INIT;

	message.sender = label_text(span_str(s->sender));
	message.recipient = label_text(span_str(s->address));
	message.decision = g_strdup_printf("%s: the account is over quota", what);
	message.size = s->size;
	char *detail = g_strdup_printf("mailbox full, from %s", message.sender);

	activity_note(front_options(front)->activity, span_str(a->key),
		      &(struct activity_event){ .kind = ACTIVITY_FILTER,
						.account_id = a->id,
						.what = what,
						.detail = span_str(detail) });
	history_note_send(front,
			  &(struct history_note){ .account = a->key,
						  .account_id = a->id,
						  .kind = defers ? TM__HISTORY_KIND__DEFERRED
								 : TM__HISTORY_KIND__NOT_KEPT,
						  .message = &message });
	g_free(detail);
	g_free(message.decision);
	g_free(message.recipient);
	g_free(message.sender);
}

static void refuse_full(struct policy_session *s, const struct resolution *r)
{
	const struct config *c = front_config(s->dialog.client.front);
	bool defers = s->is_queued || c->delivery.over_quota == CONFIG_OVER_QUOTA_DEFER;

	for (size_t i = 0; i < r->account_count; i++)
		record_full(s, &r->accounts[i], defers);
	refuse_recipient(s, defers ? "452 4.2.2" : "550 5.2.2", "Mailbox is full",
			 "the account is over quota");
}

static void on_forwards_checked(void *data, const char *refused)
{
	struct policy_session *s = policy_session_of(data);

	if (refused == NULL) {
		answer_action(&s->dialog, MTA_ACCEPTED, "DUNNO");
		return;
	}
	s->address = refused;
	refuse_recipient(s, "450 4.7.1", "Too much mail is being forwarded, try again later",
			 "the alias has used its share of the domain's limit");
}

static void on_submitter_checked(struct dialog *d, enum mta_outcome outcome, const char *action)
{
	if (outcome == MTA_ACCEPTED)
		mta_forwards_check(&policy_session_of(d)->forwards, on_forwards_checked, d);
	else
		answer_action(d, outcome, action);
}

static void on_recipient_resolved(void *data, const struct resolution *r)
{
	struct policy_session *s = policy_session_of(data);

	mta_forwards_add(&s->forwards, s->address, r, dialog_arena(&s->dialog));
	s->submission.is_recipient_unknown =
		r->status == RESOLVER_UNKNOWN && s->recipient.is_hosted;
	if (r->status == RESOLVER_UNAVAILABLE)
		answer_action(&s->dialog, MTA_UNAVAILABLE, MTA_TRY_LATER);
	else if (r->status == RESOLVER_REFUSED)
		refuse_recipient(s, r->code, r->text, r->why);
	else if (r->status == RESOLVED && are_all_full(r))
		refuse_full(s, r);
	else
		mta_submission_check(&s->submission, on_submitter_checked);
}

/* Returns the recipient as the sender wrote it, for the log and the history. */
static const char *original_of(struct policy_session *s, struct span address)
{
	struct buf local = { 0 };
	struct span domain = mta_split_address(address, &local);
	struct bound_address bound;
	bool is_bound = s->is_queued && bound_address_parse(buf_span(&local), domain,
							    dialog_arena(&s->dialog), &bound);

	buf_free(&local);
	return is_bound ? bound.original : s->address;
}

/* MX4 also covers the sender, who would become the recipient of a bounce. */
static void check_recipient(struct policy_session *s)
{
	const struct resolver_query options = { .room_for = MAX(s->size, MESSAGE_MIN_BYTES),
						.is_queued = s->is_queued };
	struct span address = span_str(s->address);

	s->address = original_of(s, address);
	if (!s->is_queued &&
	    (bound_address_occurs_in(address.at) || bound_address_occurs_in(s->sender)))
		refuse_recipient(s, "550 5.7.1", "Internal addresses are not allowed",
				 "a bound address is valid only in the queue");
	else
		mta_recipient_start(&s->recipient, s->dialog.client.front, address, &options,
				    on_recipient_resolved, s);
}

static void on_forwarder_resolved(void *data, const struct resolution *r)
{
	struct policy_session *s = policy_session_of(data);

	s->forwarder = NULL;
	if (r->status == RESOLVED)
		mta_forwards_check(&s->forwards, on_forwards_checked, s);
	else if (r->status == RESOLVER_UNAVAILABLE)
		answer_action(&s->dialog, MTA_UNAVAILABLE, MTA_TRY_LATER);
	else
		refuse_recipient(s, r->code, r->text, r->why);
}

static void check_leaving_copy(struct policy_session *s)
{
	const char *alias =
		mta_forwards_add_leaving(&s->forwards, s->address, dialog_arena(&s->dialog));

	if (alias == NULL) {
		refuse_recipient(s, "550 5.7.1", "This port is only for forwards by aliases",
				 "the recipient is not a forward address");
		return;
	}
	const struct resolver_query query = resolver_query_of(RESOLVE_FORWARDER, alias);

	s->address = alias;
	s->forwarder = resolver_start(s->dialog.client.front, &query, on_forwarder_resolved, s);
}

/* ---- the dialog ---- */

static bool take_policy(struct dialog *d, struct span in)
{
	struct policy_session *s = policy_session_of(d);
	struct mta_policy_request r;
	size_t used;
	enum mta_parsed parsed = mta_parse_policy(in, &r, &used);

	if (parsed == MTA_INCOMPLETE)
		return false;
	if (parsed == MTA_MALFORMED) {
		mta_close_malformed(d);
		return true;
	}
	conn_consume(d->conn, used);
	mta_submission_prepare(&s->submission, d, &r);
	s->sender = arena_strdup(dialog_arena(d), r.sender);
	s->address = arena_strdup(dialog_arena(d), r.recipient);
	s->size = r.size;
	s->is_queued = span_is(r.context, "queue");
	mta_forwards_prepare(&s->forwards, d->client.front, &r);
	dialog_wait(d);
	if (mta_is_sender_request(&r))
		mta_submission_check(&s->submission, answer_action);
	else if (span_is(r.context, "forward"))
		check_leaving_copy(s);
	else if (r.recipient.bytes > 0)
		check_recipient(s);
	else
		mta_submission_check(&s->submission, on_submitter_checked);
	return true;
}

static void on_policy_closed(struct dialog *d, enum conn_end why)
{
	struct policy_session *s = policy_session_of(d);

	(void)why;
	mta_recipient_drop(&s->recipient);
	resolver_drop(&s->forwarder);
	mta_forwards_drop(&s->forwards);
	mta_submission_drop(&s->submission);
	dialog_go_on(d);
}

const struct dialog_protocol mta_policy_protocol = {
	.name = "policy",
	.session_bytes = sizeof(struct policy_session),
	.idle_seconds = MTA_IDLE_MAX_SECONDS,
	.is_impatient = true,
	.greet = mta_greet_silently,
	.take = take_policy,
	.closed = on_policy_closed,
};
