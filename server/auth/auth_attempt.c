/* auth_attempt.c: drives an exchange: client, throttle, account row, pool, client.
 *
 *	begin ----> QUEUED ----------> WAITING ------> READING ------> STEPPING ---> CLIENT or end
 *	respond --^  the name is      (throttle.h)    (router_read)   (workpool)        |
 *	    ^        parsed, once                                                        |
 *	    +----------------------------------------------------------------------------+
 *
 * Before the end it may be ASKING another server (auth_external.c), and READING once more: see
 * auth_account.c; and for mail addresses auth_address.c.
 *
 * Threads: an attempt belongs to its loop; while STEPPING its `sasl`, `input`, `output` and
 * `result` belong to the pool. A dropped attempt lingers until its read or step has come back. */
#include "server/auth/account_name.h"
#include "server/auth/attempt.h"
#include "server/auth/bearer.h"
#include "server/auth/learn.h"
#include "server/auth/login_share.h"
#include "storage/base/base64.h"
#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"
#include "storage/base/wipe.h"
#include "storage/change/logins.h"

#include <assert.h>
#include <glib.h>
#include <openssl/crypto.h>
#include <stdlib.h>

/* ---- an attempt's life ---- */

static struct loop *loop_of(const struct auth_attempt *t)
{
	return front_loop(t->peer.front);
}

void attempt_free(struct auth_attempt *t)
{
	sasl_close(&t->sasl);
	password_check_free(&t->check);
	buf_wipe(&t->input);
	buf_wipe(&t->output);
	buf_wipe(&t->secret);
	buf_free(&t->name);
	buf_free(&t->other);
	g_free(t->ascii_name);
	g_free(t->respelled);
	if (t->found != NULL)
		tm__account_row__free_unpacked(t->found, NULL);
	buf_free(&t->acts_for);
	g_free(t->master);
	g_free(t->login_name);
	g_free(t->entry_name);
	g_free(t->named_entry);
	g_free(t->access_name);
	g_free(t->entry);
	g_free(t->why);
	g_free(t->detail);
	g_free(t->refusal);
	g_strfreev(t->groups);
	g_free(t->key);
	g_free(t->current_name);
	g_free(t->redirect);
	g_strfreev(t->reserved);
	g_strfreev(t->own_names);
	t->magic = 0;
	free(t);
}

/* It is known how it ends. What was broken off counts as a wrong password: it has seen a salt. */
void attempt_count(struct auth_attempt *t, enum throttle_end how)
{
	throttle_over(t->auth->throttle, &t->turn, how, loop_now_ms(loop_of(t)));
}

/* On its loop; nothing of it is under way any more. */
void attempt_end(struct auth_attempt *t)
{
	attempt_count(t, THROTTLE_WRONG);
	loop_undefer(loop_of(t), &t->deferred);
	loop_timer_free(&t->timer);
	attempt_free(t);
}

/* That a client has logged in is the session's line; why one has not is known here only. */
void attempt_log(const struct auth_attempt *t, enum auth_outcome outcome)
{
	const struct login_failure f = {
		.session = t->peer.session,
		.account = attempt_name(t),
		.mechanism = t->mechanism,
		.address = t->address,
		.from = throttle_address(t->auth->throttle, t->address),
		.outcome = auth_outcome_names[outcome],
		.detail = t->detail,
	};

	if (outcome != AUTH_DONE) {
		attempt_remember(t, outcome);
		failure_log_add(t->auth->failures, &f);
	} else {
		log_debug("authenticated", LOG_SESSION(f.session), LOG_SPAN("account", f.account),
			  LOG_STR("mechanism", f.mechanism), LOG_STR("address", f.address),
			  LOG_STR("outcome", f.outcome));
	}
}

void attempt_tell(struct auth_attempt *t, enum auth_outcome outcome)
{
	struct buf last_words = { 0 };

	t->who.name = outcome == AUTH_DONE ? span_str(t->current_name) : attempt_name(t);
	if (outcome == AUTH_DONE && t->output.bytes != 0)
		base64_put(&last_words, buf_span(&t->output));
	t->who.last_words = buf_span(&last_words);
	t->who.master = t->master;
	t->who.credential = t->credential;
	t->who.why = t->why;
	if (!t->peer.continues_session)
		counter_add(t->auth->outcomes[outcome], 1);
	t->owner.done(t->owner.data, outcome, &t->who);
	buf_free(&last_words);
	t->dropped = true;
}

static void record_login(const struct auth_attempt *t)
{
	bool by_password = t->credential.kind == TM__CREDENTIAL__KIND__PASSWORD && !t->has_ticket &&
			   strcmp(t->mechanism, "EXTERNAL") != 0 &&
			   router_knows(front_router(t->peer.front), FEATURE_CREDENTIALS);

	last_logins_note(t->auth->last_logins, t->peer.front, t->key, t->who.id,
			 by_password ? MIN(t->password_used, t->last_login) : t->last_login,
			 by_password);
}

void attempt_finish(struct auth_attempt *t, enum auth_outcome outcome)
{
	if (outcome == AUTH_MALFORMED && t->login_command)
		outcome = AUTH_FAILED;
	if (outcome == AUTH_UNAVAILABLE)
		attempt_count(t, THROTTLE_NOTHING);
	if (outcome == AUTH_DONE && t->master == NULL && !t->imports &&
	    !t->peer.continues_session && t->auth->last_logins != NULL)
		record_login(t);
	/* The console refuses master users afterward. */
	if (outcome == AUTH_DONE && t->master != NULL && !t->peer.checks_second_factor)
		master_audit_note(&t->auth->master_audit, &t->peer, t->master, t->key,
				  t->current_name, t->who.id);
	attempt_log(t, t->guessed ? AUTH_FAILED : outcome);
	attempt_tell(t, outcome);
	attempt_end(t);
}

static void challenge(struct auth_attempt *t, enum attempt_state next)
{
	struct buf text = { 0 };

	t->state = next;
	if (++t->steps > AUTH_STEPS_MAX) {
		attempt_finish(t, AUTH_MALFORMED);
		return;
	}
	base64_put(&text, buf_span(&t->output));
	buf_reset(&t->output);
	t->owner.challenge(t->owner.data, buf_span(&text));
	buf_wipe(&text);
}

/* ---- the step, in the pool ---- */

static struct auth_attempt *attempt_of_job(struct job *j)
{
	struct auth_attempt *t =
		(struct auth_attempt *)((char *)j - offsetof(struct auth_attempt, job));
	assert(t->magic == ATTEMPT_MAGIC);
	return t;
}

static struct auth_attempt *attempt_of_message(struct message *m)
{
	struct auth_attempt *t =
		(struct auth_attempt *)((char *)m - offsetof(struct auth_attempt, back));
	assert(t->magic == ATTEMPT_MAGIC);
	return t;
}

/* What was computed here is not all: another server has the last word. */
static bool is_to_be_asked(const struct auth_attempt *t)
{
	return t->elsewhere && t->check.app == NULL;
}

static void on_stepped(struct auth_attempt *t)
{
	switch (t->result) {
	case SASL_MORE: challenge(t, CLIENT); return;
	case SASL_FAILED: attempt_refuse(t); return;
	case SASL_MALFORMED: attempt_finish(t, AUTH_MALFORMED); return;
	case SASL_DONE: break;
	}
	if (is_to_be_asked(t))
		attempt_ask(t);
	else
		attempt_right(t);
}

void attempt_right(struct auth_attempt *t)
{
	attempt_count(t, THROTTLE_RIGHT);
	if (t->check.app != NULL)
		t->credential = (struct credential){ .kind = TM__CREDENTIAL__KIND__APP_PASSWORD,
						     .id = logins_app_password_id(t->check.app) };
	if (t->key != NULL)
		learn_from(t->peer.front, t->key, &t->check);
	if (t->output.bytes != 0 && !t->peer.takes_last_words) /* as in IMAP */
		challenge(t, LAST_CLIENT);
	else
		attempt_enter(t);
}

void attempt_refuse_token(struct auth_attempt *t, const char *why)
{
	attempt_count(t, THROTTLE_WRONG);
	t->detail = g_strdup(why);
	t->is_token_refused = true;
	if (t->is_there || t->no_such_name || attempt_name(t).bytes == 0)
		attempt_send_refusal(t);
	else
		attempt_read_row(t, t->name.at);
}

void attempt_send_refusal(struct auth_attempt *t)
{
	buf_reset(&t->output);
	bearer_put_refusal(strcmp(t->mechanism, "XOAUTH2") == 0, &t->output);
	challenge(t, REFUSED);
}

static void step_back(struct message *m, void *receiver)
{
	struct auth_attempt *t = attempt_of_message(m);
	(void)receiver;

	if (!t->dropped) {
		on_stepped(t);
		return;
	}
	if (t->result == SASL_DONE && !is_to_be_asked(t))
		attempt_count(t, THROTTLE_RIGHT);
	attempt_end(t);
}

/* The loop has ended; its timers and front are gone. */
static void step_back_dropped(struct message *m)
{
	attempt_free(attempt_of_message(m));
}

static void step_run(struct job *j, unsigned worker)
{
	struct auth_attempt *t = attempt_of_job(j);
	uint64_t began = clock_boot_ns();
	(void)worker;

	t->result = sasl_step(t->sasl, buf_span(&t->input), &t->output);
	histogram_record_ns(t->auth->step_time, clock_boot_ns() - began);
	inbox_force_one(loop_inbox(loop_of(t)), &t->back); /* one per attempt: bounded */
}

static void step_dropped(struct job *j)
{
	attempt_free(attempt_of_job(j));
}

void attempt_step(struct auth_attempt *t)
{
	t->state = STEPPING;
	t->job = (struct job){ .run = step_run, .drop = step_dropped };
	t->back = (struct message){ .deliver = step_back, .drop = step_back_dropped };
	bool slow = password_check_is_slow(&t->check) && sasl_takes_passwords(t->sasl);
	if (workpool_offer_for(slow ? t->auth->hashing : t->auth->pool, &t->job,
			       login_share_key(t->auth, &t->peer, t->name.at)) < 0) {
		t->state = QUEUED;
		attempt_finish(t, AUTH_UNAVAILABLE);
	}
}

/* ---- its turn ---- */

static void take_turn(struct auth_attempt *t, uint64_t ms);

static void on_timer(void *data)
{
	struct auth_attempt *t = data;

	assert(t->magic == ATTEMPT_MAGIC && t->state == WAITING);
	take_turn(t, throttle_again(t->auth->throttle, &t->turn, loop_now_ms(loop_of(t))));
}

/* What the throttle says: now, never, or ask again. */
static void take_turn(struct auth_attempt *t, uint64_t ms)
{
	if (ms == 0) {
		loop_timer_free(&t->timer);
		attempt_look_up(t);
		return;
	}
	if (ms == THROTTLE_REFUSED) {
		attempt_finish(t, AUTH_TOO_MANY);
		return;
	}
	if (t->looks++ == 1) /* the first time it may just have company */
		counter_add(t->auth->delayed, 1);
	t->state = WAITING;
	if (t->timer == NULL)
		t->timer = loop_timer_new(loop_of(t), on_timer, t);
	loop_timer_start(t->timer, ms, 0);
}

/* The name is known: from here on it may cost time. */
static void wait_or_read(struct auth_attempt *t)
{
	const struct throttle_from from = { t->address, t->peer.shared, t->peer.delay_max_ms };

	take_turn(t, throttle_begin(t->auth->throttle, &t->turn, attempt_throttled(t), &from,
				    loop_now_ms(loop_of(t))));
}

/* ---- a response ---- */

/* Returns true if a master user has this name in either spelling. */
static bool may_be_master(const struct auth_attempt *t, const char *name)
{
	char *other = account_name_respelled(name);
	bool is_listed = administrators_has(t->auth->masters, name) ||
			 (other != NULL && administrators_has(t->auth->masters, other));

	g_free(other);
	return is_listed;
}

/* "joe*support": support wants to be joe. Without such a master user it is a name as any other. */
static bool split_master(const struct auth_attempt *t, struct span raw, struct span *ret_for)
{
	const char *star = raw.bytes == 0 || !atomic_load(&t->auth->has_masters)
				   ? NULL
				   : memrchr(raw.at, '*', raw.bytes);
	struct buf master = { 0 };

	if (star == NULL || star == raw.at)
		return false;
	size_t n = (size_t)(star - raw.at);
	bool is = account_name_normalise(span_of(star + 1, raw.bytes - n - 1), &master) == OK;
	buf_putc(&master, '\0');
	is = is && may_be_master(t, master.at);
	buf_free(&master);
	if (is)
		*ret_for = span_of(raw.at, n);
	return is;
}

static void set_name(struct auth_attempt *t, struct span raw)
{
	struct span acts_for = t->imports ? span_str("") : sasl_acts_for(t->sasl);

	t->named = true;
	if (acts_for.bytes == 0 && !t->imports && split_master(t, raw, &acts_for))
		raw = span_of(raw.at + acts_for.bytes + 1, raw.bytes - acts_for.bytes - 1);
	if (acts_for.bytes != 0 && account_name_normalise(acts_for, &t->acts_for) < 0)
		buf_puts(&t->acts_for, "/"); /* nobody is called so */
	if (acts_for.bytes != 0)
		buf_putc(&t->acts_for, '\0');
	if (account_name_normalise(raw, &t->name) < 0) {
		t->no_such_name = true;
		if (raw.bytes > ACCOUNT_NAME_MAX_BYTES)
			raw.bytes = ACCOUNT_NAME_MAX_BYTES;
		buf_put_span(&t->name, raw);
	}
	buf_putc(&t->name, '\0');
}

/* May he act for the one whom he has named? */
static bool may_act(const struct auth_attempt *t)
{
	return t->acts_for.bytes == 0 || (!t->no_such_name && may_be_master(t, t->name.at));
}

static void find_name(struct auth_attempt *t)
{
	struct buf raw = { 0 };
	int rc = sasl_name(t->sasl, buf_span(&t->input), &raw);

	if (rc == OK)
		set_name(t, buf_span(&raw));
	buf_free(&raw);
	if (rc == OK && !may_act(t)) {
		attempt_finish(t, AUTH_NOT_ALLOWED);
	} else if (rc == OK) {
		attempt_find_other(t);
		wait_or_read(t);
	} else if (rc == ERR_MISSING) { /* nothing to compute yet */
		t->result = sasl_step(t->sasl, buf_span(&t->input), &t->output);
		on_stepped(t);
	} else {
		attempt_finish(t, rc == ERR_DENIED ? AUTH_NOT_ALLOWED : AUTH_MALFORMED);
	}
}

/* Out of the owner's call: do what it asked for. */
static void process(struct auth_attempt *t)
{
	if (t->has_fate)
		attempt_finish(t, t->fate);
	else if (t->imports || t->has_ticket) /* both are bound to the stored name */
		attempt_read_row(t, t->name.at);
	else if (t->provider_user != NULL)
		attempt_find_entered(t);
	else if (t->state == LAST_CLIENT)
		t->input.bytes == 0 ? attempt_enter(t) : attempt_finish(t, AUTH_MALFORMED);
	else if (t->state == REFUSED)
		attempt_finish(t, AUTH_FAILED);
	else if (t->named)
		attempt_step(t);
	else
		find_name(t);
}

static void on_deferred(struct loop_deferred *d)
{
	struct auth_attempt *t =
		(struct auth_attempt *)((char *)d - offsetof(struct auth_attempt, deferred));

	assert(t->magic == ATTEMPT_MAGIC);
	process(t);
}

static void queue(struct auth_attempt *t)
{
	loop_defer(loop_of(t), &t->deferred, on_deferred);
}

static void queue_fate(struct auth_attempt *t, enum auth_outcome fate)
{
	t->has_fate = true;
	t->fate = fate;
	queue(t);
}

static void ask_for_response(struct loop_deferred *d)
{
	struct auth_attempt *t =
		(struct auth_attempt *)((char *)d - offsetof(struct auth_attempt, deferred));

	challenge(t, CLIENT);
}

/* ---- beginning ---- */

static struct auth_attempt *attempt_new(struct auth *a, const struct auth_peer *p,
					const struct auth_owner *owner, const char *mechanism)
{
	struct auth_attempt *t = mem_zalloc(1, sizeof(*t));

	*t = (struct auth_attempt){ .magic = ATTEMPT_MAGIC,
				    .auth = a,
				    .peer = *p,
				    .owner = *owner,
				    .mechanism = mechanism,
				    .command_ms = front_command(p->front),
				    .state = QUEUED };
	memcpy(t->address, p->address, strnlen(p->address, ADDRESS_BYTES - 1));
	t->peer.address = t->address;
	return t;
}

static int open_sasl(struct auth_attempt *t, enum auth_mechanism m)
{
	const struct auth_peer *p = &t->peer;
	struct buf exporter = { 0 }, unique = { 0 }, identity = { 0 };

	auth_put_binding(p, TLS_BINDING_EXPORTER, &exporter);
	auth_put_binding(p, TLS_BINDING_UNIQUE, &unique);
	if (m == AUTH_EXTERNAL && p->tls != NULL) {
		(void)tls_stream_identity(p->tls, &identity);
		buf_putc(&identity, '\0');
	}
	const struct sasl_options o = {
		.mechanism = m,
		.exporter = exporter.bytes != 0 ? exporter.at : NULL,
		.unique = unique.bytes != 0 ? unique.at : NULL,
		.identity = identity.bytes != 0 ? identity.at : NULL,
		.masters = atomic_load(&t->auth->has_masters),
		.names_last = attempt_has_directory(t),
		.plus_offered = auth_offered(t->auth, p, AUTH_SCRAM_SHA_256_PLUS),
	};
	int rc = sasl_open(t->auth->gsasl, &o, &t->sasl);
	buf_free(&exporter);
	buf_free(&unique);
	buf_free(&identity);
	return rc;
}

struct auth_attempt *auth_login(struct auth *a, const struct auth_peer *p, struct span name,
				struct span password, const struct auth_owner *owner)
{
	struct auth_attempt *t = attempt_new(a, p, owner, "LOGIN-command");

	t->login_command = true;
	if (!auth_allows_plaintext(a, p)) {
		if (account_name_normalise(name, &t->name) == OK)
			buf_putc(&t->name, '\0');
		else
			buf_free(&t->name);
		queue_fate(t, AUTH_NEEDS_TLS);
	} else if (name.bytes > AUTH_LINE_MAX_BYTES || password.bytes > AUTH_LINE_MAX_BYTES) {
		queue_fate(t, AUTH_FAILED);
	} else if (open_sasl(t, AUTH_PLAIN) < 0) {
		queue_fate(t, AUTH_UNSUPPORTED);
	} else { /* it is PLAIN, said in other words */
		buf_putc(&t->input, '\0');
		buf_put_span(&t->input, name);
		buf_putc(&t->input, '\0');
		buf_put_span(&t->input, password);
		queue(t);
	}
	return t;
}

/* The first thing that happens in an exchange, by who has the first word. */
static void begin(struct auth_attempt *t, struct span initial)
{
	bool server_first = sasl_server_first(t->sasl);

	if (initial.at == NULL && !server_first) {
		loop_defer(loop_of(t), &t->deferred, ask_for_response);
		return;
	}
	if (initial.at != NULL &&
	    server_first) { /* LOGIN: the client did not wait for the prompt */
		(void)sasl_step(t->sasl, span_of("", 0), &t->output);
		buf_reset(&t->output);
	}
	if (initial.at != NULL && !span_eq(initial, span_str("=")) &&
	    (initial.bytes == 0 || base64_take(initial, &t->input) < 0))
		queue_fate(t, AUTH_MALFORMED);
	else
		queue(t);
}

/* The secret was issued for the stored name, which may be the other spelling. */
static bool is_import_secret(struct auth_attempt *t, struct span secret)
{
	char *other = account_name_respelled(t->name.at);
	uint64_t now_ms = clock_boot_ms();
	bool opens = import_secret_opens(t->auth->import_key, attempt_name(t), secret, now_ms,
					 &t->grant);

	if (!opens && other != NULL &&
	    import_secret_opens(t->auth->import_key, span_str(other), secret, now_ms, &t->grant)) {
		opens = true;
		buf_reset(&t->name);
		buf_put(&t->name, other, strlen(other) + 1);
	}
	g_free(other);
	return opens;
}

/* The account, a NUL, the secret. */
static struct auth_attempt *start_import(struct auth *a, const struct auth_peer *p,
					 struct span initial, const struct auth_owner *owner)
{
	struct auth_attempt *t = attempt_new(a, p, owner, IMPORT_MECHANISM);
	const char *nul = NULL;

	if (initial.at != NULL && initial.bytes <= AUTH_LINE_MAX_BYTES &&
	    base64_take(initial, &t->input) == OK && t->input.bytes > 0)
		nul = memchr(t->input.at, '\0', t->input.bytes);
	if (p->tls == NULL && !p->loopback) {
		queue_fate(t, AUTH_NEEDS_TLS);
	} else if (nul == NULL) {
		queue_fate(t, AUTH_MALFORMED);
	} else {
		struct span raw = span_of(t->input.at, (size_t)(nul - t->input.at));
		struct span secret = span_of(nul + 1, t->input.bytes - raw.bytes - 1);

		t->imports = true;
		set_name(t, raw);
		t->imports = !t->no_such_name && is_import_secret(t, secret);
		if (t->imports)
			queue(t);
		else
			queue_fate(t, AUTH_FAILED);
	}
	return t;
}

struct auth_attempt *auth_start(struct auth *a, const struct auth_peer *p, struct span mechanism,
				struct span initial, const struct auth_owner *owner)
{
	if (span_is(mechanism, IMPORT_MECHANISM))
		return start_import(a, p, initial, owner);
	enum auth_mechanism m = AUTH_ALL;
	const char *name = auth_mechanism_name(mechanism, &m);
	struct auth_attempt *t = attempt_new(a, p, owner, name == NULL ? "unknown" : name);

	if (name != NULL && auth_needs_tls(a, p, m))
		queue_fate(t, AUTH_NEEDS_TLS);
	else if (name == NULL || !auth_offered(a, p, m) || open_sasl(t, m) < 0)
		queue_fate(t, AUTH_UNSUPPORTED);
	else if (initial.bytes > AUTH_LINE_MAX_BYTES)
		queue_fate(t, AUTH_MALFORMED);
	else
		begin(t, initial);
	return t;
}

struct auth_attempt *auth_ticket_login(struct auth *a, const struct auth_peer *p,
				       const struct auth_account *ticket,
				       const struct auth_owner *owner)
{
	struct auth_attempt *t = attempt_new(a, p, owner, "ticket");

	t->has_ticket = true;
	t->who.id = ticket->id;
	t->who.credentials = ticket->credentials;
	buf_put_span(&t->name, ticket->name);
	buf_putc(&t->name, '\0');
	queue(t);
	return t;
}

struct auth_attempt *auth_provider_login(struct auth *a, const struct auth_peer *p,
					 const struct auth_provider_user *user,
					 const struct auth_owner *owner)
{
	struct auth_attempt *t = attempt_new(a, p, owner, "openid");

	t->provider_user = user;
	t->credential.kind = TM__CREDENTIAL__KIND__TOKEN;
	buf_put(&t->name, user->name, strlen(user->name) + 1);
	queue(t);
	return t;
}

void auth_respond(struct auth_attempt *t, struct span line)
{
	assert(t->magic == ATTEMPT_MAGIC &&
	       (t->state == CLIENT || t->state == LAST_CLIENT || t->state == REFUSED));
	buf_reset(&t->input);
	t->command_ms = front_command(t->peer.front);
	if (t->state == CLIENT)
		t->state = QUEUED;
	if (line.bytes > AUTH_LINE_MAX_BYTES)
		queue_fate(t, AUTH_MALFORMED);
	else if (span_eq(line, span_str("*")))
		queue_fate(t, AUTH_CANCELLED);
	else if (base64_take(line, &t->input) < 0)
		queue_fate(t, AUTH_MALFORMED);
	else
		queue(t);
}

void auth_give_up(struct auth_attempt **t)
{
	assert((*t)->magic == ATTEMPT_MAGIC);
	if ((*t)->state == READING)
		attempt_count(*t, THROTTLE_NOTHING);
	attempt_log(*t, AUTH_UNAVAILABLE);
	counter_add((*t)->auth->outcomes[AUTH_UNAVAILABLE], 1);
	auth_drop(t);
}

void auth_drop(struct auth_attempt **t)
{
	struct auth_attempt *gone = *t;

	*t = NULL;
	if (gone == NULL)
		return;
	assert(gone->magic == ATTEMPT_MAGIC && !gone->dropped);
	gone->dropped = true;
	if (gone->state == READING)
		front_read_cancel(&gone->client, &gone->read);
	else if (gone->state != STEPPING && gone->state != ASKING)
		attempt_end(gone);
}
