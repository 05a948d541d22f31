/* submission.c: EmailSubmission (RFC 8621 7). Each new one goes this way:
 *
 *	begin() --> on_email() --> on_mail() --> on_checked() --> sending.h --> on_sent() --> next()
 *
 * Once a mail has left the call is never refused as a whole: the client has to hear of that
 * mail. */
#include "server/addresses/sender_rule.h"
#include "server/dialog/dialog.h"
#include "server/jmap/call/account.h"
#include "server/jmap/call/set.h"
#include "server/jmap/form/ids.h"
#include "server/jmap/form/patch.h"
#include "server/jmap/mail/mail_methods.h"
#include "server/jmap/send/send_history.h"
#include "server/jmap/send/send_methods.h"
#include "server/jmap/send/sending.h"
#include "storage/base/entry_name.h"
#include "storage/base/flag_bits.h"

struct submitting {
	struct object_call call; /* first */
	struct objects identities;
	json_t *emails; /* ids, by those of the submissions that the call has seen */
	bool is_relay_down;
	bool has_sent; /* a submission of this call has succeeded */

	/* The one at hand. */
	void *next;
	json_t *submission;
	json_t *envelope; /* the client's; NULL: it gave none */
	struct jmap_blob blob;
	bool is_draft;
	struct kept_blob *stored;
	struct outgoing mail;
	struct sending *sending;
};

const struct object_type submission_type = { "EmailSubmission", ENTRY_SUBMISSIONS, NULL };

static const char *const properties[] = {
	"id",         "identityId",     "emailId",    "threadId",   "envelope", "sendAt",
	"undoStatus", "deliveryStatus", "dsnBlobIds", "mdnBlobIds", NULL,
};

static const char *text_of(const json_t *object, const char *member)
{
	return json_string_value(json_object_get(object, member));
}

/* ---- what follows for the Emails ---- */

static void note_email(struct submitting *s, const json_t *submission)
{
	(void)json_object_set(s->emails, text_of(submission, "id"),
			      json_object_get(submission, "emailId"));
}

static bool has_text(const json_t *array, const char *text)
{
	const json_t *one;
	size_t i;

	json_array_foreach (array, i, one)
		if (strcmp(json_string_value(one), text) == 0)
			return true;
	return false;
}

/* The Email of a submission with which the call has succeeded; else NULL. */
static const char *email_of(const struct jmap_call *c, const char *reference)
{
	const char *id = set_id(c, reference);
	const json_t *created = json_object_get(c->result, "created");
	bool is_done = (reference[0] == '#' && json_object_get(created, reference + 1) != NULL) ||
		       json_object_get(json_object_get(c->result, "updated"), id) != NULL ||
		       has_text(json_object_get(c->result, "destroyed"), id);

	return is_done ? text_of(((const struct submitting *)c->state)->emails, id) : NULL;
}

static void answer(struct jmap_call *c)
{
	json_t *update = json_object(), *destroy = json_array(), *one;
	const char *reference, *email;
	size_t i;

	json_object_foreach (json_object_get(c->arguments, "onSuccessUpdateEmail"), reference, one)
		if ((email = email_of(c, reference)) != NULL &&
		    json_object_update(json_object_get(update, email), one) != 0)
			(void)json_object_set_new(update, email, json_deep_copy(one));
	json_array_foreach (json_object_get(c->arguments, "onSuccessDestroyEmail"), i, one)
		if ((email = email_of(c, json_string_value(one))) != NULL &&
		    !has_text(destroy, email))
			(void)json_array_append_new(destroy, json_string(email));
	/* The Email must stay a draft if the response may be lost, because that is how the client's
	 * retry is recognized (rule JS5). */
	bool may_retry =
		((const struct submitting *)c->state)->has_sent && dialog_has_hung_up(c->dialog);
	bool follows = !may_retry && json_object_size(update) + json_array_size(destroy) > 0;
	json_t *arguments =
		json_pack("{s:O,s:o,s:o}", "accountId", json_object_get(c->arguments, "accountId"),
			  "update", update, "destroy", destroy);

	object_call_finish(c);
	if (follows) {
		jmap_answer_and_call(c, "Email/set", arguments);
		return;
	}
	json_decref(arguments);
	jmap_answer(c);
}

/* Does the call change or destroy the Email of what it creates under this name? */
static bool is_followed(const struct jmap_call *c, const char *name)
{
	char *reference = g_strconcat("#", name, NULL);
	const json_t *updates = json_object_get(c->arguments, "onSuccessUpdateEmail");
	bool is = json_object_get(updates, reference) != NULL ||
		  has_text(json_object_get(c->arguments, "onSuccessDestroyEmail"), reference);

	g_free(reference);
	return is;
}

/* ---- a new one ---- */

static void next(struct jmap_call *c);

static const struct property_rule create_rules[] = {
	{ "identityId", "must be the id of an existing Identity" },
	{ "emailId", "must be the id of an existing Email" },
	{ "envelope", "must be null or contain only 'mailFrom' and 'rcptTo', with addresses that "
		      "have no SMTP parameters" },
	{ "undoStatus", "cannot be 'canceled' in a new submission" },
	{ NULL, "is unknown or read-only" },
};

static void refuse(struct jmap_call *c, json_t *error)
{
	const struct submitting *s = c->state;

	set_refuse_with(c, "notCreated", json_object_iter_key(s->next), error);
	jmap_go_on(c, next);
}

/* Refuses a message that has been read, and records the reason in the history. */
static void refuse_message(struct jmap_call *c, json_t *error)
{
	const struct submitting *s = c->state;
	const char *description = text_of(error, "description");
	const struct send_attempt attempt = {
		.account = c->account,
		.account_id = { c->dialog->who.asker.account },
		.who = dialog_caller(c->dialog),
		.mail = &s->mail,
		.envelope = json_object_get(s->submission, "envelope"),
		.result = "not sent",
		.reply = description != NULL ? description : text_of(error, "type"),
	};

	send_history_record(c->dialog->client.front, &attempt);
	refuse(c, error);
}

static void refuse_for_now(struct jmap_call *c)
{
	refuse(c,
	       set_error(
		       "forbiddenToSend",
		       "Nothing was sent because of a temporary server problem. Try again later."));
}

static void say_created(struct jmap_call *c, const json_t *submission)
{
	struct submitting *s = c->state;
	const json_t *given = json_object_iter_value(s->next);
	json_t *news = json_object();

	for (const char *const *p = properties; *p != NULL; p++)
		if (!json_equal(json_object_get(submission, *p), json_object_get(given, *p)))
			(void)json_object_set(news, *p, json_object_get(submission, *p));
	set_created(c, json_object_iter_key(s->next), text_of(submission, "id"), news);
	note_email(s, submission);
	s->has_sent = true;
	c->has_changed = true;
	jmap_go_on(c, next);
}

static void on_sent(void *data, const struct sending_result *r)
{
	struct jmap_call *c = data;
	struct submitting *s = c->state;

	s->sending = NULL;
	s->is_relay_down = r->is_relay_down;
	c->has_changed = c->has_changed || r->has_changed;
	json_decref(s->call.state);
	s->call.state = json_incref(r->state);
	if (r->has_others) {
		json_decref(s->call.old_state);
		s->call.old_state = json_null();
	}
	if (r->is_mismatch)
		jmap_refuse(c, "stateMismatch",
			    "The current EmailSubmission state does not match 'ifInState'");
	else if (r->error != NULL)
		refuse(c, r->error);
	else
		say_created(c, r->submission);
}

static void send_mail(struct jmap_call *c)
{
	struct submitting *s = c->state;
	const struct sending_order order = {
		.service = ((const struct jmap *)c->dialog->service)->sending,
		.front = c->dialog->client.front,
		.dialog = c->dialog,
		.account = c->account,
		.account_id = { c->dialog->who.asker.account },
		.who = dialog_caller(c->dialog),
		.name = c->dialog->who.name,
		.submission = s->submission,
		.is_draft = s->is_draft,
		.is_filed = s->is_draft && is_followed(c, json_object_iter_key(s->next)),
		.state = s->call.state,
		.needs_state =
			!c->has_changed && json_object_get(c->arguments, "ifInState") != NULL,
		.stored = &s->stored,
		.mail = &s->mail,
	};

	s->sending = sending_begin(&order, on_sent, c);
	jmap_wait(c);
}

static const char *identity_email(const struct submitting *s)
{
	return text_of(json_object_get(s->identities.all, text_of(s->submission, "identityId")),
		       "email");
}

static void on_checked(struct jmap_call *c)
{
	struct submitting *s = c->state;
	const json_t *envelope = json_object_get(s->submission, "envelope"), *one;
	enum sender_verdict from =
		sender_matches(front_config(c->dialog->client.front), identity_email(s),
			       json_string_value(s->mail.from))
			? SENDER_ALLOWED
			: SENDER_DENIED;
	enum sender_verdict sender = senders_allow(c, envelope_sender(envelope));
	size_t i;

	json_array_foreach (s->mail.authors, i, one)
		from = from == SENDER_ALLOWED ? senders_allow(c, json_string_value(one)) : from;
	if (from == SENDER_DENIED)
		refuse_message(
			c, set_error("forbiddenFrom",
				     "The From address must match the identity's address, and this "
				     "account must be allowed to send from it"));
	else if (sender == SENDER_DENIED)
		refuse_message(c, set_error("forbiddenMailFrom",
					    "This account is not allowed to send from "
					    "the envelope's 'mailFrom' address"));
	else if (from == SENDER_UNAVAILABLE || sender == SENDER_UNAVAILABLE)
		refuse_for_now(c);
	else
		send_mail(c);
}

static void on_mail(struct jmap_session *session, const struct buf *bytes)
{
	struct jmap_call *c = jmap_call_of(session);
	struct submitting *s = c->state;
	json_t *envelope = NULL;

	if (bytes == NULL) {
		if (blob_load_may_work_later(session))
			refuse_for_now(c);
		else
			refuse(c, set_property_error(create_rules, "emailId"));
		return;
	}
	s->stored = blob_load_keep(session);
	json_t *error = outgoing_read(
		buf_span(&s->stored->bytes),
		sender_domain_of(front_config(c->dialog->client.front), c->dialog->who.name),
		&s->mail);

	if (error == NULL)
		error = envelope_make(front_config(c->dialog->client.front), s->envelope, &s->mail,
				      identity_email(s), &envelope);
	(void)json_object_set_new(s->submission, "envelope", envelope);
	if (error != NULL) {
		refuse_message(c, error);
		return;
	}
	json_t *addresses = json_copy(s->mail.authors);

	(void)json_array_append_new(addresses, json_string(envelope_sender(envelope)));
	senders_check(c, addresses, on_checked);
}

static void on_email(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct submitting *s = c->state;
	char id[JMAP_ID_BYTES];

	if (f->emails != NULL && f->emails->n_emails > 0) {
		const Tm__Email *e = f->emails->emails[0];

		s->is_draft = (e->system & FLAG_DRAFT) != 0;
		(void)json_object_set_new(s->submission, "threadId",
					  json_string(jmap_thread_id(e->thread, id)));
	}
	if (!f->end)
		return;
	if (f->outcome != TM__OUTCOME__DONE)
		refuse_for_now(c);
	else if (json_object_get(s->submission, "threadId") == NULL)
		refuse(c, set_property_error(create_rules, "emailId"));
	else
		blob_load(jmap_session_of_call(c), &s->blob, on_mail);
}

/* Returns the SetError for invalid properties, or NULL. */
static json_t *take_given(struct jmap_call *c, const json_t *given)
{
	static const char *const known[] = { "identityId", "emailId", "envelope", "undoStatus",
					     NULL };
	struct submitting *s = c->state;
	const char *identity = text_of(given, "identityId"), *email = text_of(given, "emailId");
	json_t *envelope = json_object_get(given, "envelope"), *wrong = json_object();

	if (identity == NULL || json_object_get(s->identities.all, set_id(c, identity)) == NULL)
		property_add(wrong, "identityId");
	if (email == NULL || !jmap_read_email_id(set_id(c, email), &s->blob.mail))
		property_add(wrong, "emailId");
	if (json_is_object(envelope))
		s->envelope = envelope_read(envelope, jmap_has_workarounds(c));
	if (s->envelope == NULL && envelope != NULL && !json_is_null(envelope))
		property_add(wrong, "envelope");
	/* Some programs say what they would like; it is final all the same. */
	if (g_strcmp0(text_of(given, "undoStatus"), "canceled") == 0)
		property_add(wrong, "undoStatus");
	patch_differences(NULL, given, known, wrong);
	json_t *error = set_properties_error(create_rules, wrong);

	json_decref(wrong);
	if (error == NULL)
		s->submission = json_pack("{s:s,s:s}", "identityId", set_id(c, identity), "emailId",
					  set_id(c, email));
	return error;
}

static void begin(struct jmap_call *c)
{
	struct submitting *s = c->state;
	json_t *error = take_given(c, json_object_iter_value(s->next));

	if (error != NULL) {
		refuse(c, error);
	} else if (c->dialog->who.credential.cannot_send) {
		refuse(c, set_error("forbiddenToSend", "This login may not send mail"));
	} else if (s->is_relay_down) {
		refuse_for_now(c);
	} else {
		json_t *ids = json_pack("[O]", json_object_get(s->submission, "emailId"));

		email_guids_put(jmap_arena(c), ids, jmap_read(c, TM__READ__WHAT_EMAILS)->emails);
		json_decref(ids);
		jmap_send_read(c, on_email);
	}
}

static void forget_one(struct submitting *s)
{
	sending_leave(&s->sending);
	outgoing_free(&s->mail);
	kept_blob_free(&s->stored);
	json_decref(s->submission);
	json_decref(s->envelope);
	s->submission = s->envelope = NULL;
}

static void next(struct jmap_call *c)
{
	struct submitting *s = c->state;
	json_t *all = json_object_get(c->arguments, "create");
	size_t others = json_object_size(json_object_get(c->arguments, "update")) +
			json_array_size(json_object_get(c->arguments, "destroy"));

	forget_one(s);
	s->next = s->next == NULL ? json_object_iter(all) : json_object_iter_next(all, s->next);
	if (s->next != NULL)
		begin(c);
	else if (others > 0)
		object_call_set(c, answer);
	else
		answer(c);
}

/* ---- /set ---- */

static const struct property_rule update_rules[] = {
	{ "undoStatus", "must be 'final', because messages are sent immediately" },
	{ NULL, "cannot be changed after the message is submitted" },
};

static json_t *update(struct jmap_call *c, const json_t *before, json_t *after)
{
	static const char *const mutable[] = { "undoStatus", NULL };
	const char *status = text_of(after, "undoStatus");
	bool cancels = g_strcmp0(status, "canceled") == 0;
	json_t *wrong = json_object();

	note_email(c->state, before);
	patch_differences(before, after, mutable, wrong);
	if (!cancels && g_strcmp0(status, "final") != 0)
		property_add(wrong, "undoStatus");
	json_t *error = set_properties_error(update_rules, wrong);

	json_decref(wrong);
	if (error == NULL && cancels)
		return set_error("cannotUnsend", "The message has already been sent, so "
						 "'undoStatus' cannot be set to 'canceled'");
	return error;
}

static json_t *destroy(struct jmap_call *c, const json_t *submission)
{
	note_email(c->state, submission);
	return NULL;
}

static void on_objects(struct jmap_call *c, const Tm__ReadFrame *f)
{
	struct submitting *s = c->state;

	if (!f->end)
		return;
	if (!object_call_take(c, f)) {
		jmap_refuse_outcome(c, f->outcome);
		return;
	}
	objects_take(&s->identities, &identity_type, f->metadata, s->call.senders.listed);
	if (object_call_is_in_state(c))
		jmap_go_on(c, next);
}

static void drop(void *data)
{
	struct submitting *s = data;

	forget_one(s);
	objects_free(&s->identities);
	json_decref(s->emails);
}

void jmap_submission_set(struct jmap_call *c)
{
	if (!set_is_small(c))
		return;
	object_call_begin(c, &submission_rules, sizeof(struct submitting));
	struct submitting *s = c->state;
	Tm__ReadMetadata *what = jmap_read(c, TM__READ__WHAT_METADATA)->metadata;

	s->emails = json_object();
	jmap_at_end(c, drop, s);
	objects_ask(jmap_arena(c), what, &submission_type, true);
	objects_ask(jmap_arena(c), what, &identity_type, true);
	jmap_send_read(c, on_objects);
}

/* ---- /query and /queryChanges ---- */

static const struct few_condition conditions[] = {
	{ "identityIds", FEW_ONE_OF, "identityId" },
	{ "emailIds", FEW_ONE_OF, "emailId" },
	{ "threadIds", FEW_ONE_OF, "threadId" },
	{ "undoStatus", FEW_SAME_TEXT, "undoStatus" },
	{ "before", FEW_BEFORE, "sendAt" },
	{ "after", FEW_NOT_BEFORE, "sendAt" },
	{ NULL, FEW_SAME_TEXT, NULL },
};

/* RFC 8621 7.3 says sentAt, which is no property; programs say both. */
static const char *const sorts[] = { "emailId", "threadId", "sendAt", "sentAt", NULL };

const struct object_rules submission_rules = {
	.type = &submission_type,
	.few = { properties, conditions, sorts, true },
	.update = update,
	.destroy = destroy,
};

/* All but those with these ids. */
static json_t *list_without(const struct object_call *o, const json_t *ids)
{
	json_t *list = json_array(), *one;
	const char *id;

	json_object_foreach (o->objects.all, id, one) {
		(void)json_object_set(one, "sentAt", json_object_get(one, "sendAt"));
		if (!has_text(ids, id))
			(void)json_array_append(list, one);
	}
	return list;
}

static void answer_query(struct jmap_call *c)
{
	const struct object_call *o = c->state;
	json_t *all = list_without(o, NULL);

	few_query(c, &submission_rules.few, all, json_string_value(o->state));
	json_decref(all);
}

void jmap_submission_query(struct jmap_call *c)
{
	object_call_begin(c, &submission_rules, sizeof(struct object_call));
	object_call_read(c, answer_query);
}

/* Nothing that a query looks at ever changes. */
static void answer_query_changes(struct jmap_call *c)
{
	const struct object_call *o = c->state;
	json_t *changes = objects_changes(
		&o->objects, json_object_get(c->arguments, "sinceQueryState"), SIZE_MAX);

	if (changes == NULL) {
		jmap_refuse(c, "cannotCalculateChanges",
			    "The server cannot calculate changes since 'sinceQueryState'; run the "
			    "query again");
		return;
	}
	json_t *all = list_without(o, NULL);
	json_t *before = list_without(o, json_object_get(changes, "created"));

	few_query_changes(c, &submission_rules.few, before, json_object_get(changes, "destroyed"),
			  all, json_string_value(o->state));
	json_decref(before);
	json_decref(all);
	json_decref(changes);
}

void jmap_submission_query_changes(struct jmap_call *c)
{
	object_call_begin(c, &submission_rules, sizeof(struct object_call));
	object_call_read(c, answer_query_changes);
}
