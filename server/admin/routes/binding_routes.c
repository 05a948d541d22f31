/* binding_routes.c
 *
 *	the row -> its entries -> the candidate's account -> the answer or the op */
#include "server/admin/routes/binding_routes.h"

#include "server/auth/binding.h"
#include "server/auth/binding_problems.h"
#include "server/front/name_read.h"
#include "storage/base/account_binding.h"
#include "storage/base/account_row.h"
#include "storage/base/logfmt.h"

enum binding_task { TASK_SHOW, TASK_REBIND, TASK_DETACH, TASK_CONFIRM };

/* In the arena of the pending request. */
struct binding_order {
	struct pending *pending;
	enum binding_task task;
	const Tm__AccountRow *row;
	bool trusts_absence;
	struct users_server server;
	bool is_missing;
	const char *candidate; /* the id that a rebind gives it; empty: none */
	const char *obstacle;  /* to a rebind; NULL: none */
};

void binding_add_json(json_t *account, const Tm__Binding *b)
{
	b = binding_or_empty(b);
	if (b->entry[0] != '\0')
		(void)json_object_set_new(account, "entry", json_string(b->entry));
	if (b->detached)
		(void)json_object_set_new(account, "detached", json_true());
	if (binding_has_departed(b)) {
		bool is_removed = b->removed_by[0] != '\0';

		(void)json_object_set_new(account, "departed",
					  json_pack("{s:s, s:s, s:I}", "how",
						    is_removed ? "removed" : "disabled", "server",
						    is_removed ? b->removed_by : b->disabled_by,
						    "time", (json_int_t)b->departed));
	}
}

static json_t *id_json(const char *id)
{
	return id[0] == '\0' ? json_null() : json_string(id);
}

/* The nodes report the problems again that remain. */
static void on_binding_changed(void *data, struct ask *a, const Tm__OpResult *r)
{
	static const char *const changes[] = { [TASK_REBIND] = "account rebound",
					       [TASK_DETACH] = "account detached",
					       [TASK_CONFIRM] = "departure confirmed" };
	const struct binding_order *o = data;
	struct pending *p = o->pending;

	if (r->outcome == TM__OUTCOME__NAME_EXISTS || r->outcome == TM__OUTCOME__CHANGED) {
		pending_error(p, HTTP_CONFLICT,
			      "the account is being restored, or another request has just changed "
			      "it or its entry; nothing was changed");
		return;
	}
	if (r->outcome == TM__OUTCOME__DONE) {
		struct binding_problems *problems = binding_problems_of(p->accounts->front);

		binding_problems_note(problems, BINDING_RESOLVED, p->key, "");
		if (o->is_missing) {
			binding_problems_note(problems, BINDING_RESOLVED, VANISHED_IN_SAMPLE, "");
			binding_problems_note(problems, BINDING_RESOLVED, VANISHED_IN_ROUND, "");
		}
	}
	p->change = changes[o->task];
	pending_changed(p, a, r);
}

static void confirm_departure(struct binding_order *o, struct ask *a)
{
	if (!o->is_missing) {
		pending_error(
			o->pending, HTTP_CONFLICT,
			account_is_bound(o->row)
				? "the account's entry is still in the LDAP directory"
				: "the account is not bound to an entry in the LDAP directory");
		return;
	}
	binding_ask_report(a, o->row->name, (account_id){ o->row->id }, o->row->binding->entry,
			   o->server)
		->removed = binding_verdict_of(true);
	ask_send_op(a, on_binding_changed, o);
}

static void carry_out_order(struct binding_order *o, struct ask *a)
{
	struct pending *p = o->pending;

	if (o->task == TASK_SHOW)
		pending_json(p, HTTP_OK,
			     json_pack("{s:s, s:o, s:b, s:o, s:s?}", "name", p->name, "entry",
				       id_json(account_binding(o->row)->entry), "missing",
				       o->is_missing, "candidate", id_json(o->candidate),
				       "obstacle", o->obstacle));
	else if (o->task == TASK_CONFIRM)
		confirm_departure(o, a);
	else if (o->obstacle != NULL)
		pending_error(p, HTTP_CONFLICT, o->obstacle);
	else
		binding_send_entry(a, o->row, o->candidate,
				   o->task == TASK_REBIND ? TM__CHANGE_BINDING__ACTION__REBIND
							  : TM__CHANGE_BINDING__ACTION__DETACH,
				   on_binding_changed, o);
}

static void on_account_of_candidate(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct binding_order *o = data;

	if (f->account == NULL && f->outcome != TM__OUTCOME__NO_ACCOUNT) {
		pending_failed(o->pending, f->outcome);
		return;
	}
	if (f->account != NULL && strcmp(f->account->name, o->row->name) != 0) {
		g_autofree char *text =
			g_strdup_printf("the entry with this name is bound to the account %s",
					account_current_name(f->account));

		o->obstacle = arena_strdup(ask_arena(a), span_str(text));
	}
	carry_out_order(o, a);
}

/* An entry that still exists keeps its account, even if another has the name. */
static void choose_candidate(struct binding_order *o, const struct entry_list *found)
{
	const struct user_entry *e = entry_list_find(found, account_binding(o->row)->entry);
	size_t count = 1;

	o->server = found->server;
	o->is_missing = account_is_bound(o->row) && e == NULL;
	if (e == NULL)
		e = entry_holding(found, account_current_name(o->row), "", &count);
	if (count == 1)
		o->candidate = arena_strdup(ask_arena(o->pending->ask), span_str(e->id));
	else
		o->obstacle = count == 0 ? "no entry in the LDAP directory has the account's name"
					 : "several entries in the LDAP directory have its name";
}

static void read_entries_for_order(struct binding_order *o);

static void on_entries_for_order(void *data, const struct users_answer *answer)
{
	struct binding_order *o = data;
	struct ask *a = o->pending->ask;

	if (answer->is_doubted && !o->trusts_absence) { /* No server is better. */
		o->trusts_absence = true;
		read_entries_for_order(o);
		return;
	}
	if (answer->said == USERS_YES)
		choose_candidate(o, answer->entries);
	if (answer->said != USERS_YES)
		pending_error(o->pending, HTTP_SERVICE_UNAVAILABLE, "no LDAP server answers");
	else if (o->candidate[0] != '\0')
		name_read(a, &(struct name_query){ .name = o->candidate }, on_account_of_candidate,
			  o);
	else
		carry_out_order(o, a);
	ask_release(a);
}

static void on_order_gone(void *data)
{
	struct pending *p = ((struct binding_order *)data)->pending;
	struct ask *a = p->ask;

	pending_failed(p, TM__OUTCOME__UNAVAILABLE);
	ask_release(a);
}

static void read_entries_for_order(struct binding_order *o)
{
	struct front *f = o->pending->accounts->front;
	struct entry_list *wanted = entry_list_new();

	entry_list_want(wanted, account_binding(o->row)->entry, account_current_name(o->row), NULL,
			0);
	users_ask(binding_directory(f),
		  &(struct users_question){ .about = USERS_ENTRIES,
					    .account = account_current_name(o->row),
					    .entries = wanted,
					    .trusts_absence = o->trusts_absence },
		  &(struct users_asker){ .loop = front_loop(f),
					 .done = on_entries_for_order,
					 .gone = on_order_gone,
					 .data = o });
	entry_list_unref(&wanted);
}

static void on_row_for_order(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct binding_order *o = data;

	if (f->account == NULL) {
		pending_failed(o->pending, f->outcome);
		return;
	}
	o->row = arena_copy_message(ask_arena(a), &f->account->base);
	if (o->task == TASK_DETACH || binding_directory(o->pending->accounts->front) == NULL) {
		carry_out_order(o, a);
		return;
	}
	ask_hold(a);
	read_entries_for_order(o);
}

static void begin_order(struct account_routes *a, struct request *r, enum binding_task task)
{
	struct pending *p = pending_about(a, r, r->name);

	if (p == NULL)
		return;
	struct binding_order *o = arena_alloc(ask_arena(p->ask), sizeof(*o));

	*o = (struct binding_order){ .pending = p, .task = task, .candidate = "" };
	(void)ask_read(p->ask, p->key, TM__READ__WHAT_ACCOUNT_ROW);
	ask_needs(p->ask, FEATURE_BINDING);
	ask_send_read(p->ask, on_row_for_order, o);
}

void binding_get(struct account_routes *a, struct request *r)
{
	begin_order(a, r, TASK_SHOW);
}

void binding_put(struct account_routes *a, struct request *r)
{
	begin_order(a, r, TASK_REBIND);
}

void binding_delete(struct account_routes *a, struct request *r)
{
	begin_order(a, r, TASK_DETACH);
}

void departure_post(struct account_routes *a, struct request *r)
{
	begin_order(a, r, TASK_CONFIRM);
}
