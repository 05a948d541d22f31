#include "server/directory/name_change.h"

#include "server/directory/directory_ask.h"
#include "server/directory/domain_find.h"
#include "server/directory/member_names.h"
#include "server/directory/members.h"
#include "server/front/name_read.h"
#include "storage/base/account_binding.h"
#include "storage/base/account_row.h"
#include "storage/change/domain_rows.h"

#include <glib.h>

/* Allocated in the arena of its ask. */
struct name_task {
	char *name;
	ask_op_then *then;
	void *data;
	uint64_t version;        /* of the directory row */
	Tm__NameRow *row;        /* alias_put() */
	Tm__AccountRow *deleted; /* name_vacate_all() */
	size_t vacated;
	char *current_name; /* name_remove() */
};

static struct name_task *task_new(struct ask *a, const char *name, ask_op_then *then, void *data)
{
	struct name_task *t = arena_alloc(ask_arena(a), sizeof(*t));

	*t = (struct name_task){ .name = arena_strdup(ask_arena(a), span_str(name)),
				 .then = then,
				 .data = data };
	return t;
}

void name_change_end(struct ask *a, Tm__Outcome outcome, ask_op_then *then, void *data)
{
	Tm__OpResult result = TM__OP_RESULT__INIT;

	result.outcome = outcome;
	then(data, a, &result);
}

static void end_task(const struct name_task *t, struct ask *a, Tm__Outcome outcome)
{
	name_change_end(a, outcome, t->then, t->data);
}

void name_ask_put(struct ask *a, const char *name, const Tm__NameRow *row, uint64_t expected)
{
	Tm__PutName *op = ask_op(a, name, TM__OP__WHAT_PUT_NAME)->put_name;

	op->row = arena_copy_message(ask_arena(a), &row->base);
	op->expected = expected;
	ask_needs(a, FEATURE_ALIASES);
}

/* ---- outdated rows ---- */

/* CHANGED: another caller has deleted or replaced the row. The next write of the name finds out. */
static void on_row_deleted(void *data, struct ask *a, const Tm__OpResult *r)
{
	bool is_gone = r->outcome == TM__OUTCOME__DONE || r->outcome == TM__OUTCOME__CHANGED;

	end_task(data, a, is_gone ? TM__OUTCOME__DONE : TM__OUTCOME__UNAVAILABLE);
}

static void on_fenced(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct name_task *t = data;

	if (r->outcome != TM__OUTCOME__DONE && r->outcome != TM__OUTCOME__NO_ACCOUNT) {
		end_task(t, a,
			 r->outcome == TM__OUTCOME__NAME_EXISTS ? r->outcome
								: TM__OUTCOME__UNAVAILABLE);
		return;
	}
	directory_ask_change(a, t->name, name_row_key(ask_arena(a), t->name), t->version, NULL);
	ask_send_op(a, on_row_deleted, t);
}

static void on_row_to_vacate(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct name_task *t = data;
	const Tm__DirectoryRow *row = directory_row_of(f);

	if (row == NULL || row->name == NULL) {
		end_task(t, a, f->outcome);
	} else if (name_row_is_alias(row->name)) {
		end_task(t, a, TM__OUTCOME__NAME_EXISTS);
	} else {
		t->version = row->version;
		ask_op(a, row->name->key, TM__OP__WHAT_CHANGE_NAMES)->change_names->fence = t->name;
		ask_send_op(a, on_fenced, t);
	}
}

void name_vacate(struct ask *a, const char *name, ask_op_then *then, void *data)
{
	directory_ask_row(a, name, name_row_key(ask_arena(a), name));
	ask_send_read(a, on_row_to_vacate, task_new(a, name, then, data));
}

static void vacate_next(void *data, struct ask *a, const Tm__OpResult *r);

static void on_marked(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct name_task *t = data;

	(void)r;
	member_refresh(a, t->name, vacate_next, t);
}

/* The mark lets the operator erase the account by this name, which is no longer stored anywhere. */
static void on_vacated(void *data, struct ask *a, const Tm__OpResult *r)
{
	const Tm__DirectoryRow mark = TM__DIRECTORY_ROW__INIT;
	struct name_task *t = data;

	(void)r;
	directory_ask_change(a, t->name, DELETED_NAME_KEY, 0, &mark);
	ask_send_op(a, on_marked, t);
}

static void vacate_next(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct name_task *t = data;
	size_t at = t->vacated++;

	(void)r;
	if (at > t->deleted->n_former_names) {
		end_task(t, a, TM__OUTCOME__DONE);
		return;
	}
	t->name = at == 0 ? account_current_name(t->deleted) : t->deleted->former_names[at - 1];
	name_vacate(a, t->name, on_vacated, t);
}

void name_vacate_all(struct ask *a, const Tm__AccountRow *deleted, ask_op_then *then, void *data)
{
	struct name_task *t = task_new(a, "", then, data);

	t->deleted = arena_copy_message(ask_arena(a), &deleted->base);
	t->vacated = deleted->current_name[0] == '\0'; /* a key has no row */
	if (account_is_bound(deleted))
		name_vacate(a, deleted->binding->entry, vacate_next, t);
	else
		vacate_next(t, a, NULL);
}

/* ---- aliases ---- */

static void on_alias_put(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct name_task *t = data;

	if (r->outcome == TM__OUTCOME__CHANGED)
		end_task(t, a, TM__OUTCOME__NAME_EXISTS);
	else
		t->then(t->data, a, r);
}

static void on_alias_vacant(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct name_task *t = data;
	const struct member_change c = { .address = t->name,
					 .kind = TM__MEMBER_KIND__MEMBER_ALIAS };

	if (r->outcome != TM__OUTCOME__DONE) {
		end_task(t, a, r->outcome);
		return;
	}
	name_ask_put(a, t->name, t->row, 0);
	member_send_change(a, &c, on_alias_put, t);
}

void alias_put(struct ask *a, const char *name, const Tm__NameRow *row, uint64_t expected,
	       ask_op_then *then, void *data)
{
	if (expected != 0) {
		name_ask_put(a, name, row, expected);
		ask_send_op(a, then, data);
		return;
	}
	struct name_task *t = task_new(a, name, then, data);

	t->row = arena_copy_message(ask_arena(a), &row->base);
	name_vacate(a, name, on_alias_vacant, t);
}

/* ---- removing a name ---- */

static void remove_now(const struct name_task *t, struct ask *a)
{
	member_remove_name(a, t->name, member_send_change, t->then, t->data);
}

static void on_catch_all_changed(void *data, struct ask *a, const Tm__OpResult *r)
{
	if (r->outcome == TM__OUTCOME__DONE)
		remove_now(data, a);
	else
		end_task(data, a, TM__OUTCOME__UNAVAILABLE);
}

/* A catch-all holds addresses, so it would lose the account with the release of its former name. */
static void on_domain_of_former(void *data, struct ask *a, Tm__Outcome outcome,
				const Tm__DomainRow *found)
{
	struct name_task *t = data;
	Tm__DomainRow *row =
		domain_is_added(found) ? arena_copy_message(ask_arena(a), &found->base) : NULL;
	bool is_named = false;

	for (size_t i = 0; row != NULL && i < row->n_catch_all; i++) {
		if (g_ascii_strcasecmp(row->catch_all[i], t->name) != 0)
			continue;
		row->catch_all[i] = t->current_name;
		is_named = true;
	}
	if (outcome != TM__OUTCOME__DONE) {
		end_task(t, a, outcome);
	} else if (is_named) {
		Tm__ChangeDomain *op =
			ask_op(a, domain_home(ask_arena(a), row->name), TM__OP__WHAT_CHANGE_DOMAIN)
				->change_domain;

		op->name = row->name;
		op->set_catch_all = true;
		op->catch_all = row->catch_all;
		op->n_catch_all = row->n_catch_all;
		ask_send_op(a, on_catch_all_changed, t);
	} else {
		remove_now(t, a);
	}
}

static void on_name_to_remove(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct name_task *t = data;
	const char *domain = domain_of_address(ask_arena(a), t->name);

	if (f->account == NULL && f->outcome != TM__OUTCOME__NO_ACCOUNT) {
		end_task(t, a, f->outcome);
	} else if (f->account == NULL || domain == NULL) {
		remove_now(t, a);
	} else {
		t->current_name =
			arena_strdup(ask_arena(a), span_str(account_current_name(f->account)));
		domain_find(a, domain, on_domain_of_former, t);
	}
}

void name_remove(struct ask *a, const char *name, ask_op_then *then, void *data)
{
	name_read(a, &(struct name_query){ .name = name }, on_name_to_remove,
		  task_new(a, name, then, data));
}
