/* account_rename.c: the steps of a rename (name_change.h).
 *
 *   1. Delete an outdated row of the new name, and read the account and its quota.
 *   2. Write the row that points from the new name to the account. The account does not answer yet.
 *   3. Change the account's row, with a reservation in the new domain. This is the commit.
 *   4. Refresh the members for both names.
 *
 * A crash before step 3 leaves the old name, and a row that the next user of the name or the name
 * sweep deletes. After step 3 it leaves the new name, and the sweep does step 4. */
#include "server/directory/members.h"
#include "server/directory/name_change.h"
#include "storage/base/account_binding.h"
#include "storage/base/account_key.h"
#include "storage/base/account_row.h"
#include "storage/base/crash_point.h"
#include "storage/base/quota.h"

/* Allocated in the arena of its ask. */
struct rename {
	char *key, *name;
	const Tm__AccountRow *checked; /* as the caller saw it */
	ask_op_then *then;
	void *data;
	bool is_taken; /* the new name has a row that is in use, perhaps by this account */
	Tm__AccountRow *account; /* before the rename */
	uint64_t quota;
	const char *old_name;
	Tm__OpResult *result; /* for the caller */
};

static void end_rename(const struct rename *r, struct ask *a, Tm__Outcome outcome)
{
	name_change_end(a, outcome, r->then, r->data);
}

/* The sweep makes up for a cleanup that has failed. */
static void on_cleaned_up(void *data, struct ask *a, const Tm__OpResult *result)
{
	const struct rename *r = data;

	(void)result;
	if (r->result == NULL)
		end_rename(r, a, TM__OUTCOME__DONE);
	else
		r->then(r->data, a, r->result);
}

static void on_new_refreshed(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct rename *r = data;

	(void)result;
	member_refresh(a, r->old_name, on_cleaned_up, r);
}

static void on_committed(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct rename *r = data;

	CRASH_POINT("name.committed");
	r->result = arena_copy_message(ask_arena(a), &result->base);
	if (result->outcome == TM__OUTCOME__DONE)
		member_refresh(a, r->name, on_new_refreshed, r);
	else if (result->outcome == TM__OUTCOME__UNKNOWN_FATE ||
		 result->outcome == TM__OUTCOME__UNAVAILABLE)
		on_cleaned_up(r, a, result);
	else
		name_vacate(a, r->name, on_cleaned_up, r);
}

static void commit(struct rename *r, struct ask *a)
{
	Tm__Op *op = ask_op(a, r->key, TM__OP__WHAT_CHANGE_NAMES);
	const struct member_change c = { .address = r->name,
					 .kind = TM__MEMBER_KIND__MEMBER_ACCOUNT,
					 .quota = r->quota,
					 .replaces = r->old_name };

	op->account_id = r->account->id;
	op->change_names->rename_to = r->name;
	op->change_names->version = r->account->names_version;
	ask_needs(a, FEATURE_ALIASES);
	member_send_change(a, &c, on_committed, r);
}

static void on_reserved(void *data, struct ask *a, const Tm__OpResult *result)
{
	CRASH_POINT("name.reserved");
	if (result->outcome == TM__OUTCOME__DONE)
		commit(data, a);
	else if (result->outcome == TM__OUTCOME__CHANGED ||
		 result->outcome == TM__OUTCOME__NAME_EXISTS)
		end_rename(data, a, TM__OUTCOME__NAME_EXISTS);
	else
		end_rename(data, a, TM__OUTCOME__UNAVAILABLE);
}

static void on_quota(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct rename *r = data;
	Tm__NameRow row = TM__NAME_ROW__INIT;

	if (f->quota == NULL) {
		end_rename(r, a, f->outcome);
		return;
	}
	r->quota = quota_of_row(f->quota->own).limit[QUOTA_BYTES];
	if (account_answers_to(r->account, r->name)) {
		commit(r, a);
		return;
	}
	row.key = r->key;
	name_ask_put(a, r->name, &row, 0);
	ask_send_op(a, on_reserved, r);
}

static void refuse_suspended(const struct rename *r, struct ask *a)
{
	static char text[] = "the account's domain is suspended";
	Tm__OpResult result = TM__OP_RESULT__INIT;

	result.outcome = TM__OUTCOME__DOMAIN_REFUSES;
	result.text = text;
	r->then(r->data, a, &result);
}

static bool is_checked_account(const struct rename *r, const Tm__AccountRow *row)
{
	return row->id == r->checked->id &&
	       strcmp(account_binding(row)->entry, account_binding(r->checked)->entry) == 0;
}

static void on_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct rename *r = data;

	if (f->account == NULL) {
		end_rename(r, a, f->outcome);
		return;
	}
	const Tm__AccountRow *row = r->account =
		arena_copy_message(ask_arena(a), &f->account->base);
	bool is_listed = account_answers_to(row, r->name);
	size_t former = row->n_former_names;

	r->old_name = account_current_name(row);
	if (!is_checked_account(r, row)) {
		end_rename(r, a, TM__OUTCOME__CHANGED);
	} else if (strcmp(r->old_name, r->name) == 0) {
		r->old_name = former > 0 ? row->former_names[former - 1] : r->name;
		member_refresh(a, r->name, on_new_refreshed, r);
	} else if (row->suspended != TM__SUSPENSION__NOT_SUSPENDED) {
		refuse_suspended(r, a);
	} else if (!is_listed && (r->is_taken || former >= FORMER_NAMES_MAX)) {
		end_rename(r, a, r->is_taken ? TM__OUTCOME__NAME_EXISTS : TM__OUTCOME__LIMIT);
	} else {
		(void)ask_read(a, r->key, TM__READ__WHAT_QUOTA);
		ask_send_read(a, on_quota, r);
	}
}

/* The account is read after the fence, which changes its names_version. */
static void on_vacated(void *data, struct ask *a, const Tm__OpResult *result)
{
	struct rename *r = data;

	r->is_taken = result->outcome == TM__OUTCOME__NAME_EXISTS;
	if (!r->is_taken && result->outcome != TM__OUTCOME__DONE) {
		end_rename(r, a, result->outcome);
		return;
	}
	(void)ask_read(a, r->key, TM__READ__WHAT_ACCOUNT_ROW);
	ask_send_read(a, on_account, r);
}

void account_rename(struct ask *a, const Tm__AccountRow *checked, const char *name,
		    ask_op_then *then, void *data)
{
	struct arena *arena = ask_arena(a);
	struct rename *r = arena_alloc(arena, sizeof(*r));

	*r = (struct rename){ .key = arena_strdup(arena, span_str(checked->name)),
			      .name = arena_strdup(arena, span_str(name)),
			      .checked = arena_copy_message(arena, &checked->base),
			      .then = then,
			      .data = data };
	name_vacate(a, r->name, on_vacated, r);
}
