/* auth_account.c: whom an attempt is about.
 *
 *	attempt_look_up()  READING: the row of who logs in, and with it the verifier or hash that
 *	                   he has to fit. Who has none here may be known to another server
 *	                   (auth_external.c)
 *	attempt_enter()    he is right. Who acts for another, or was not here at the beginning, gets
 *	                   the row of the account that he enters: READING again; if it is not there
 *	                   and may be made, ASKING newcomer.h, and READING once more */
#include "server/auth/account_name.h"
#include "server/auth/attempt.h"
#include "server/auth/newcomer.h"
#include "server/auth/userdb_follow.h"
#include "server/config/namespaces.h"
#include "server/config/network.h"
#include "server/front/name_read.h"
#include "storage/base/account_binding.h"
#include "storage/base/account_row.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/base/names.h"
#include "storage/change/account.h"
#include "storage/change/ended_sessions.h"
#include "storage/change/logins.h"
#include "storage/change/provider_link.h"

#include <assert.h>
#include <glib.h>
#include <openssl/crypto.h>

/* ---- what the account has ---- */

bool attempt_has_password(const Tm__AccountRow *row)
{
	return row != NULL && logins_have_password(row);
}

/* Nobody guesses that it is so: it is said to who is right. */
static char *refusal_of(const struct auth_attempt *t, const Tm__AccountRow *row)
{
	struct network here, one;
	bool known = network_parse(span_str(t->address), &here) == OK;
	bool allowed = row->n_networks == 0;

	if (row->blocked[0] != '\0')
		return g_strdup(row->blocked);
	if (row->suspended != TM__SUSPENSION__NOT_SUSPENDED)
		return g_strdup("The domain of this account is suspended");
	for (size_t i = 0; known && !allowed && i < row->n_networks; i++)
		allowed = network_parse(span_str(row->networks[i]), &one) == OK &&
			  network_has(&one, here.address);
	return allowed ? NULL : g_strdup("This account is not allowed to log in from your network");
}

/* Returns the credentials without the parts that the userdb changes. */
static uint64_t own_credentials_of(const Tm__AccountRow *row)
{
	static char none[] = "";
	Tm__AccountRow own = *row;

	own.n_groups = 0;
	own.current_name = none;
	own.binding = NULL;
	return account_credentials(&own);
}

static void take_who(struct auth_attempt *t, const Tm__AccountRow *row)
{
	g_free(t->refusal);
	t->refusal = refusal_of(t, row);
	t->blocked_here = logins_are_refused(row);
	t->scope = row->scope;
	t->stamp = logins_stamp(row);
	g_strfreev(t->groups);
	t->groups = names_copy(row->groups, row->n_groups);
	g_free(t->key);
	t->key = g_strdup(row->name);
	g_free(t->current_name);
	t->current_name = g_strdup(account_current_name(row));
	t->is_there = true;
	t->last_login = row->last_login;
	t->password_used = row->password_used;
	t->secured = row->secured;
	t->userdb_limits = row->userdb_limits;
	t->follows_userdb = !t->rereads_row && userdb_is_followed(t->peer.front, row);
	t->has_password = attempt_has_password(row);
	t->own_credentials = own_credentials_of(row);
	t->binding = binding_state_of(row);
	t->is_disabled = t->binding.disabled_by[0] != '\0' ||
			 (row->disabled_elsewhere && t->auth->users != NULL &&
			  users_know(t->auth->users, USERS_ACCESS));
	t->who = (struct auth_account){ .key = span_str(t->key),
					.id = { row->id },
					.credentials = account_credentials(row),
					.groups = t->groups,
					.group_count = row->n_groups,
					.names = row->names,
					.role = row->role,
					.access_version = row->access_version,
					.has_second_factor = row->second_factor != NULL,
					.has_password = t->has_password,
					.limits = auth_own_limits(row),
					.is_queue = row->queue != NULL,
					.own_names = t->own_names };
}

struct meter_limits auth_own_limits(const Tm__AccountRow *row)
{
	uint64_t preset = row->queue != NULL ? METER_NONE : METER_PRESET;

	return (struct meter_limits){
		row->commands_max == METER_PRESET ? preset : row->commands_max,
		row->traffic_max == METER_PRESET ? preset : row->traffic_max
	};
}

void attempt_take_own_names(struct auth_attempt *t, const Tm__ReadFrame *f)
{
	g_strfreev(t->own_names);
	t->own_names = names_copy(f->names, f->n_names);
}

static bool on_password(void *data, struct span password)
{
	struct auth_attempt *t = data;

	assert(t->magic == ATTEMPT_MAGIC);
	if (!t->elsewhere)
		return password_check(&t->check, password);
	if (password.bytes == 0 || password.bytes > PASSWORD_MAX_BYTES)
		return false; /* LDAP takes an empty one for a login without any */
	buf_reset(&t->secret);
	buf_put_span(&t->secret, password);
	if (!password_check_apps(&t->check, password))
		password_check_revoked(&t->check, password);
	return true;
}

/* Does another server have to say whether his password is right? */
static bool is_elsewhere(const struct auth_attempt *t, const Tm__AccountRow *row)
{
	return !attempt_has_password(row) &&
	       (row == NULL || (!row->disabled && !account_binding(row)->detached)) &&
	       t->auth->users != NULL && sasl_takes_passwords(t->sasl) &&
	       users_know(t->auth->users, USERS_PASSWORD);
}

/* Whom an unknown account is like. Of a mail address and the part before its @ the salts are the
 * same if they mean one account; so are those of some that there are not, and of others not. */
static struct span pretended(const struct auth_attempt *t)
{
	struct span other = buf_span(&t->other);

	if (other.bytes == 0 || !auth_pretends_one(t->auth, other))
		return attempt_ascii_name(t);
	other.bytes--; /* its NUL */
	return other;
}

/* The passwords that would do; of an account that there is not, some that look like it. */
static void give_passwords(struct auth_attempt *t, const Tm__AccountRow *row,
			   const struct scram_verifier *v)
{
	struct scram_verifier other;

	password_check_free(&t->check);
	auth_set_kind(t->auth, &t->check);
	t->check.verifier = *v;
	if (row != NULL && scram_from_row(row, sasl_hash(t->sasl), &other) == ERR_NOT_FOUND &&
	    scram_from_row(row, SCRAM_SHA_1, &other) == OK)
		t->check.verifier = other;
	t->check.accept = row != NULL && !row->disabled;
	password_check_take(&t->check, row);
	t->elsewhere = is_elsewhere(t, row);
	if (row == NULL)
		auth_unknown_hashes(t->auth, pretended(t), &t->check);
	if (t->elsewhere) /* as those that are here */
		g_clear_pointer(&t->check.hash, g_free);
	if (t->elsewhere && row != NULL && attempt_has_directory(t))
		password_check_take_revoked(&t->check, row);
	sasl_set_check(t->sasl, on_password, t);
}

/* Give the exchange what the row has; NULL: there is no such account (AU2). */
static int give_account(struct auth_attempt *t, const Tm__AccountRow *row)
{
	enum scram_hash h = sasl_hash(t->sasl);
	struct scram_verifier v;
	bool accept = row != NULL && !row->disabled;
	int rc = accept ? scram_from_row(row, h, &v) : ERR_NOT_FOUND;

	if (rc == ERR_CORRUPT)
		return rc;
	if (rc == ERR_NOT_FOUND) {
		auth_unknown(t->auth, h, pretended(t), &v);
		if (accept && row->n_verifiers > 0) /* it has one for another hash */
			v.iterations = row->verifiers[0]->iterations;
		accept = accept && strcmp(t->mechanism, "EXTERNAL") == 0;
	}
	if (row != NULL)
		take_who(t, row);
	t->scram_cause = attempt_scram_cause(t, row, rc == OK);
	sasl_set_verifier(t->sasl, &v, accept);
	give_passwords(t, row, &v);
	OPENSSL_cleanse(&v, sizeof(v));
	return OK;
}

void attempt_give(struct auth_attempt *t, const Tm__AccountRow *row)
{
	if (attempt_fall_back_on_name(t, row) || (row == NULL && attempt_resolve_name(t)))
		return;
	if (t->is_resolving)
		row = attempt_end_resolving(t, row, is_elsewhere(t, row));
	if (give_account(t, row) < 0)
		attempt_finish(t, AUTH_UNAVAILABLE);
	else
		attempt_step(t);
}

/* The secret was right: nothing is left to compute. */
static void finish_import(struct auth_attempt *t, const Tm__AccountRow *row)
{
	if (row == NULL || row->id != t->grant.id.v ||
	    account_credentials(row) != t->grant.credentials) {
		attempt_finish(t, AUTH_FAILED);
		return;
	}
	take_who(t, row);
	t->who.imports = true;
	attempt_finish(t, AUTH_DONE);
}

static void admit(struct auth_attempt *t);

/* An outdated ticket is not a guessed password, so it is not logged for fail2ban. */
static void check_ticket(struct auth_attempt *t, const Tm__AccountRow *row)
{
	if (row == NULL || row->id != t->who.id.v ||
	    account_credentials(row) != t->who.credentials ||
	    (t->peer.console_session != NULL &&
	     ended_sessions_has(row->ended_sessions, t->peer.console_session))) {
		attempt_tell(t, AUTH_FAILED);
		attempt_end(t);
		return;
	}
	take_who(t, row);
	admit(t);
}

/* The groups and the name are part of the credentials, so the session needs the new ones. If
 * anything else has changed meanwhile, such as a password, the client must log in again. */
static void take_changed_row(struct auth_attempt *t, const Tm__AccountRow *row)
{
	if (row == NULL || row->id != t->who.id.v ||
	    own_credentials_of(row) != t->own_credentials) {
		attempt_finish(t, AUTH_UNAVAILABLE);
		return;
	}
	take_who(t, row);
	admit(t);
}

static void on_entered(struct auth_attempt *t, const Tm__AccountRow *row);
static void on_master(struct auth_attempt *t, const Tm__AccountRow *row);

static void on_account(struct auth_attempt *t, const Tm__ReadFrame *f)
{
	bool there = f->outcome == TM__OUTCOME__DONE && f->account != NULL;

	if (t->is_token_refused) {
		if (there)
			take_who(t, f->account);
		attempt_send_refusal(t);
		return;
	}
	if (!t->rereads_row && attempt_weigh(t, f))
		return;
	attempt_take_own_names(t, f);
	if (t->imports && (there || f->outcome == TM__OUTCOME__NO_ACCOUNT)) {
		finish_import(t, there ? f->account : NULL);
		return;
	}
	if (!there && f->outcome != TM__OUTCOME__NO_ACCOUNT)
		attempt_finish(t, AUTH_UNAVAILABLE);
	else if (t->has_ticket)
		check_ticket(t, there ? f->account : NULL);
	else if (t->rereads_row)
		take_changed_row(t, there ? f->account : NULL);
	else if (t->entering)
		on_entered(t, there ? f->account : NULL);
	else if (t->checks_master)
		on_master(t, there ? f->account : NULL);
	else
		attempt_give(t, there ? f->account : NULL);
}

static void send_read(struct auth_attempt *t, const char *key);

static void on_read_frame(struct front_client *k, struct read_call *c, const Tm__ReadFrame *f)
{
	struct auth_attempt *t =
		(struct auth_attempt *)((char *)k - offsetof(struct auth_attempt, client));
	(void)c;

	assert(t->magic == ATTEMPT_MAGIC && t->state == READING);
	if (!f->end) /* an account row is one frame */
		return;
	front_client_done(&t->client);
	const char *key = name_read_redirect(&t->read.read, f);

	if (t->dropped) {
		attempt_end(t);
	} else if (key != NULL) {
		g_free(t->redirect);
		t->redirect = g_strdup(key);
		send_read(t, t->redirect);
	} else {
		on_account(t, f);
	}
}

static const struct front_client_ops client_ops = { .read_frame = on_read_frame };

static void send_read(struct auth_attempt *t, const char *key)
{
	tm__read__init(&t->read.read);
	t->read.read.account = (char *)(uintptr_t)key;
	t->read.read.what_case = TM__READ__WHAT_ACCOUNT_ROW;
	t->read.read.account_row = &t->read_account;
	front_client_init(&t->client, t->peer.front, &client_ops, (client_id){ { 0 } });
	t->client.command_ms = t->command_ms;
	front_read(&t->client, &t->read);
}

void attempt_read_row(struct auth_attempt *t, const char *account)
{
	t->state = READING;
	tm__read_account__init(&t->read_account);
	g_strfreev(t->reserved);
	t->reserved = namespace_tops(front_config(t->peer.front));
	t->read_account.below = t->reserved;
	t->read_account.n_below = g_strv_length(t->reserved);
	t->read_account.name = (char *)(uintptr_t)account;
	send_read(t, account);
}

void attempt_look_up(struct auth_attempt *t)
{
	if (sasl_takes_tokens(t->sasl)) {
		buf_put_span(&t->secret, sasl_token(t->sasl));
		attempt_ask(t);
	} else if (t->no_such_name) {
		(void)give_account(t, NULL);
		t->elsewhere = false;
		attempt_step(t);
	} else {
		attempt_find_row(t);
	}
}

/* ---- the account that he enters ---- */

static void finish_restricted(struct auth_attempt *t)
{
	t->why = g_steal_pointer(&t->refusal);
	t->cause = t->blocked_here ? "blocked" : "network";
	attempt_finish(t, AUTH_BLOCKED);
}

/* With a second factor, the console takes only the main password or its provider, and mail
 * protocols take only application passwords and tokens. Enabling it has made all earlier tickets
 * invalid. Returns false after finishing the attempt. */
static bool check_credential_kind(struct auth_attempt *t)
{
	bool is_for_mail = t->credential.kind == TM__CREDENTIAL__KIND__APP_PASSWORD ||
			   t->credential.kind == TM__CREDENTIAL__KIND__TOKEN;

	if (!t->who.has_second_factor || t->has_ticket || t->provider_user != NULL ||
	    is_for_mail != t->peer.checks_second_factor)
		return true;
	t->cause = is_for_mail ? "needs-main-password" : "needs-app-password";
	attempt_finish(t, AUTH_FAILED);
	return false;
}

/* A master user can read a send-only account, but cannot send from one that may not. */
static bool scopes_allow(const struct auth_attempt *t, bool sends)
{
	return (t->check.app == NULL || logins_scope_allows(t->check.app->scope, sends)) &&
	       logins_scope_allows(t->master_scope, sends) &&
	       (logins_scope_allows(t->scope, sends) || (t->master != NULL && !sends));
}

/* Returns false after finishing the attempt. */
static bool check_scopes(struct auth_attempt *t)
{
	bool sends = t->peer.is_for_sending;

	t->credential.cannot_send = !scopes_allow(t, true);
	if (scopes_allow(t, sends))
		return true;
	t->why = g_strdup(sends ? "This login may not send mail" : "This login may only send mail");
	t->cause = "scope";
	attempt_finish(t, AUTH_BLOCKED);
	return false;
}

static const char token_revoked[] = "the token was issued before the account was secured (iat)";

/* Returns whether the access token was issued before its owner's account was secured. */
static bool is_token_revoked(const struct auth_attempt *t)
{
	return t->credential.issued != 0 && t->credential.issued <= t->secured;
}

void attempt_reread_row(struct auth_attempt *t)
{
	t->rereads_row = true;
	attempt_read_row(t, t->current_name);
}

/* The userdb need not know a master user, so only a removal from it applies. */
static void on_userdb_of_master(struct auth_attempt *t, enum userdb_verdict verdict)
{
	if (userdb_is_removal(verdict) && t->binding.is_known) {
		attempt_refuse_departed(t, true);
	} else if (verdict == USERDB_CHANGED) {
		t->checks_master = true;
		attempt_read_row(t, t->name.at);
	} else {
		attempt_enter(t);
	}
}

/* A master user may still open a removed account, and an outage of the userdb refuses no login. */
static void on_userdb(void *data, enum userdb_verdict verdict, const char *heir)
{
	struct auth_attempt *t = data;

	(void)heir;
	if (!attempt_resume(t))
		return;
	if (t->acts_for.bytes != 0 && t->master == NULL) {
		on_userdb_of_master(t, verdict);
	} else if (userdb_is_removal(verdict) && t->master == NULL) {
		attempt_refuse_departed(t, true);
	} else if (verdict == USERDB_CHANGED) {
		attempt_reread_row(t);
	} else {
		t->follows_userdb = false;
		admit(t);
	}
}

static void ask_userdb(struct auth_attempt *t)
{
	const struct userdb_account account = { t->key,     t->current_name,
						t->who.id,  t->userdb_limits,
						t->groups,  t->who.group_count,
						t->binding, NULL };

	t->state = ASKING;
	userdb_follow(t->peer.front, &account,
		      &(struct userdb_requester){ on_userdb, attempt_on_loop_gone, t });
}

/* The credential is right, and `who` is the account that it opens. */
static void admit(struct auth_attempt *t)
{
	if (t->acts_for.bytes == 0 && is_token_revoked(t)) {
		attempt_refuse_token(t, token_revoked);
		return;
	}
	if (t->acts_for.bytes == 0 && attempt_is_of_other_entry(t)) {
		attempt_refuse_other_person(t);
		return;
	}
	if (t->refusal != NULL && t->acts_for.bytes == 0) {
		finish_restricted(t);
		return;
	}
	if (!check_credential_kind(t) || !check_scopes(t))
		return;
	if (t->follows_userdb) {
		ask_userdb(t);
		return;
	}
	if (t->acts_for.bytes != 0 || !attempt_ask_for_access(t))
		attempt_finish(t, AUTH_DONE);
}

static const char *entered(const struct auth_attempt *t)
{
	return t->acts_for.bytes != 0 ? t->acts_for.at : t->name.at;
}

static void on_newcomer(void *data, enum newcomer how, const char *account)
{
	struct auth_attempt *t = data;

	if (!attempt_resume(t))
		return;
	if (how == NEWCOMER_HERE) {
		struct buf *name = t->acts_for.bytes != 0 ? &t->acts_for : &t->name;

		buf_reset(name);
		buf_put(name, account, strlen(account) + 1);
		attempt_read_row(t, entered(t));
	} else {
		attempt_finish(t, how == NEWCOMER_UNKNOWN ? AUTH_NOT_ALLOWED : AUTH_UNAVAILABLE);
	}
}

/* He is not here. Who logs in himself has just been found right elsewhere; who is entered by a
 * master user has to be known there. */
static void make(struct auth_attempt *t)
{
	const struct newcomer_asker asker = { on_newcomer, attempt_on_loop_gone, t };
	struct users *u = auth_newcomers(t->auth);

	t->state = ASKING;
	t->made = true;
	if (t->acts_for.bytes != 0)
		newcomer_find(u, t->peer.front, t->acts_for.at, &asker);
	else if ((t->provider_user != NULL || sasl_takes_tokens(t->sasl)) &&
		 binding_directory(t->peer.front) != NULL)
		newcomer_find_or_make(u, t->peer.front, t->name.at, &asker);
	else
		newcomer_make(t->peer.front, t->name.at, &asker);
}

/* He was let in by the other server, by another name of his or before the account was made here:
 * one that has a password here is opened by nothing else. */
static bool has_own_password(const struct auth_attempt *t, const Tm__AccountRow *row)
{
	return t->acts_for.bytes == 0 && t->elsewhere && !is_elsewhere(t, row);
}

/* A login name such as a second address has no row, so the cache has answered without knowing when
 * the account was secured. Returns whether the question is repeated. */
static bool ask_again_if_secured(struct auth_attempt *t, const Tm__AccountRow *row)
{
	if (!t->is_cached || t->login_name == NULL || t->acts_for.bytes != 0 ||
	    row->secured == t->secured || t->confirmed > row->secured)
		return false;
	t->secured = row->secured;
	buf_reset(&t->name);
	buf_put(&t->name, t->login_name, strlen(t->login_name) + 1);
	attempt_ask(t);
	return true;
}

/* Returns false after finishing the attempt. The operator needs the subject to make a link. */
static bool check_provider_link(struct auth_attempt *t, const Tm__AccountRow *row)
{
	const struct auth_provider_user *u = t->provider_user;
	enum link_state state = provider_link_state(row, u->issuer, u->subject);
	/* The provider may have given a former name to another user. */
	bool may_be_former =
		row->n_former_names > 0 && !account_name_same(u->name, account_current_name(row));

	if (state == LINK_AUTOMATIC && (u->is_privileged || may_be_former))
		state = LINK_MISSING;
	bool is_excluded = state == LINK_DIFFERS || state == LINK_MISSING;

	if (!is_excluded && (row->secured == 0 || u->authenticated > row->secured))
		return true;
	t->cause = "provider";
	if (is_excluded) {
		t->why = g_strdup(state == LINK_MISSING ? AUTH_NOT_LINKED
							: "this account is linked to another user "
							  "of the identity provider");
		bool has_other_issuer =
			state == LINK_DIFFERS && strcmp(row->provider_link->issuer, u->issuer) != 0;

		t->detail = g_strdup_printf(
			has_other_issuer
				? "the link is to another issuer; link again to the subject %s"
				: "the account is not linked to the subject %s",
			u->subject);
	} else {
		t->why = g_strdup(
			"the account was secured after the sign-in at the identity provider");
	}
	attempt_finish(t, is_excluded ? AUTH_NOT_ALLOWED : AUTH_EXPIRED);
	return false;
}

static void on_entered(struct auth_attempt *t, const Tm__AccountRow *row)
{
	if (row == NULL && t->not_here) {
		t->why = g_strdup("This account's mail is stored on another server");
		attempt_finish(t, AUTH_BLOCKED);
		return;
	}
	if (row == NULL && !t->made && auth_newcomers(t->auth) != NULL &&
	    account_name_fault(span_str(entered(t))) == NULL) {
		make(t);
		return;
	}
	if (row == NULL || row->disabled || has_own_password(t, row)) {
		if (row == NULL && t->acts_for.bytes == 0)
			log_warn("another server knows an account that does not exist here",
				 LOG_SPAN("account", attempt_name(t)));
		attempt_finish(t, t->acts_for.bytes != 0 ? AUTH_NOT_ALLOWED : AUTH_FAILED);
		return;
	}
	if (ask_again_if_secured(t, row))
		return;
	if (t->acts_for.bytes != 0) {
		t->credential.master_stamp = t->stamp;
		t->credential.master_id = t->who.id;
		if (t->who.id.v != 0)
			t->credential.master_partition =
				router_partition(front_router(t->peer.front), t->key);
		t->master_scope = t->scope;
	}
	take_who(t, row);
	if (t->provider_user != NULL && !check_provider_link(t, row))
		return;
	if (t->acts_for.bytes != 0) {
		log_info("a master user logs in", LOG_SESSION(t->peer.session),
			 LOG_SPAN("master", attempt_name(t)), LOG_STR("account", t->acts_for.at),
			 LOG_STR("address", t->address));
		t->master = g_strndup(attempt_name(t).at, attempt_name(t).bytes);
		buf_reset(&t->name);
		buf_put_span(&t->name, buf_span(&t->acts_for));
	}
	admit(t);
}

void attempt_find_entered(struct auth_attempt *t)
{
	t->entering = true;
	attempt_find_row(t);
}

/* `row` is NULL if only the token's issuer knows the master user. */
static void on_master(struct auth_attempt *t, const Tm__AccountRow *row)
{
	if (row != NULL)
		take_who(t, row);
	if (is_token_revoked(t))
		attempt_refuse_token(t, token_revoked);
	else
		attempt_enter(t);
}

static void on_master_sought(void *data, enum newcomer how, const char *account)
{
	struct auth_attempt *t = data;

	(void)account;
	if (!attempt_resume(t))
		return;
	if (how == NEWCOMER_HERE) {
		t->checks_master = true;
		attempt_read_row(t, t->name.at);
	} else {
		attempt_enter(t);
	}
}

/* A master user whom the userdb knows gets an account, because only that can record a departure.
 * Returns false if there is nothing to ask. */
static bool seek_master(struct auth_attempt *t)
{
	struct users *u = auth_newcomers(t->auth);

	if (t->who.id.v != 0 || t->has_sought_master || u == NULL || !users_know(u, USERS_NAME) ||
	    !router_knows(front_router(t->peer.front), FEATURE_BINDING))
		return false;
	t->has_sought_master = true;
	t->state = ASKING;
	newcomer_find(u, t->peer.front, t->name.at,
		      &(struct newcomer_asker){ on_master_sought, attempt_on_loop_gone, t });
	return true;
}

/* A master user ignores the restrictions of the entered account, but not the master's own. */
void attempt_enter(struct auth_attempt *t)
{
	/* An application password belongs to a program. The other spelling of a master user's name
	 * may be a different account, so the final name is checked again. */
	if (t->acts_for.bytes != 0 &&
	    (t->check.app != NULL || !administrators_has(t->auth->masters, t->name.at))) {
		attempt_finish(t, AUTH_NOT_ALLOWED);
		return;
	}
	if (t->acts_for.bytes != 0 && sasl_takes_tokens(t->sasl) && !t->checks_master) {
		t->checks_master = true;
		attempt_read_row(t, t->name.at);
		return;
	}
	if (t->acts_for.bytes != 0 && (seek_master(t) || !check_credential_kind(t)))
		return;
	if (t->acts_for.bytes != 0 && t->refusal != NULL) {
		finish_restricted(t);
		return;
	}
	if (t->acts_for.bytes != 0 && attempt_is_of_other_entry(t)) {
		attempt_refuse_other_person(t);
		return;
	}
	if (t->acts_for.bytes != 0 && t->follows_userdb && !t->has_followed_master) {
		t->has_followed_master = true;
		ask_userdb(t);
		return;
	}
	if (t->acts_for.bytes == 0 && t->who.id.v != 0)
		admit(t);
	else if (t->acts_for.bytes == 0 || !attempt_ask_for_access(t))
		attempt_find_entered(t);
}
