/* sending.c
 *
 *	change(note) --> submit() --> the domain's limit --> on_said() --> change(settle) --> end()
 *
 * A change reads the account's submissions, works on them and writes them; if another change came
 * between, it begins again. */
#include "server/jmap/send/sending.h"

#include "server/config/config.h"
#include "server/dialog/dialog.h"
#include "server/front/account_entry.h"
#include "server/front/ask.h"
#include "server/front/name_read.h"
#include "server/jmap/call/set.h"
#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/form/utc_date.h"
#include "server/jmap/send/send_history.h"
#include "server/jmap/send/send_methods.h"
#include "server/relay/relay.h"
#include "server/sending/send_limit.h"
#include "storage/base/clock.h"
#include "storage/base/entry_name.h"
#include "storage/base/logfmt.h"
#include "storage/base/send_counter.h"

#include <glib.h>
#include <pthread.h>

#define UNKNOWN_REPLY \
	"451 4.4.2 It is not known whether the outgoing mail server accepted this message"

enum {
	RECHECK_MILLISECONDS = 200, /* while a retry waits for the original submission */
	RETRY_SECONDS = 5 * 60,     /* in which a repetition on a new connection is a retry */
};

enum fate { SENT, REFUSED, UNAVAILABLE, UNKNOWN, LIMITED, FATES };

struct sending_service {
	struct relay *relay;
	struct counter *mails[FATES]; /* NULL: nothing is counted */

	pthread_mutex_t lock;
	GPtrArray *in_flight; /* under the lock: the flight_key of each sending on this node */
};

struct sending {
	struct front_client here; /* the server waits for us */
	struct sending_order o;
	char *account;
	struct arena arena; /* for o.who and o.name */
	struct kept_blob *stored;
	struct outgoing mail;
	void (*done)(void *data, const struct sending_result *r); /* NULL: the caller has left */
	void *data;
	struct sending_result result;
	enum fate fate;

	/* A change. False: nothing is to be written. */
	bool (*work)(struct sending *s);
	void (*then)(struct sending *s, bool is_done);
	unsigned attempts;
	struct objects objects;
	struct send_counter sent;
	bool is_over_limit; /* of the account */
	bool is_domain_charged;
	bool is_noted;    /* it is a new submission */
	char *flight_key; /* of the new submission; NULL if there is none */

	/* Only for a retry (rule JS5). */
	json_int_t connection; /* identifies the client's connection among those of all nodes */
	char *earlier_id;      /* of the original submission */
	bool must_wait;        /* the original is still in flight */
	struct loop_alarm recheck;
};

struct sending_service *sending_service_new(struct relay *r, struct metrics *m)
{
	static const char *const labels[FATES] = {
		[SENT] = "outcome=\"sent\"",
		[REFUSED] = "outcome=\"refused\"",
		[UNAVAILABLE] = "outcome=\"unavailable\"",
		[UNKNOWN] = "outcome=\"unknown\"",
		[LIMITED] = "outcome=\"limited\"",
	};
	struct sending_service *s = g_new0(struct sending_service, 1);

	s->relay = r;
	(void)pthread_mutex_init(&s->lock, NULL);
	s->in_flight = g_ptr_array_new();
	for (int i = 0; m != NULL && i < FATES; i++)
		s->mails[i] = metrics_counter(
			m, "tidemark_jmap_mails_total", labels[i],
			"Messages that JMAP clients submitted for sending, by `outcome`: sent, "
			"refused (by the relay), unavailable (the relay accepts no mail), unknown "
			"(it did not respond, and may have sent the message) or limited (by the "
			"sending limits). The log names the account of each failure.");
	return s;
}

void sending_service_free(struct sending_service **s)
{
	if (*s == NULL)
		return;
	(void)g_ptr_array_free((*s)->in_flight, TRUE);
	(void)pthread_mutex_destroy(&(*s)->lock);
	g_free(*s);
	*s = NULL;
}

/* Registers the id of the submission that `s` is about to send. NULL ends the registration. */
static void set_in_flight(struct sending *s, const char *id)
{
	struct sending_service *service = s->o.service;

	(void)pthread_mutex_lock(&service->lock);
	(void)g_ptr_array_remove_fast(service->in_flight, s->flight_key);
	g_free(s->flight_key);
	s->flight_key = id == NULL ? NULL : g_strconcat(s->account, " ", id, NULL);
	if (s->flight_key != NULL)
		g_ptr_array_add(service->in_flight, s->flight_key);
	(void)pthread_mutex_unlock(&service->lock);
}

static bool is_in_flight(const struct sending *s, const char *id)
{
	struct sending_service *service = s->o.service;
	char *key = g_strconcat(s->account, " ", id, NULL);

	(void)pthread_mutex_lock(&service->lock);
	bool is_found =
		g_ptr_array_find_with_equal_func(service->in_flight, key, g_str_equal, NULL);

	(void)pthread_mutex_unlock(&service->lock);
	g_free(key);
	return is_found;
}

static bool client_has_left(const struct sending *s)
{
	return s->done == NULL || dialog_has_hung_up(s->o.dialog);
}

static const json_t *envelope_of(const struct sending *s)
{
	return json_object_get(s->result.submission, "envelope");
}

static const char *text_of(const json_t *object, const char *member)
{
	return json_string_value(json_object_get(object, member));
}

static void end(struct sending *s, bool is_done)
{
	(void)is_done;
	set_in_flight(s, NULL);
	front_client_done(&s->here);
	kept_blob_free(&s->stored);
	if (s->done != NULL)
		s->done(s->data, &s->result);
	else
		json_decref(s->result.error);
	json_decref(s->result.submission);
	json_decref(s->result.state);
	objects_free(&s->objects);
	outgoing_free(&s->mail);
	g_free(s->earlier_id);
	g_free(s->account);
	arena_free(&s->arena);
	g_free(s);
}

/* ---- a change of the account's submissions ---- */

static void read_all(struct sending *s, struct ask *a);

static void on_written(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct sending *s = data;

	if (r->outcome == TM__OUTCOME__CHANGED && ++s->attempts < JMAP_OBJECTS_MAX_ATTEMPTS) {
		read_all(s, a);
		return;
	}
	if (r->outcome == TM__OUTCOME__DONE) {
		json_decref(s->result.state);
		s->result.state = objects_state(&s->objects);
		s->result.has_changed = true;
	}
	s->then(s, r->outcome == TM__OUTCOME__DONE);
}

static void write_all(struct sending *s, struct ask *a)
{
	Tm__Op *op = ask_op(a, s->account, TM__OP__WHAT_SET_METADATA);
	Tm__SetMetadata *set = op->set_metadata;
	struct buf count = { 0 };

	op->account_id = s->o.account_id.v;
	objects_write(&s->objects, ask_arena(a), set);
	send_counter_put(&s->sent, &count);
	account_entry_set(ask_arena(a), set, ENTRY_SUBMITTED, buf_span(&count));
	buf_free(&count);
	ask_send_op(a, on_written, s);
}

static void on_read(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct sending *s = data;

	/* The account may have been deleted, and its name reused, while the relay was busy. */
	if (f->outcome != TM__OUTCOME__DONE || f->metadata == NULL ||
	    f->metadata->account != s->o.account_id.v) {
		s->then(s, false);
		return;
	}
	objects_take(&s->objects, &submission_type, f->metadata, NULL);
	send_counter_parse(account_entry(f->metadata, ENTRY_SUBMITTED),
			   (int64_t)clock_real_seconds(), &s->sent);
	json_t *now = objects_state(&s->objects);

	s->result.has_others = s->result.has_others || !json_equal(now, s->result.state);
	json_decref(s->result.state);
	s->result.state = now;
	if (s->work(s))
		write_all(s, a);
	else
		s->then(s, true);
}

static void read_all(struct sending *s, struct ask *a)
{
	objects_ask(ask_arena(a), ask_read(a, s->account, TM__READ__WHAT_METADATA)->metadata,
		    &submission_type, true);
	ask_send_read(a, on_read, s);
}

static void change(struct sending *s, bool (*work)(struct sending *s),
		   void (*then)(struct sending *s, bool is_done))
{
	s->work = work;
	s->then = then;
	s->attempts = 0;
	read_all(s, ask_new(front_loop(s->o.front)));
}

/* ---- what became of it ---- */

/* `replies`: one for each recipient; NULL: none has come. */
static void set_status(json_t *submission, const struct relay_reply *replies)
{
	const json_t *envelope = json_object_get(submission, "envelope");
	json_t *all = json_object();

	for (size_t i = 0; i < envelope_count(envelope); i++)
		(void)json_object_set_new(
			all, envelope_recipient(envelope, i),
			json_pack("{s:s,s:s,s:s}", "smtpReply",
				  replies == NULL ? UNKNOWN_REPLY : replies[i].text, "delivered",
				  "unknown", "displayed", "unknown"));
	(void)json_object_set_new(submission, "deliveryStatus", all);
	if (objects_bytes(submission) > JMAP_SUBMISSION_MAX_BYTES)
		(void)json_object_set_new(submission, "deliveryStatus", json_null());
}

static void tell(struct sending *s, enum fate fate, const char *reply)
{
	static const char *const lines[FATES] = {
		[SENT] = "mail sent",
		[REFUSED] = "the relay refuses a mail",
		[UNAVAILABLE] = "the relay takes no mail now",
		[UNKNOWN] = "the relay has not said whether it takes a mail",
		[LIMITED] = "an account sends too many mails",
	};
	static const char *const results[FATES] = {
		[SENT] = "accepted by the relay",
		[REFUSED] = "not sent: the relay refused the message",
		[UNAVAILABLE] = "not sent: the relay is unavailable",
		[UNKNOWN] = "possibly not sent: the relay did not confirm the message",
		[LIMITED] = "not sent: the account has reached its sending rate limit",
	};
	const json_t *envelope = envelope_of(s);

	s->fate = fate;
	send_history_record(s->o.front,
			    &(struct send_attempt){ s->account, s->o.account_id, s->o.who, &s->mail,
						    envelope, fate == SENT, results[fate], reply });
	if (s->o.service->mails[fate] != NULL)
		counter_add(s->o.service->mails[fate], 1);
	log_at(fate == SENT ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, lines[fate],
	       LOG_STR("account", s->account), LOG_STR("sender", envelope_sender(envelope)),
	       LOG_STR("recipient", envelope_recipient(envelope, 0)),
	       LOG_U64("recipients", envelope_count(envelope)),
	       LOG_STR("email", text_of(s->result.submission, "emailId")), LOG_STR("reply", reply),
	       LOG_END);
}

/* Programs show the description of this one to people. */
static json_t *forbidden(const char *why, const char *reply)
{
	return json_pack("{s:s,s:s+}", "type", "forbiddenToSend", "description", why, reply);
}

static json_t *unknown_error(void)
{
	return forbidden("It is not known whether the message was sent, because the outgoing mail "
			 "server did not confirm it. If you send it again, it may arrive twice.",
			 "");
}

static json_t *refusal_of(const struct sending *s, const struct relay_answer *a)
{
	const json_t *envelope = envelope_of(s);
	json_t *wrong = json_array();
	json_t *error = forbidden(
		"Nothing was sent. The outgoing mail server rejected the message: ", a->reply.text);

	for (size_t i = 0; i < envelope_count(envelope); i++)
		if (relay_refuses_recipient(a, envelope_count(envelope), i))
			(void)json_array_append_new(wrong,
						    json_string(envelope_recipient(envelope, i)));
	if (a->is_too_large)
		(void)json_object_update_new(error, json_pack("{s:s,s:I}", "type", "tooLarge",
							      "maxSize", (json_int_t)a->max_bytes));
	else if (json_array_size(wrong) > 0)
		(void)json_object_update_new(error,
					     json_pack("{s:s,s:O}", "type", "invalidRecipients",
						       "invalidRecipients", wrong));
	json_decref(wrong);
	return error;
}

/* What may have left counts for the limit. */
static bool settle(struct sending *s)
{
	if (s->o.is_draft && client_has_left(s)) /* so that find_earlier() recognizes the retry */
		(void)json_object_set_new(s->result.submission, "isFiled", json_true());
	if (s->fate == SENT)
		objects_put(&s->objects, s->result.submission);
	else
		objects_remove(&s->objects, text_of(s->result.submission, "id"));
	if (s->fate != SENT && s->fate != UNKNOWN)
		send_counter_refund(&s->sent, (uint32_t)envelope_count(envelope_of(s)));
	return true;
}

static void on_said(void *data, const struct relay_answer *a)
{
	struct sending *s = data;

	kept_blob_free(&s->stored);
	s->result.is_relay_down = a->said == RELAY_UNAVAILABLE && a->reply.text[0] != '4';
	if (a->said == RELAY_SENT) {
		tell(s, SENT, a->reply.text);
		(void)json_object_del(s->result.submission, "isUnknown");
		set_status(s->result.submission, a->replies);
	} else if (a->may_be_sent) {
		tell(s, UNKNOWN, a->reply.text);
		s->result.error = unknown_error();
	} else if (a->said == RELAY_REFUSED) {
		tell(s, REFUSED, a->reply.text);
		s->result.error = refusal_of(s, a);
	} else {
		tell(s, UNAVAILABLE, a->reply.text);
		s->result.error = forbidden("Nothing was sent; try again later. The outgoing mail "
					    "server is not accepting messages right now: ",
					    a->reply.text);
	}
	if (s->is_domain_charged && s->fate != SENT && s->fate != UNKNOWN)
		send_limit_refund_domain(s->o.front, s->o.name,
					 (uint32_t)envelope_count(envelope_of(s)));
	/* A client that has left was not told that it is unknown: its next try has to be. */
	if (s->fate == UNKNOWN && client_has_left(s))
		end(s, true);
	else
		change(s, settle, end);
}

/* ---- before it leaves ---- */

static bool note(struct sending *s);
static void submit(struct sending *s, bool is_done);

static void on_recheck(struct loop_alarm *a)
{
	struct sending *s = (struct sending *)((char *)a - offsetof(struct sending, recheck));

	s->must_wait = false;
	if (s->done == NULL)
		end(s, true);
	else
		change(s, note, submit);
}

static void pass_to_relay(struct sending *s, bool may_sign)
{
	const json_t *envelope = envelope_of(s);
	char *recipients[JMAP_SENT_MAX_RECIPIENTS];
	const struct relay_mail mail = { .account = s->account,
					 .sender = envelope_sender(envelope),
					 .recipients = recipients,
					 .count = envelope_count(envelope),
					 .text = -1,
					 .header = buf_span(&s->mail.header),
					 .body = s->mail.body,
					 .is_submission = true,
					 .is_author_checked = may_sign };

	for (size_t i = 0; i < mail.count; i++)
		recipients[i] = (char *)(uintptr_t)envelope_recipient(envelope, i);
	relay_send(s->o.service->relay, front_loop(s->o.front), &mail, on_said, s);
}

static void on_signer_read(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	(void)a;
	pass_to_relay(data, f->account != NULL && f->account->blocked[0] == '\0');
}

/* A master user can send from a blocked account, but gets no signature for it. */
static void check_signer(struct sending *s)
{
	const struct config *c = front_config(s->o.front);

	if (c == NULL || c->mta.keys == NULL)
		pass_to_relay(s, false);
	else
		name_read_key(ask_new(front_loop(s->o.front)), s->account,
			      &(struct name_query){ 0 }, on_signer_read, s);
}

static void on_domain_charged(void *data, enum send_verdict verdict)
{
	struct sending *s = data;

	s->is_domain_charged = verdict == SEND_ALLOWED;
	if (verdict != SEND_DOMAIN_LIMITED) {
		check_signer(s);
		return;
	}
	tell(s, LIMITED, "the limit of its domain");
	s->result.error =
		set_error("rateLimit", "Nothing was sent, because your domain has reached "
				       "its sending rate limit. Try again later.");
	change(s, settle, end);
}

static void refuse_over_limit(struct sending *s)
{
	send_limit_count(s->o.front, s->o.name, SEND_ACCOUNT_LIMITED);
	tell(s, LIMITED, "");
	s->result.error =
		set_error("rateLimit", "Nothing was sent, because this account has reached "
				       "its sending rate limit. Try again later.");
}

static void submit(struct sending *s, bool is_done)
{
	if (s->must_wait) {
		loop_alarm_set(front_loop(s->o.front), &s->recheck, RECHECK_MILLISECONDS,
			       on_recheck);
		return;
	}
	if (s->is_over_limit)
		refuse_over_limit(s);
	if (!is_done && s->result.error == NULL && s->earlier_id != NULL)
		s->result.error = unknown_error();
	if (!is_done && s->result.error == NULL)
		s->result.error = forbidden(
			"Nothing was sent because of a temporary server problem. Try again later.",
			"");
	if (!is_done || !s->is_noted) {
		end(s, is_done);
		return;
	}
	const struct send_request request = { .action = SEND_TAKE_DOMAIN,
					      .key = s->account,
					      .name = s->o.name,
					      .id = s->o.account_id,
					      .recipients =
						      (uint32_t)envelope_count(envelope_of(s)) };

	(void)send_limit_start(s->o.front, &request, on_domain_charged, s);
}

static bool is_true(const json_t *submission, const char *member)
{
	return json_is_true(json_object_get(submission, member));
}

/* Returns whether the response for this submission of a draft may have been lost although the
 * server has sent it. A client that still uses the same connection has received it. */
static bool may_be_unanswered(const struct sending *s, const json_t *submission)
{
	const json_t *connection = json_object_get(submission, "connection");
	json_t *oldest = utc_date_json(s->sent.now - RETRY_SECONDS);
	bool is_recent = g_strcmp0(text_of(submission, "sendAt"), json_string_value(oldest)) >= 0;

	json_decref(oldest);
	return is_recent && connection != NULL && json_integer_value(connection) != s->connection;
}

/* An earlier one of the same mail, whose client has never heard of its end (rule JS5). */
static json_t *find_earlier(const struct sending *s)
{
	const char *email = text_of(s->result.submission, "emailId"), *id;
	json_t *one;

	if (s->earlier_id != NULL)
		return json_object_get(s->objects.all, s->earlier_id);
	json_object_foreach (s->objects.all, id, one)
		if (g_strcmp0(text_of(one, "emailId"), email) == 0 &&
		    json_equal(json_object_get(one, "envelope"), envelope_of(s)) &&
		    (is_true(one, "isUnknown") || (is_true(one, "isFiled") && s->o.is_draft) ||
		     may_be_unanswered(s, one)))
			return one;
	return NULL;
}

static bool take_recipients(struct sending *s)
{
	const struct send_limits limits =
		send_limit_defaults(front_config(s->o.front), SEND_ACCOUNT);

	return send_counter_take(&s->sent, (uint32_t)envelope_count(envelope_of(s)), limits);
}

/* The oldest ones go. */
static void make_room(struct objects *o)
{
	while (json_object_size(o->all) >= JMAP_SUBMISSIONS_MAX ||
	       objects_bytes(o->all) > JMAP_SUBMISSIONS_MAX_BYTES)
		objects_remove(o, json_object_iter_key(json_object_iter(o->all)));
}

/* Makes the earlier submission the result. Returns true if that submission has changed. */
static bool return_earlier(struct sending *s, json_t *earlier)
{
	json_decref(s->result.submission);
	s->result.submission = json_incref(earlier);
	if (client_has_left(s))
		return false;
	/* The client's next submission of the Email on this connection is intentional. */
	if (json_object_get(earlier, "connection") != NULL)
		(void)json_object_set_new(earlier, "connection", json_integer(s->connection));
	if (!s->o.is_filed) /* the Email stays a draft */
		(void)json_object_set_new(earlier, "isFiled", json_false());
	objects_put(&s->objects, earlier);
	return true;
}

/* Handles a retry of `earlier`. Returns true if the account's submissions have changed. */
static bool repeat(struct sending *s, json_t *earlier)
{
	if (s->earlier_id == NULL) {
		s->earlier_id = g_strdup(text_of(earlier, "id"));
		log_info("repeated submission", LOG_STR("account", s->account),
			 LOG_STR("submission", s->earlier_id));
	}
	if (!is_true(earlier, "isUnknown"))
		return return_earlier(s, earlier);
	s->must_wait = is_in_flight(s, s->earlier_id);
	if (s->must_wait)
		return false;
	s->result.error = unknown_error();
	if (client_has_left(s)) /* the next retry must get the warning */
		return false;
	objects_remove(&s->objects, s->earlier_id);
	return true;
}

static bool note(struct sending *s)
{
	json_t *earlier = find_earlier(s), *submission = s->result.submission;

	json_decref(s->result.error);
	s->result.error = NULL;
	s->is_noted = s->is_over_limit = false;
	set_in_flight(s, NULL);
	s->result.is_mismatch = s->o.needs_state && s->result.has_others;
	if (s->result.is_mismatch)
		return false;
	if (earlier != NULL)
		return repeat(s, earlier);
	if (s->earlier_id != NULL) { /* the original failed, but the relay may have accepted it */
		s->result.error = unknown_error();
		return false;
	}
	s->is_over_limit = !take_recipients(s);
	if (s->is_over_limit)
		return send_counter_refuse(&s->sent);
	(void)json_object_update_new(submission,
				     json_pack("{s:o,s:s,s:[],s:[],s:b,s:b}", "sendAt",
					       utc_date_json(s->sent.now), "undoStatus", "final",
					       "dsnBlobIds", "mdnBlobIds", "isUnknown", 1,
					       "isFiled", s->o.is_filed));
	if (s->o.is_draft)
		(void)json_object_set_new(submission, "connection", json_integer(s->connection));
	set_status(submission, NULL);
	make_room(&s->objects);
	objects_add(&s->objects, 's', submission);
	set_in_flight(s, text_of(submission, "id"));
	s->is_noted = true;
	return true;
}

struct sending *sending_begin(const struct sending_order *o,
			      void (*done)(void *data, const struct sending_result *r), void *data)
{
	static const struct front_client_ops asks_nothing = { .op_done = NULL };
	struct sending *s = g_new0(struct sending, 1);

	s->o = *o;
	s->account = g_strdup(o->account);
	arena_init(&s->arena);
	s->o.who = o->who == NULL ? NULL : arena_copy_message(&s->arena, &o->who->base);
	s->o.name = arena_strdup(&s->arena, span_str(o->name));
	s->stored = *o->stored;
	*o->stored = NULL;
	s->mail = *o->mail;
	*o->mail = (struct outgoing){ .from = NULL };
	s->connection = be32_get(dialog_client_id(o->dialog).b);
	s->done = done;
	s->data = data;
	s->result.submission = json_incref(o->submission);
	s->result.state = json_deep_copy(o->state);
	front_client_init(&s->here, o->front, &asks_nothing, (client_id){ { 0 } });
	change(s, note, submit);
	return s;
}

void sending_leave(struct sending **s)
{
	if (*s != NULL)
		(*s)->done = NULL;
	*s = NULL;
}
