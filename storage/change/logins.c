#include "storage/change/logins.h"

#include "storage/base/limits.h"
#include "storage/change/account.h"

#include <string.h>
#include <xxhash.h>

bool logins_are_new(const Tm__ChangeAccount *op)
{
	return op->hash[0] != '\0' || op->password != 0 || op->adopted[0] != '\0' ||
	       op->app_password != NULL;
}

bool logins_is_from_elsewhere(const char *hash)
{
	static const char ours[] = "{SSHA256}"; /* password_hash_make() */

	return strncmp(hash, ours, sizeof(ours) - 1) != 0;
}

bool logins_time_is_stale(int64_t recorded, int64_t login)
{
	return login - recorded >= LAST_LOGIN_SECONDS || recorded - login >= LAST_LOGIN_SECONDS;
}

static bool has_room(const Tm__AccountRow *row, const Tm__AppPassword *given)
{
	size_t others = 0;

	for (size_t i = 0; i < row->n_app_passwords; i++)
		others += logins_is_from_elsewhere(row->app_passwords[i]->hash);
	return row->n_app_passwords < APP_PASSWORDS_MAX &&
	       (others < APP_PASSWORDS_FROM_ELSEWHERE_MAX ||
		!logins_is_from_elsewhere(given->hash));
}

/* Where it stands, or would come. */
static size_t find(const Tm__AccountRow *row, const char *name)
{
	size_t i = 0;

	while (i < row->n_app_passwords && strcmp(row->app_passwords[i]->name, name) != 0)
		i++;
	return i;
}

static Tm__Outcome put_app_password(Tm__AccountRow *row, const Tm__AppPassword *given,
				    struct arena *a, int64_t now)
{
	size_t count = row->n_app_passwords, at = find(row, given->name);
	Tm__AppPassword **all = arena_alloc(a, (count + 1) * sizeof(*all));
	Tm__AppPassword *new = arena_alloc(a, sizeof(*new));

	if (at < count)
		return TM__OUTCOME__NAME_EXISTS;
	if (!has_room(row, given))
		return TM__OUTCOME__LIMIT;
	for (size_t i = 0; i < count; i++)
		all[i] = row->app_passwords[i];
	*new = *given;
	new->created = now;
	all[count] = new;
	row->app_passwords = all;
	row->n_app_passwords = count + 1;
	return TM__OUTCOME__DONE;
}

/* Whoever came in with it has to log in again, and so have the others. */
static Tm__Outcome drop_app_password(Tm__AccountRow *row, const Tm__ChangeAccount *op)
{
	size_t at = find(row, op->app_password->name);

	if (at == row->n_app_passwords)
		return TM__OUTCOME__NO_MAILBOX;
	row->n_app_passwords--;
	for (size_t i = at; i < row->n_app_passwords; i++)
		row->app_passwords[i] = row->app_passwords[i + 1];
	row->password = op->password;
	return TM__OUTCOME__DONE;
}

static Tm__Outcome note_use(Tm__AccountRow *row, const Tm__AppPassword *used)
{
	size_t at = find(row, used->name);

	if (at == row->n_app_passwords || row->app_passwords[at]->last_used >= used->last_used ||
	    strcmp(row->app_passwords[at]->hash, used->hash) != 0)
		return TM__OUTCOME__CHANGED;
	row->app_passwords[at]->last_used = used->last_used;
	return TM__OUTCOME__DONE;
}

static void take_verifiers(Tm__AccountRow *row, const Tm__ChangeAccount *op)
{
	row->n_verifiers = op->n_verifiers;
	row->verifiers = op->verifiers;
	row->hash = op->hash;
}

bool logins_have_password(const Tm__AccountRow *row)
{
	return row->n_verifiers > 0 || row->hash[0] != '\0';
}

static Tm__Outcome secure_logins(Tm__AccountRow *row, const Tm__ChangeAccount *op, int64_t now)
{
	if (op->n_verifiers == 0 && logins_have_password(row))
		return TM__OUTCOME__CHANGED;
	take_verifiers(row, op);
	row->password = op->password;
	row->n_app_passwords = 0;
	row->secured = MAX(now, row->secured);
	return TM__OUTCOME__DONE;
}

static void append_revoked(Tm__AccountRow *row, char *hash)
{
	size_t slow = logins_is_from_elsewhere(hash);

	for (size_t i = 0; slow > 0 && i < row->n_revoked_app_passwords; i++)
		slow += logins_is_from_elsewhere(row->revoked_app_passwords[i]);
	if (row->n_revoked_app_passwords < REVOKED_APP_PASSWORDS_MAX &&
	    slow <= APP_PASSWORDS_FROM_ELSEWHERE_MAX)
		row->revoked_app_passwords[row->n_revoked_app_passwords++] = hash;
}

void logins_record_revoked(Tm__AccountRow *row, const Tm__AccountRow *before, struct arena *a)
{
	row->revoked_app_passwords = arena_alloc(a, REVOKED_APP_PASSWORDS_MAX * sizeof(char *));
	row->n_revoked_app_passwords = 0;
	for (size_t i = 0; i < before->n_app_passwords; i++)
		if (find(row, before->app_passwords[i]->name) == row->n_app_passwords)
			append_revoked(row,
				       arena_strdup(a, span_str(before->app_passwords[i]->hash)));
	for (size_t i = 0; i < before->n_revoked_app_passwords; i++)
		append_revoked(row, arena_strdup(a, span_str(before->revoked_app_passwords[i])));
}

void logins_record_creator(Tm__AccountRow *row, const Tm__ChangeAccount *op, int64_t now)
{
	static char unknown[] = "";
	char *by = op->audit == NULL ? unknown : op->audit->by;

	if (op->app_password != NULL && !op->used && op->app_password->hash[0] != '\0') {
		row->app_passwords[row->n_app_passwords - 1]->created_by = by;
	} else if (op->secure ? op->n_verifiers > 0 : logins_revoked_by(op) == REVOKES_PASSWORD) {
		row->password_set = now;
		row->password_set_by = by;
		row->password_used = 0;
	}
}

Tm__Outcome logins_change(Tm__AccountRow *row, const Tm__ChangeAccount *op, struct arena *a,
			  int64_t now)
{
	if (op->secure)
		return secure_logins(row, op, now);
	if (op->sign_out) {
		row->password = op->password;
		return TM__OUTCOME__DONE;
	}
	if (op->app_password != NULL && op->used)
		return note_use(row, op->app_password);
	if (op->app_password != NULL && op->app_password->hash[0] != '\0')
		return put_app_password(row, op->app_password, a, now);
	if (op->app_password != NULL)
		return drop_app_password(row, op);
	if (op->adopted[0] != '\0' && strcmp(op->adopted, row->hash) != 0)
		return TM__OUTCOME__CHANGED;
	take_verifiers(row, op);
	if (op->adopted[0] == '\0')
		row->password = op->password;
	return TM__OUTCOME__DONE;
}

enum revocation logins_revoked_by(const Tm__ChangeAccount *op)
{
	if (op->sign_out)
		return REVOKES_ALL;
	return op->app_password == NULL && op->adopted[0] == '\0' ? REVOKES_PASSWORD
								  : REVOKES_NOTHING;
}

uint64_t logins_app_password_id(const Tm__AppPassword *app)
{
	return XXH64(app->hash, strlen(app->hash), 0);
}

const Tm__AppPassword *logins_find_app_password(const Tm__AccountRow *row, uint64_t id)
{
	for (size_t i = 0; i < row->n_app_passwords; i++)
		if (logins_app_password_id(row->app_passwords[i]) == id)
			return row->app_passwords[i];
	return NULL;
}

bool logins_are_refused(const Tm__AccountRow *row)
{
	return row->blocked[0] != '\0' || row->suspended != TM__SUSPENSION__NOT_SUSPENDED;
}

bool logins_scope_allows(Tm__LoginScope scope, bool sends)
{
	return scope == TM__LOGIN_SCOPE__SCOPE_ALL ||
	       scope == (sends ? TM__LOGIN_SCOPE__SCOPE_SEND_ONLY : TM__LOGIN_SCOPE__SCOPE_NO_SEND);
}

static bool row_has_scope(const Tm__AccountRow *row)
{
	for (size_t i = 0; row != NULL && i < row->n_app_passwords; i++)
		if (row->app_passwords[i]->scope != TM__LOGIN_SCOPE__SCOPE_ALL)
			return true;
	return row != NULL && row->scope != TM__LOGIN_SCOPE__SCOPE_ALL;
}

bool logins_op_has_scope(const Tm__Op *op)
{
	if (op->what_case == TM__OP__WHAT_CREATE_ACCOUNT)
		return row_has_scope(op->create_account->settings);
	if (op->what_case == TM__OP__WHAT_RESTORE_ACCOUNT)
		return row_has_scope(op->restore_account->row);
	if (op->what_case != TM__OP__WHAT_CHANGE_ACCOUNT)
		return false;
	const Tm__AppPassword *app = op->change_account->app_password;

	return op->change_account->set_scope ||
	       (app != NULL && app->scope != TM__LOGIN_SCOPE__SCOPE_ALL);
}

uint64_t logins_stamp(const Tm__AccountRow *row)
{
	return XXH64(&row->id, sizeof(row->id), account_credentials(row)) | 1;
}
