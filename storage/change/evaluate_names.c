#include "storage/change/evaluate_names.h"

#include "storage/base/account_key.h"
#include "storage/base/account_row.h"
#include "storage/base/idna.h"
#include "storage/change/domain_rows.h"
#include "storage/change/evaluate_directory.h"
#include "storage/change/evaluate_parts.h"

#include <string.h>

/* ---- name rows ---- */

/* Returns true unless the account with this key answers to it, or the op has to wait. */
static bool is_unused_as_key(struct evaluation *e, const char *name, enum evaluated *ret)
{
	const struct account *a = accounts_get(e->accounts, name, e->now_ms);

	if (a->state == ACCOUNT_LOADING) {
		e->needs_account = name;
		*ret = NEEDS_ACCOUNT;
	} else if (a->names_in_flight) {
		*ret = NEXT_BATCH;
	} else if (a->state == ACCOUNT_LOADED && account_answers_to(a->row, name)) {
		*ret = evaluated(e, TM__OUTCOME__NAME_EXISTS, "The account already exists");
	} else {
		return true;
	}
	return false;
}

bool eval_name_is_free(struct evaluation *e, const char *name, enum evaluated *ret)
{
	if (!is_unused_as_key(e, name, ret))
		return false;
	if (eval_directory_row(e, name_row_key(e->arena, name)) == NULL)
		return true;
	*ret = evaluated(e, TM__OUTCOME__NAME_EXISTS, "The name is in use");
	return false;
}

static void put_row(struct evaluation *e, const char *name, Tm__NameRow row)
{
	Tm__DirectoryRow entry = TM__DIRECTORY_ROW__INIT;

	if (row.created == 0)
		row.created = e->now;
	entry.name = &row;
	eval_directory_put(e, name_row_key(e->arena, name), &entry);
}

void eval_name_new_account(struct evaluation *e, const char *name)
{
	Tm__NameRow row = TM__NAME_ROW__INIT;

	row.key = e->op->account;
	put_row(e, name, row);
}

enum evaluated evaluate_put_name(struct evaluation *e, const Tm__PutName *op)
{
	const char *name = e->op->account;
	enum evaluated rc;

	if (!eval_knows(e, FEATURE_ALIASES) || op->row == NULL)
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	size_t bytes = tm__name_row__get_packed_size(op->row);

	if (strlen(name) > ACCOUNT_NAME_MAX_BYTES || bytes > DIRECTORY_ROW_MAX_BYTES)
		return evaluated(e, TM__OUTCOME__TOO_BIG, NULL);
	if (bytes + 2 * (size_t)DIRECTORY_KEY_MAX_BYTES > batch_room(e->batch))
		return NEXT_BATCH;
	if (!is_unused_as_key(e, name, &rc))
		return rc;
	const Tm__DirectoryRow *current = eval_directory_row(e, name_row_key(e->arena, name));

	if (op->expected != (current == NULL ? 0 : current->version))
		return evaluated(e, TM__OUTCOME__CHANGED, NULL);
	put_row(e, name, *op->row);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}

/* ---- the names in an account's row ---- */

/* Returns false if `name` is not a former name. */
static bool remove_former(Tm__AccountRow *row, const char *name)
{
	size_t count = row->n_former_names;

	row->n_former_names = 0;
	for (size_t i = 0; i < count; i++)
		if (strcmp(row->former_names[i], name) != 0)
			row->former_names[row->n_former_names++] = row->former_names[i];
	return row->n_former_names < count;
}

static bool have_same_domain(const char *a, const char *b)
{
	const char *x = strrchr(a, '@'), *y = strrchr(b, '@');

	return x != NULL && y != NULL && idna_same(x + 1, y + 1);
}

static Tm__Outcome rename_account(Tm__AccountRow *row, const Tm__ChangeNames *op, struct arena *a)
{
	char **former = arena_alloc(a, (row->n_former_names + 1) * sizeof(*former));

	if (op->version != row->names_version || row->suspended != TM__SUSPENSION__NOT_SUSPENDED ||
	    strcmp(op->rename_to, account_current_name(row)) == 0)
		return TM__OUTCOME__CHANGED;
	if (!remove_former(row, op->rename_to) && row->n_former_names >= FORMER_NAMES_MAX)
		return TM__OUTCOME__LIMIT;
	for (size_t i = 0; i < row->n_former_names; i++)
		former[i] = row->former_names[i];
	former[row->n_former_names++] = account_current_name(row);
	row->former_names = former;
	if (row->role == TM__ACCOUNT_ROLE__ROLE_DOMAIN_ADMIN &&
	    !have_same_domain(account_current_name(row), op->rename_to))
		row->role = TM__ACCOUNT_ROLE__ROLE_USER;
	row->current_name = arena_strdup(a, span_str(op->rename_to));
	return TM__OUTCOME__DONE;
}

static Tm__Outcome change_names(Tm__AccountRow *row, const Tm__ChangeNames *op, struct arena *a)
{
	if (op->rename_to[0] != '\0')
		return rename_account(row, op, a);
	if (op->release[0] != '\0')
		return remove_former(row, op->release) ? TM__OUTCOME__DONE
						       : TM__OUTCOME__NO_ACCOUNT;
	return account_answers_to(row, op->fence) ? TM__OUTCOME__NAME_EXISTS : TM__OUTCOME__DONE;
}

enum evaluated evaluate_change_names(struct evaluation *e, const Tm__ChangeNames *op)
{
	struct account *a;
	enum evaluated rc = eval_account(e, &a);

	if (a == NULL)
		return rc;
	if (!eval_knows(e, FEATURE_ALIASES))
		return evaluated(e, TM__OUTCOME__CANNOT, NULL);
	Tm__Record *r = eval_record(e, TM__RECORD__WHAT_ACCOUNT_CHANGED);
	Tm__AccountRow *row = arena_copy_message(e->arena, &a->row->base);
	Tm__Outcome outcome = change_names(row, op, e->arena);

	if (outcome != TM__OUTCOME__DONE)
		return evaluated(e, outcome, NULL);
	row->names_version++;
	r->account_changed->row = row;
	eval_touch_account(e, a, true);
	eval_add(e, r);
	return evaluated(e, TM__OUTCOME__DONE, NULL);
}
