/* auth_binding.c: keeps an attempt to the account of the right person (binding.h). The attempt is
 * ASKING meanwhile.
 *
 *	attempt_find_by_entry()  The directory has accepted a password. Whose account is it?
 *	attempt_check_binding()  Anything else has opened a bound account. Is its user still there?
 *
 * Thread: the attempt's loop. */
#include "server/auth/attempt.h"
#include "server/auth/binding_check.h"
#include "server/auth/entry_account.h"
#include "server/auth/login_share.h"
#include "storage/base/account_row.h"

#define OTHER_PERSON_TEXT "This name belongs to another user's account"

void attempt_refuse_departed(struct auth_attempt *t, bool is_removed)
{
	t->why =
		g_strdup(is_removed ? "This account has been removed" : "This account is disabled");
	attempt_finish(t, AUTH_BLOCKED);
}

void attempt_refuse_other_person(struct auth_attempt *t)
{
	t->why = g_strdup(OTHER_PERSON_TEXT);
	attempt_finish(t, AUTH_BLOCKED);
}

bool attempt_is_of_other_entry(const struct auth_attempt *t)
{
	return t->entry != NULL && t->binding.entry[0] != '\0' &&
	       strcmp(t->entry, t->binding.entry) != 0;
}

/* ---- from the entry to the account ---- */

static void on_namesake_checked(void *data, const struct binding_result *r)
{
	(void)r;
	if (attempt_resume(data))
		attempt_refuse_other_person(data);
}

static void on_account_of_login(void *data, enum entry_account how, const Tm__AccountRow *row)
{
	struct auth_attempt *t = data;

	if (how == ENTRY_NAME_TAKEN) { /* The check reports the case to the operator. */
		binding_check(t->peer.front,
			      &(struct binding_request){ .key = row->name,
							 .id = { row->id },
							 .used_name = t->name.at,
							 .done = on_namesake_checked,
							 .gone = attempt_on_loop_gone,
							 .data = t });
		return;
	}
	if (!attempt_resume(t))
		return;
	if (how == ENTRY_UNAVAILABLE) {
		attempt_finish(t, AUTH_UNAVAILABLE);
		return;
	}
	if (how == ENTRY_BOUND) {
		if (t->login_name == NULL)
			t->login_name = g_strdup(t->name.at);
		buf_reset(&t->name);
		buf_puts(&t->name, account_current_name(row));
		buf_putc(&t->name, '\0');
		t->who.id.v = 0; /* The row is read again. */
	}
	attempt_right(t);
}

bool attempt_has_own_entry(const struct auth_attempt *t)
{
	return t->entry != NULL && t->who.id.v != 0 && t->binding.entry[0] != '\0' &&
	       !attempt_is_of_other_entry(t);
}

/* A master user is one by name, so no other account is searched for. */
void attempt_find_by_entry(struct auth_attempt *t)
{
	if (t->entry == NULL || attempt_has_own_entry(t) || t->acts_for.bytes != 0) {
		attempt_right(t);
		return;
	}
	attempt_count(t, THROTTLE_RIGHT);
	t->state = ASKING;
	entry_account_find(
		t->peer.front, t->entry, t->name.at, NULL, true,
		&(struct entry_requester){ on_account_of_login, attempt_on_loop_gone, t });
}

/* ---- from the account to the entry ---- */

/* Returns whether the credential proves only a name, which may have passed to another user. */
static bool is_proven_by_name(const struct auth_attempt *t)
{
	return t->credential.kind == TM__CREDENTIAL__KIND__TOKEN ||
	       strcmp(t->mechanism, "EXTERNAL") == 0 ||
	       (t->elsewhere && t->check.app == NULL && t->entry == NULL);
}

static void on_binding_checked(void *data, const struct binding_result *r)
{
	struct auth_attempt *t = data;
	bool is_open = r->finding == BINDING_NONE || r->finding == BINDING_UNKNOWN;
	bool has_departed = t->is_disabled || t->binding.is_removed;

	if (!attempt_resume(t))
		return;
	if (is_open ? has_departed : r->finding != BINDING_PRESENT)
		attempt_refuse_departed(t, is_open ? t->binding.is_removed
						   : r->finding != BINDING_DISABLED);
	else if (r->is_name_doubtful && is_proven_by_name(t))
		is_open ? attempt_finish(t, AUTH_UNAVAILABLE) : attempt_refuse_other_person(t);
	else if (t->acts_for.bytes != 0)
		attempt_find_entered(t);
	else if (r->has_changed)
		attempt_reread_row(t);
	else
		attempt_finish(t, AUTH_DONE);
}

bool attempt_check_binding(struct auth_attempt *t)
{
	bool has_departed = t->is_disabled || t->binding.is_removed;

	if (!has_departed && (t->has_checked_binding || t->entry != NULL))
		return false;
	if (t->has_checked_binding || binding_directory(t->peer.front) == NULL) {
		if (has_departed)
			attempt_refuse_departed(t, t->binding.is_removed);
		return has_departed;
	}
	t->has_checked_binding = true;
	t->state = ASKING;
	binding_check(
		t->peer.front,
		&(struct binding_request){ .key = t->key,
					   .id = t->who.id,
					   .used_name = t->name.at,
					   .login = login_share_key(t->auth, &t->peer, t->name.at),
					   .done = on_binding_checked,
					   .gone = attempt_on_loop_gone,
					   .data = t });
	return true;
}
