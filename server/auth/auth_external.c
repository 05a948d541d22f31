/* auth_external.c: asks the external server (server/users) about an attempt, and acts on the
 * answer. The attempt is ASKING meanwhile.
 *
 *	attempt_ask()             Is the password right, or whose token is it?
 *	attempt_ask_for_access()  May this user still log in?
 *	attempt_refuse()          asks only so that a wrong local password takes equally long
 *
 * Thread: the attempt's loop. */
#include "server/auth/account_name.h"
#include "server/auth/attempt.h"
#include "server/auth/login_share.h"
#include "server/config/config.h"
#include "storage/base/account_binding.h"
#include "storage/base/err.h"

#include <assert.h>
#include <glib.h>
#include <openssl/rand.h>
#include <stdlib.h>
#include <xxhash.h>

/* The other server may rename the user ("joe" is joe@example.org). It may not rename a master user,
 * whose name grants that role, or a user who has given a name with a token. */
static bool take_called(struct auth_attempt *t, const char *called)
{
	struct buf name = { 0 };
	bool good = called != NULL && account_name_normalise(span_str(called), &name) == OK;

	buf_putc(&name, '\0');
	bool same = good && strcmp(name.at, t->name.at) == 0;
	if ((sasl_takes_tokens(t->sasl) && t->name.at[0] != '\0') || t->acts_for.bytes != 0)
		good = good && account_name_same(name.at, t->name.at);
	if (good && !same) {
		if (t->login_name == NULL)
			t->login_name = g_strdup(t->name.at);
		buf_reset(&t->name);
		buf_put_span(&t->name, buf_span(&name));
		t->who.id.v = 0; /* that was the row of another */
	}
	buf_free(&name);
	return good;
}

static bool is_wrong(const struct users_answer *a)
{
	return a->said == USERS_NO || a->guessed;
}

/* Its client has not waited for the answer, or was told that there is none. */
static void end_dropped(struct auth_attempt *t, const struct users_answer *a)
{
	bool right = a->said == USERS_BLOCKED || a->said == USERS_EXPIRED ||
		     (a->said == USERS_YES && take_called(t, a->account));

	if (right)
		attempt_count(t, THROTTLE_RIGHT);
	if (is_wrong(a))
		attempt_log(t, AUTH_FAILED);
	else if (t->late)
		attempt_log(t, AUTH_UNAVAILABLE);
	attempt_end(t);
}

/* Who guesses learns nothing, and may be told so again and again: it counts as wrong. */
static void finish_unanswered(struct auth_attempt *t, const struct users_answer *a)
{
	if (!sasl_takes_tokens(t->sasl))
		attempt_count(t, THROTTLE_WRONG);
	t->guessed = a->guessed;
	t->cause = "other-server";
	attempt_finish(t, AUTH_UNAVAILABLE);
}

static void finish_refused(struct auth_attempt *t, const struct users_answer *a)
{
	attempt_count(t, THROTTLE_RIGHT);
	t->why = g_strdup(a->why);
	attempt_finish(t, a->said == USERS_EXPIRED ? AUTH_EXPIRED : AUTH_BLOCKED);
}

static void take_grant(struct auth_attempt *t, struct token_grant grant)
{
	t->credential = (struct credential){
		.kind = TM__CREDENTIAL__KIND__TOKEN,
		.id = grant.session != 0 ? grant.session : XXH64(t->secret.at, t->secret.bytes, 0),
		.issued = grant.issued,
	};
}

/* Returns the cause for which the login fails whatever the directory would answer, or NULL. */
static const char *certain_failure(const struct auth_attempt *t)
{
	if (t->check.is_revoked)
		return "revoked-app-password";
	if (t->refusal != NULL)
		return t->blocked_here ? "blocked" : "network";
	if (t->who.has_second_factor && !t->peer.checks_second_factor && attempt_has_directory(t))
		return "needs-app-password";
	return NULL;
}

static bool may_enable(const struct auth_attempt *t, struct users_server s)
{
	return t->binding.disabled_by[0] == '\0' ||
	       (s.name != NULL && binding_may_lift(t->binding.disabled_by, s.name, s.is_first));
}

static void take_answer(struct auth_attempt *t, const struct users_answer *a)
{
	switch (a->said) {
	case USERS_LATE: return;
	case USERS_UNAVAILABLE: finish_unanswered(t, a); return;
	case USERS_BLOCKED:
	case USERS_EXPIRED: finish_refused(t, a); return;
	case USERS_YES:
		t->not_here = a->mail_elsewhere;
		t->is_cached = a->is_cached;
		t->is_partial = a->is_partial;
		t->confirmed = a->confirmed;
		if (sasl_takes_tokens(t->sasl))
			take_grant(t, a->grant);
		t->server = a->server;
		g_free(t->entry);
		t->entry = binding_directory(t->peer.front) == NULL ? NULL : g_strdup(a->entry);
		if (attempt_has_own_entry(t) || take_called(t, a->account)) {
			attempt_find_by_entry(t);
			return;
		}
		break;
	case USERS_NO: break;
	}
	if (sasl_takes_tokens(t->sasl)) {
		attempt_refuse_token(t, a->said == USERS_NO
						? a->fault.text
						: "the token names another account than the client "
						  "does (oauth.account-claim)");
		return;
	}
	t->cause = certain_failure(t);
	attempt_finish(t, AUTH_FAILED);
}

/* Without an answer or an entry, the status in the account's row applies. A master user whom
 * the userdb has never known is refused here only by a directory. */
static bool is_access_refused(const struct auth_attempt *t, const struct users_answer *a)
{
	return a->said == USERS_BLOCKED ||
	       (t->is_disabled && (a->said != USERS_YES || !may_enable(t, a->server))) ||
	       (a->said == USERS_NO && t->follows_userdb &&
		front_config(t->peer.front)->users.follow_userdb);
}

static void on_access(struct auth_attempt *t, const struct users_answer *a)
{
	g_autofree char *asked = g_steal_pointer(&t->access_name);

	t->state = QUEUED;
	if (a->said == USERS_NO && !t->is_access_respelled) {
		t->is_access_respelled = true;
		t->access_name = account_name_respelled(asked);
	}
	if (t->dropped)
		attempt_end(t);
	else if (t->access_name != NULL)
		attempt_ask(t);
	else if (is_access_refused(t, a))
		finish_refused(t, a);
	else if (t->acts_for.bytes != 0)
		attempt_find_entered(t);
	else
		attempt_finish(t, AUTH_DONE);
}

/* The external server may have blocked a user whose password it holds, so it is asked unless it has
 * just accepted that password. */
bool attempt_ask_for_access(struct auth_attempt *t)
{
	bool is_in_doubt =
		t->is_disabled && (t->is_cached || t->is_partial || !may_enable(t, t->server));
	bool let_in = t->elsewhere && t->check.app == NULL && !is_in_doubt;
	bool can_ask = t->auth->users != NULL && users_know(t->auth->users, USERS_ACCESS);

	if (t->binding.entry[0] != '\0')
		return attempt_check_binding(t);
	if (t->binding.is_removed || (t->is_disabled && !can_ask)) {
		attempt_refuse_departed(t, t->binding.is_removed);
		return true;
	}
	if (t->binding.is_local || let_in || !can_ask)
		return false;
	assert(t->access_name == NULL);
	t->access_name = g_strdup(t->current_name != NULL ? t->current_name : t->name.at);
	attempt_ask(t);
	return true;
}

static void on_said(void *data, const struct users_answer *a)
{
	struct auth_attempt *t = data;

	assert(t->magic == ATTEMPT_MAGIC && t->state == ASKING);
	if (t->in_vain) {
		t->state = QUEUED;
		t->dropped ? attempt_end(t) : attempt_finish(t, AUTH_FAILED);
		return;
	}
	if (t->access_name != NULL) {
		on_access(t, a);
		return;
	}
	if (a->said == USERS_LATE) { /* what is said in the end counts for the throttle */
		t->late = !t->dropped;
		t->cause = "other-server";
		if (!t->dropped)
			attempt_tell(t, AUTH_UNAVAILABLE);
		return;
	}
	t->state = QUEUED;
	if (t->dropped)
		end_dropped(t, a);
	else
		take_answer(t, a);
}

bool attempt_resume(struct auth_attempt *t)
{
	assert(t->magic == ATTEMPT_MAGIC && t->state == ASKING);
	t->state = QUEUED;
	if (!t->dropped)
		return true;
	attempt_end(t);
	return false;
}

void attempt_on_loop_gone(void *data)
{
	attempt_free(data);
}

void attempt_ask(struct auth_attempt *t)
{
	bool has_token = t->sasl != NULL && sasl_takes_tokens(t->sasl);
	enum users_about about = has_token ? USERS_TOKEN : USERS_PASSWORD;
	const char *login_name = t->login_name != NULL ? t->login_name : t->name.at;
	bool names_bound_account =
		t->login_name == NULL && t->binding.entry[0] != '\0' && !t->binding.is_removed;
	const struct users_question q = {
		.about = t->access_name != NULL ? USERS_ACCESS : about,
		.account = t->access_name != NULL ? t->access_name : login_name,
		.secret = buf_span(&t->secret),
		.service = t->peer.service,
		.address = t->address,
		.is_master = t->acts_for.bytes != 0,
		.spares_directory =
			t->in_vain || t->names_local_account || certain_failure(t) != NULL,
		.pads_search = t->access_name == NULL && !t->has_searched,
		.bound_entry = names_bound_account ? t->binding.entry : NULL,
		.secured = t->secured,
		.login = login_share_key(t->auth, &t->peer, t->name.at),
	};
	const struct users_asker asker = { .loop = front_loop(t->peer.front),
					   .done = on_said,
					   .gone = attempt_on_loop_gone,
					   .data = t,
					   .waits = t->access_name == NULL && !t->in_vain };

	t->state = ASKING;
	users_ask(t->auth->users, &q, &asker);
}

/* Another server takes its time for a wrong password. So does an account that is here, or time
 * would tell which are: it is asked about a random password. */
void attempt_refuse(struct auth_attempt *t)
{
	const struct users *u = t->auth->users;
	uint64_t number = 0;

	if (u == NULL || !users_know(u, USERS_PASSWORD) ||
	    (t->elsewhere && !attempt_has_directory(t)) || t->no_such_name ||
	    !sasl_takes_passwords(t->sasl)) {
		attempt_finish(t, AUTH_FAILED);
		return;
	}
	if (RAND_bytes((unsigned char *)&number, sizeof(number)) != 1)
		abort(); /* without randomness nothing here is safe */
	t->in_vain = true;
	buf_reset(&t->secret);
	buf_printf(&t->secret, "%016llx", (unsigned long long)number);
	attempt_ask(t);
}
