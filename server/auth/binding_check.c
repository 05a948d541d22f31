/* binding_check.c
 *
 *	the row -> its entries -> judge_account()
 *	  unbound   -> entry_account_find() -> judge_account() again, or only its status
 *	  orphan    -> a made-up id -> the removal
 *	  present   -> its status -> its name
 *	  missing   -> vanishing_weigh() -> the removal -> who has the name now */
#include "server/auth/binding_check.h"

#include "server/auth/account_name.h"
#include "server/auth/binding.h"
#include "server/auth/binding_problems.h"
#include "server/auth/entry_account.h"
#include "server/auth/entry_rename.h"
#include "server/auth/vanishing.h"
#include "server/config/config.h"
#include "server/front/name_read.h"
#include "storage/base/account_binding.h"
#include "storage/base/account_row.h"
#include "storage/base/logfmt.h"

struct account_comparison {
	struct front *front;
	struct binding_request request;
	struct arena arena;
	const Tm__AccountRow *row;
	const char *name, *used_name; /* the row's current name, and one that it answers to */
	const char *orphan_id;
	struct entry_list *wanted, *found;
	const struct user_entry *entry; /* in `found`: its own, or the one that has its name */
	bool has_only_own_names;        /* `found` answers `wanted`, and not a larger request */
	bool has_weighed, has_problem;
	struct binding_result result;
};

static void free_comparison(struct account_comparison *c)
{
	entry_list_unref(&c->wanted);
	entry_list_unref(&c->found);
	arena_free(&c->arena);
	g_free(c);
}

static void finish_comparison(struct account_comparison *c, enum binding_finding finding)
{
	c->result.finding = finding;
	if (!c->has_problem && finding != BINDING_UNKNOWN)
		binding_problems_clear(binding_problems_of(c->front), c->request.key);
	if (c->request.done != NULL)
		c->request.done(c->request.data, &c->result);
	free_comparison(c);
}

static void on_comparison_gone(void *data)
{
	struct account_comparison *c = data;

	if (c->request.gone != NULL)
		c->request.gone(c->request.data);
	free_comparison(c);
}

/* Frees `text`. */
static void note_problem(struct account_comparison *c, enum binding_problem kind, char *text)
{
	binding_problems_note(binding_problems_of(c->front), kind, c->request.key, text);
	c->has_problem = true;
	g_free(text);
}

static void take_row(struct account_comparison *c, const Tm__AccountRow *row)
{
	c->row = arena_copy_message(&c->arena, &row->base);
	c->name = account_current_name(c->row);
	c->used_name = c->request.used_name != NULL && account_answers_to(row, c->request.used_name)
			       ? c->request.used_name
			       : c->name;
}

static bool may_lift(const struct account_comparison *c, const char *reporter)
{
	return binding_may_lift(reporter, c->found->server.name, c->found->server.is_first);
}

/* ---- the entry is there ---- */

static void note_reused_names(struct account_comparison *c)
{
	for (size_t i = 0; !c->has_problem && i < c->row->n_former_names; i++) {
		const char *former = c->row->former_names[i];

		if (entry_holding(c->found, former, c->entry->id, NULL) != NULL)
			note_problem(c, BINDING_FORMER_NAME,
				     g_strdup_printf("%s (now %s)", former, c->name));
	}
}

static void finish_present(struct account_comparison *c)
{
	const Tm__Binding *b = account_binding(c->row);

	if (!account_is_bound(c->row)) {
		finish_comparison(c, BINDING_NONE);
		return;
	}
	note_reused_names(c);
	c->result.entry = b->entry;
	c->result.name = c->entry->name;
	c->result.is_name_doubtful = !entry_has_address(c->entry, c->used_name) &&
				     entry_holding(c->found, c->used_name, b->entry, NULL) != NULL;
	if (!may_lift(c, b->removed_by)) {
		finish_comparison(c, BINDING_REMOVED);
		return;
	}
	witnesses_add(users_witnesses(binding_directory(c->front)), b->entry, c->name);
	finish_comparison(c, c->entry->is_disabled || !may_lift(c, b->disabled_by)
				     ? BINDING_DISABLED
				     : BINDING_PRESENT);
}

static void on_name_followed(void *data, bool is_renamed, const char *obstacle)
{
	struct account_comparison *c = data;

	c->result.has_changed = c->result.has_changed || is_renamed;
	if (obstacle != NULL)
		note_problem(
			c, BINDING_NOT_RENAMED,
			g_strdup_printf("%s to %s, because %s", c->name, c->entry->name, obstacle));
	finish_present(c);
}

/* A replica that lags behind must not undo a rename. */
static bool needs_rename(const struct account_comparison *c)
{
	g_autofree char *name = binding_normal_name(c->entry->name);
	bool is_former = name != NULL && account_answers_to(c->row, name);

	return account_is_bound(c->row) && !entry_has_address(c->entry, c->name) &&
	       may_lift(c, c->row->binding->removed_by) &&
	       (!is_former || c->found->server.is_first);
}

static void follow_name(struct account_comparison *c)
{
	if (needs_rename(c))
		entry_rename(c->front, c->row, c->entry->name, on_name_followed, c);
	else
		finish_present(c);
}

static void on_status_reported(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct account_comparison *c = data;

	(void)a;
	if (r->outcome != TM__OUTCOME__DONE) {
		finish_comparison(c, c->entry->is_disabled ? BINDING_DISABLED : BINDING_UNKNOWN);
		return;
	}
	binding_log_status(c->name, c->entry->is_disabled ? "disabled" : "enabled");
	c->result.has_changed = true;
	follow_name(c);
}

static void follow_status(struct account_comparison *c)
{
	const Tm__Binding *b = account_binding(c->row);
	bool is_disabled = c->entry->is_disabled;
	bool is_back =
		account_is_bound(c->row) && b->removed_by[0] != '\0' && may_lift(c, b->removed_by);
	bool differs = is_back || binding_status_differs(c->row, is_disabled, c->found->server);

	binding_problems_note_entry(binding_problems_of(c->front), c->entry);
	if (!differs) {
		follow_name(c);
		return;
	}
	struct ask *a = ask_new(front_loop(c->front));
	Tm__ChangeBinding *op =
		binding_ask_report(a, c->request.key, c->request.id, b->entry, c->found->server);

	op->disabled = binding_verdict_of(is_disabled);
	if (is_back)
		op->removed = binding_verdict_of(false);
	ask_send_op(a, on_status_reported, c);
}

/* ---- the entry is missing ---- */

static void on_account_of_heir(void *data, enum entry_account how, const Tm__AccountRow *row)
{
	struct account_comparison *c = data;
	g_autofree char *name = binding_normal_name(c->entry->name);

	if (how == ENTRY_UNAVAILABLE ||
	    (how == ENTRY_BOUND && account_binding(row)->removed_by[0] != '\0')) {
		finish_comparison(c, BINDING_REPLACED);
	} else if (how == ENTRY_NAME_TAKEN) {
		if (strcmp(row->name, c->request.key) == 0)
			note_problem(c, BINDING_NEWCOMER, g_strdup(name));
		finish_comparison(c, BINDING_REPLACED);
	} else {
		c->result.name = how == ENTRY_BOUND ? account_current_name(row) : name;
		finish_comparison(c, c->result.name != NULL ? BINDING_INHERITED : BINDING_REMOVED);
	}
}

/* ldap.filter may also find an entry by an attribute that is not among its addresses. */
static size_t find_holders(struct account_comparison *c)
{
	size_t count = 0;

	c->entry = entry_holding(c->found, c->used_name, "", &count);
	if (count == 0 && c->has_only_own_names && c->row->n_former_names == 0 &&
	    c->found->entries->len == 1) {
		c->entry = entry_list_at(c->found, 0);
		count = 1;
	}
	return count;
}

static void find_heir(struct account_comparison *c)
{
	size_t count = find_holders(c);

	if (count == 1)
		entry_account_find(
			c->front, c->entry->id, c->entry->name, c->entry->addresses, true,
			&(struct entry_requester){ on_account_of_heir, on_comparison_gone, c });
	else
		finish_comparison(c, count == 0 ? BINDING_REMOVED : BINDING_REPLACED);
}

/* If the removal cannot be recorded, it still applies to this request. */
static void on_removal_reported(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct account_comparison *c = data;

	(void)a;
	if (r->outcome == TM__OUTCOME__CHANGED) {
		finish_comparison(c, BINDING_UNKNOWN);
		return;
	}
	if (r->outcome == TM__OUTCOME__DONE)
		binding_log_status(c->name, "removed");
	c->result.has_changed = true;
	find_heir(c);
}

static void judge_account(struct account_comparison *c);

static void on_weighed(void *data, enum vanishing how, const struct entry_list *found)
{
	struct account_comparison *c = data;

	if (how != VANISHING_FEW) {
		finish_comparison(c, BINDING_UNKNOWN);
		return;
	}
	c->has_weighed = true;
	if (c->found == NULL || c->found->server.name != found->server.name ||
	    entry_list_find(found, c->row->binding->entry) != NULL) {
		entry_list_unref(&c->found);
		c->found = entry_list_ref(found);
		c->has_only_own_names = false;
	}
	judge_account(c);
}

static void weigh_absence(struct account_comparison *c)
{
	c->result.is_name_doubtful = true;
	if (binding_problems_has(binding_problems_of(c->front), BINDING_VANISHED))
		finish_comparison(c, BINDING_UNKNOWN);
	else
		vanishing_weigh(c->front, c->wanted,
				&(struct vanishing_requester){ on_weighed, on_comparison_gone, c });
}

static void report_removal(struct account_comparison *c, struct ask *a, const char *entry)
{
	binding_ask_report(a, c->request.key, c->request.id, entry, c->found->server)->removed =
		binding_verdict_of(true);
	ask_send_op(a, on_removal_reported, c);
}

static void judge_absence(struct account_comparison *c)
{
	if (c->row->binding->removed_by[0] != '\0') {
		find_heir(c);
	} else if (!front_config(c->front)->users.follow_userdb && find_holders(c) == 0) {
		finish_comparison(c, BINDING_NONE);
	} else if (!c->has_weighed) {
		weigh_absence(c);
	} else {
		report_removal(c, ask_new(front_loop(c->front)), c->row->binding->entry);
	}
}

/* ---- the first sight ---- */

static void on_account_of_entry(void *data, enum entry_account how, const Tm__AccountRow *row)
{
	struct account_comparison *c = data;

	if (how == ENTRY_BOUND && strcmp(row->name, c->request.key) == 0 &&
	    row->id == c->request.id.v) {
		take_row(c, row);
		c->result.has_changed = true;
	} else if (how == ENTRY_BOUND || how == ENTRY_AMBIGUOUS) {
		note_problem(c, BINDING_AMBIGUOUS,
			     g_strdup_printf("%s (the entry %s)", c->name, c->entry->name));
	}
	follow_status(c);
}

/* With these options, the account is already closed, so the binding locks no user out. Without
 * witnesses, the server may be empty. */
bool binding_may_be_orphan(const struct front *f, int64_t last_login)
{
	const struct config *c = front_config(f);

	if (last_login == 0 || !c->users.follow_userdb || c->users.dovecot_find != NULL ||
	    binding_problems_has(binding_problems_of(f), BINDING_VANISHED))
		return false;
	struct entry_list *witnesses = witnesses_except(users_witnesses(binding_directory(f)), "");
	bool has_witnesses = witnesses->entries->len > 0;

	entry_list_unref(&witnesses);
	return has_witnesses;
}

static bool is_orphan(const struct account_comparison *c)
{
	return c->has_only_own_names && c->found->entries->len == 0 && c->found->server.is_first &&
	       account_is_bindable(c->row) && binding_may_be_orphan(c->front, c->row->last_login);
}

static void on_orphan_bound(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct account_comparison *c = data;

	if (r->outcome == TM__OUTCOME__DONE)
		report_removal(c, a, c->orphan_id);
	else
		finish_comparison(c, BINDING_UNKNOWN);
}

static void bind_orphan(struct account_comparison *c)
{
	g_autofree char *uuid = g_uuid_string_random();
	g_autofree char *id = g_strconcat("entryuuid/", uuid, NULL);

	c->orphan_id = arena_strdup(&c->arena, span_str(id));
	binding_send_entry(ask_new(front_loop(c->front)), c->row, id,
			   TM__CHANGE_BINDING__ACTION__BIND, on_orphan_bound, c);
}

/* An account that only has a further address of an entry, and that no user has opened, may be
 * meant for someone else. The entry's user binds it by logging in. */
static void judge_unbound(struct account_comparison *c)
{
	size_t count = 0;

	c->entry = entry_holding(c->found, c->name, "", &count);
	if (is_orphan(c)) {
		bind_orphan(c);
		return;
	}
	if (count != 1) {
		finish_comparison(c, BINDING_NONE);
		return;
	}
	g_autofree char *name = binding_normal_name(c->entry->name);
	bool has_entry_name = name != NULL && account_name_same(name, c->name);

	if (c->entry->id[0] == '\0' || !account_is_bindable(c->row))
		follow_status(c);
	else
		entry_account_find(
			c->front, c->entry->id, c->entry->name, c->entry->addresses,
			has_entry_name || c->row->last_login != 0,
			&(struct entry_requester){ on_account_of_entry, on_comparison_gone, c });
}

/* ---- the beginning ---- */

static void judge_account(struct account_comparison *c)
{
	c->entry = entry_list_find(c->found, account_binding(c->row)->entry);
	if (c->entry != NULL)
		follow_status(c);
	else if (account_is_bound(c->row))
		judge_absence(c);
	else
		judge_unbound(c);
}

static void on_entries_of_account(void *data, const struct users_answer *a)
{
	struct account_comparison *c = data;

	if (a->said == USERS_YES) {
		c->found = entry_list_ref(a->entries);
		c->has_only_own_names = true;
		judge_account(c);
	} else if (a->is_doubted && account_is_bound(c->row)) {
		weigh_absence(c); /* The witnesses may be out of date. */
	} else {
		finish_comparison(c, BINDING_UNKNOWN);
	}
}

static void on_compared_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct account_comparison *c = data;
	const Tm__AccountRow *row = f->account;

	(void)a;
	if (row == NULL || row->id != c->request.id.v || front_is_stopping(c->front)) {
		finish_comparison(c, BINDING_UNKNOWN);
		return;
	}
	take_row(c, row);
	if (!account_is_external(row) || row->restoring || binding_exempts(c->front, c->name)) {
		finish_comparison(c, BINDING_NONE);
		return;
	}
	entry_list_want(c->wanted, account_binding(row)->entry, c->name, row->former_names,
			row->n_former_names);
	/* It may have been bound since then, or ldap.filter may find it by another attribute. */
	if (c->found != NULL && entry_list_find(c->found, account_binding(row)->entry) == NULL &&
	    (account_is_bound(row) || entry_holding(c->found, c->name, "", NULL) == NULL))
		entry_list_unref(&c->found);
	if (c->found != NULL) {
		judge_account(c);
		return;
	}
	users_ask(binding_directory(c->front),
		  &(struct users_question){ .about = USERS_ENTRIES,
					    .account = c->name,
					    .entries = c->wanted,
					    .login = c->request.login },
		  &(struct users_asker){ .loop = front_loop(c->front),
					 .done = on_entries_of_account,
					 .gone = on_comparison_gone,
					 .data = c });
}

void binding_check(struct front *f, const struct binding_request *request)
{
	struct account_comparison *c = g_new(struct account_comparison, 1);

	*c = (struct account_comparison){ .front = f,
					  .request = *request,
					  .wanted = entry_list_new() };
	arena_init(&c->arena);
	c->request.key = arena_strdup(&c->arena, span_str(request->key));
	if (request->used_name != NULL)
		c->request.used_name = arena_strdup(&c->arena, span_str(request->used_name));
	if (request->found != NULL)
		c->found = entry_list_ref(request->found);
	name_read_key(ask_new(front_loop(f)), request->key, &(struct name_query){ 0 },
		      on_compared_row, c);
}
