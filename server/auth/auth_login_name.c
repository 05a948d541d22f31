/* auth_login_name.c: finds the account of a login name that only the LDAP directory knows, such as
 * "joe" for joe@example.org, before the password is checked. The account's row then decides whether
 * the directory gets the password at all, since it counts each failed bind toward a lockout.
 *
 *	no row -> whose name is it? -> the row of its id, or else of its name -> attempt_give()
 *
 * An unknown name takes the same steps, and a login without this search gets one later
 * (users_question.pads_search), so the time does not reveal which names exist.
 *
 * Thread: the attempt's loop. */
#include "server/auth/account_name.h"
#include "server/auth/attempt.h"
#include "server/auth/login_share.h"
#include "storage/base/account_binding.h"
#include "storage/base/err.h"

#include <assert.h>
#include <glib.h>

bool attempt_has_directory(const struct auth_attempt *t)
{
	return t->auth->users != NULL && users_have_directory(t->auth->users);
}

static void replace_name(struct auth_attempt *t, const char *name)
{
	buf_reset(&t->name);
	buf_put(&t->name, name, strlen(name) + 1);
}

bool attempt_take_entry_name(struct auth_attempt *t, const struct users_answer *a)
{
	struct buf name = { 0 };

	if (!attempt_has_directory(t))
		return true;
	if (a->said == USERS_UNAVAILABLE && a->is_late) { /* the password would wait once more */
		attempt_count(t, THROTTLE_WRONG);
		t->cause = "other-server";
		attempt_finish(t, AUTH_UNAVAILABLE);
		return false;
	}
	assert(t->entry_name == NULL);
	t->has_searched = !a->is_cached;
	if (a->said == USERS_YES && account_name_normalise(span_str(a->account), &name) == OK)
		t->entry_name = g_strndup(name.at, name.bytes);
	else
		t->entry_name = g_strdup(t->name.at);
	buf_free(&name);
	if (binding_directory(t->peer.front) != NULL)
		t->named_entry =
			g_strdup(a->entry != NULL && a->entry[0] != '\0' ? a->entry : NO_ENTRY_ID);
	return true;
}

static void read_entry_row(struct auth_attempt *t)
{
	t->is_resolving = true;
	t->login_name = g_strdup(t->name.at);
	replace_name(t, t->entry_name);
	t->reads_by_id = t->named_entry != NULL;
	if (t->reads_by_id)
		attempt_read_row(t, t->named_entry);
	else
		attempt_find_row(t);
}

/* A cached id may be that of a former user. */
bool attempt_fall_back_on_name(struct auth_attempt *t, const Tm__AccountRow *row)
{
	bool falls_back =
		t->reads_by_id && (row == NULL || account_binding(row)->removed_by[0] != '\0');

	t->reads_by_id = false;
	if (falls_back)
		attempt_find_row(t);
	return falls_back;
}

static void on_entry_name(void *data, const struct users_answer *a)
{
	struct auth_attempt *t = data;

	if (attempt_resume(t) && attempt_take_entry_name(t, a))
		read_entry_row(t);
}

bool attempt_resolve_name(struct auth_attempt *t)
{
	if (t->is_resolving || t->acts_for.bytes != 0 || !sasl_takes_passwords(t->sasl) ||
	    !attempt_has_directory(t))
		return false;
	if (t->entry_name != NULL) {
		read_entry_row(t);
		return true;
	}
	const struct users_question q = { .about = USERS_NAME,
					  .account = t->name.at,
					  .login = login_share_key(t->auth, &t->peer, t->name.at) };
	const struct users_asker asker = { .loop = front_loop(t->peer.front),
					   .done = on_entry_name,
					   .gone = attempt_on_loop_gone,
					   .data = t };

	t->state = ASKING;
	users_ask(t->auth->users, &q, &asker);
	return true;
}

/* A directory matches a name in countless spellings, and the throttle counts each separately. They
 * therefore do not open an account with a local password. */
const Tm__AccountRow *attempt_end_resolving(struct auth_attempt *t, const Tm__AccountRow *row,
					    bool is_external)
{
	assert(t->is_resolving);
	t->is_resolving = false;
	if (row != NULL && is_external)
		return row;
	t->names_local_account = row != NULL;
	replace_name(t, t->login_name);
	g_clear_pointer(&t->login_name, g_free);
	return NULL;
}
