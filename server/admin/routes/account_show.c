/* account_show.c: one question after the other: steps[]. Each step puts what it learns into the
 * answer, and ends with next(). */
#include "server/admin/routes/account_show.h"

#include "server/admin/pending.h"
#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/audit_json.h"
#include "server/admin/reports/node_poll.h"
#include "server/admin/reports/quota_json.h"
#include "server/admin/reports/scope_json.h"
#include "server/admin/reports/sending_report.h"
#include "server/admin/reports/show_folders.h"
#include "server/admin/reports/show_happened.h"
#include "server/admin/reports/show_history.h"
#include "server/admin/reports/show_odd.h"
#include "server/admin/reports/show_push.h"
#include "server/admin/restrictions.h"
#include "server/admin/routes/app_password_routes.h"
#include "server/admin/routes/binding_routes.h"
#include "server/admin/routes/factor_routes.h"
#include "server/admin/routes/forwarding_routes.h"
#include "server/admin/routes/pause_routes.h"
#include "server/admin/routes/provider_link_routes.h"
#include "server/admin/routes/rename_routes.h"
#include "server/admin/routes/role_route.h"
#include "server/admin/routes/secure_route.h"
#include "server/auth/mail_name.h"
#include "server/config/config.h"
#include "server/config/namespaces.h"
#include "server/dialog/meters.h"
#include "server/directory/directory_ask.h"
#include "server/front/account_entry.h"
#include "server/front/activity.h"
#include "server/front/front.h"
#include "server/front/name_read.h"
#include "server/sieve/forwarding.h"
#include "server/sieve/script_list.h"
#include "storage/base/account_row.h"
#include "storage/base/err.h"
#include "storage/change/push_rows.h"

#include <string.h>

enum { SHOW_PEOPLE_MAX = 50 }; /* who are asked whether they see what is shared */

/* Who shares something with the account. */
struct person {
	char *key;
	char *name; /* the current one, once its row is read */
	bool receives, gives;
	Tm__Asker *asker; /* NULL: there is no such account */
};

struct show {
	struct pending *pending;
	struct admin_user user; /* who wants to see it */
	struct node_choice nodes;
	json_t *missing; /* nodes that have not answered */
	json_t *to;
	Tm__Asker *asker; /* the account itself */
	Tm__MailboxList *list;
	struct person *people;
	size_t person_count, person;
	bool has_history, has_tried_short_name;
	Tm__AccountRow *row;
	struct show_history *history; /* while it is read */
	uint32_t restores;            /* push subscriptions from before these are paused */
	unsigned step;
};

static void next(struct show *s);

static struct arena *arena_of(const struct show *s)
{
	return ask_arena(s->pending->ask);
}

static void set(struct show *s, const char *key, json_t *value)
{
	(void)json_object_set_new(s->to, key, value);
}

static void fail(struct show *s, Tm__Outcome outcome)
{
	json_decref(s->to);
	json_decref(s->missing);
	pending_failed(s->pending, outcome);
}

/* ---- the account's row ---- */

static Tm__Asker *asker_of(struct show *s, const Tm__AccountRow *row)
{
	Tm__Asker *a = arena_alloc(arena_of(s), sizeof(*a));

	tm__asker__init(a);
	a->account = row->id;
	a->name = arena_strdup(arena_of(s), span_str(row->name));
	a->groups = arena_alloc(arena_of(s), (row->n_groups + 1) * sizeof(*a->groups));
	for (size_t i = 0; i < row->n_groups; i++)
		a->groups[a->n_groups++] = arena_strdup(arena_of(s), span_str(row->groups[i]));
	return a;
}

static void on_row(void *data, struct ask *a, const Tm__ReadFrame *f);

/* People say their mail address. The account behind it is of no domain, or of another. */
static bool take_short_name(struct show *s)
{
	struct pending *p = s->pending;

	if (s->user.right == ADMIN_DOMAIN || s->has_tried_short_name)
		return false;
	s->has_tried_short_name = true;
	struct span name =
		mail_name_short(front_config(front_of(p->accounts->loop)), span_str(p->name));

	if (name.at == NULL)
		return false;
	name_read(p->ask, &(struct name_query){ .name = arena_strdup(arena_of(s), name) }, on_row,
		  s);
	return true;
}

/* Lists what the user cannot change in this account although the role would allow it, so that the
 * console offers no control in vain. Returns NULL if there is nothing. */
static json_t *locks_json(const struct show *s, const Tm__AccountRow *row)
{
	const struct pending *p = s->pending;
	bool is_domain = s->user.right == ADMIN_DOMAIN;
	bool is_blocked = is_domain && restrictions_has_operator_block(row);
	const struct {
		const char *name;
		bool applies;
	} locks[] = {
		{ "account", (is_domain || s->user.right == ADMIN_SUPPORT) &&
				     pending_is_privileged(p->accounts, p->name) },
		{ "access", is_blocked },
		{ "scope", is_blocked || (is_domain && restrictions_has_operator_scope(row)) },
		{ "name", is_blocked || row->suspended != TM__SUSPENSION__NOT_SUSPENDED ||
				  !rename_is_possible(p, row) },
		{ "second-factor", s->user.right == ADMIN_SUPPORT && row->second_factor != NULL &&
					   !secure_support_may_remove_factor(p->accounts, row) },
	};
	json_t *names = NULL;

	for (size_t i = 0; i < G_N_ELEMENTS(locks); i++) {
		if (locks[i].applies && names == NULL)
			names = json_array();
		if (locks[i].applies)
			(void)json_array_append_new(names, json_string(locks[i].name));
	}
	return names;
}

static void on_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct show *s = data;
	const Tm__AccountRow *row = f->account;

	(void)a;
	if (f->outcome == TM__OUTCOME__NO_ACCOUNT && take_short_name(s))
		return;
	if (f->outcome != TM__OUTCOME__DONE || row == NULL) {
		fail(s, f->outcome);
		return;
	}
	const struct router *router = front_router(front_of(s->pending->accounts->loop));

	s->row = arena_copy_message(arena_of(s), &row->base);
	s->pending->key = s->row->name;
	s->pending->name = account_current_name(s->row);
	set(s, "name", json_string(s->pending->name));
	set(s, "renamed", json_boolean(row->current_name[0] != '\0'));
	set(s, "former_names", admin_json_strings(row->former_names, row->n_former_names));
	s->asker = asker_of(s, row);
	s->has_history = router_remembers(router);
	set(s, "partition", json_integer(router_partition(router, s->pending->key).v));
	set(s, "id", json_integer((json_int_t)row->id));
	set(s, "created", json_integer(row->created));
	if (row->origin[0] != '\0') {
		set(s, "origin", json_string(row->origin));
		set(s, "restoring", json_boolean(row->restoring));
	}
	set(s, "password", json_boolean(row->n_verifiers > 0 || row->hash[0] != '\0'));
	set(s, "password_set", admin_json_or_null(row->password_set));
	set(s, "password_set_by", audit_person_json(row->password_set_by));
	set(s, "password_last_used", admin_json_or_null(row->password_used));
	set(s, "secured", admin_json_or_null(row->secured));
	set(s, "suspended", json_boolean(row->suspended != TM__SUSPENSION__NOT_SUSPENDED));
	set(s, "blocked", row->blocked[0] == '\0' ? json_null() : json_string(row->blocked));
	binding_add_json(s->to, row->binding);
	set(s, "pause_forwarding", json_boolean(row->block_pauses));
	set(s, "paused", pause_names_json(row->paused));
	set(s, "second_factor", factor_json(row));
	set(s, "provider_link", provider_link_json(row));
	set(s, "locked", locks_json(s, row));
	set(s, "role", json_string(role_name(row->role)));
	set(s, "queue", json_boolean(row->queue != NULL));
	set(s, "networks", admin_json_strings(row->networks, row->n_networks));
	set(s, "scope", json_string(scope_name(row->scope)));
	set(s, "groups", admin_json_strings(row->groups, row->n_groups));
	set(s, "app_passwords", app_passwords_json(row));
	next(s);
}

static void ask_row(struct show *s)
{
	(void)ask_read(s->pending->ask, s->pending->key, TM__READ__WHAT_ACCOUNT_ROW);
	ask_send_read(s->pending->ask, on_row, s);
}

/* ---- quota ---- */

static void on_quota(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct show *s = data;

	(void)a;
	if (f->outcome != TM__OUTCOME__DONE || f->quota == NULL) {
		fail(s, f->outcome);
		return;
	}
	set(s, "quota", quota_json(s->pending->name, f->quota));
	next(s);
}

static void ask_quota(struct show *s)
{
	(void)ask_read(s->pending->ask, s->pending->key, TM__READ__WHAT_QUOTA);
	ask_needs(s->pending->ask, FEATURE_QUOTAS);
	ask_send_read(s->pending->ask, on_quota, s);
}

/* ---- sending limits ---- */

static void on_sending(void *data, Tm__Outcome outcome, json_t *report)
{
	(void)outcome;
	if (report != NULL)
		set(data, "sending", report);
	next(data);
}

static void ask_sending(struct show *s)
{
	sending_report_read(s->pending, NULL, on_sending, s);
}

/* ---- folders ---- */

static struct person *find_person(const struct show *s, const char *key)
{
	for (size_t i = 0; i < s->person_count; i++)
		if (strcmp(s->people[i].key, key) == 0)
			return &s->people[i];
	return NULL;
}

static struct person *person_of(struct show *s, const char *name)
{
	struct person *known = find_person(s, name);

	if (known != NULL)
		return known;
	if (s->person_count == SHOW_PEOPLE_MAX || strcmp(name, s->pending->key) == 0)
		return NULL;
	struct person *p = &s->people[s->person_count++];
	p->name = p->key = arena_strdup(arena_of(s), span_str(name));
	return p;
}

static bool is_account(const char *identifier)
{
	return strchr("$-", identifier[0]) == NULL && strcmp(identifier, "anyone") != 0;
}

static void find_people(struct show *s)
{
	struct person *p;

	s->people = arena_zalloc(arena_of(s), SHOW_PEOPLE_MAX * sizeof(*s->people));
	for (size_t i = 0; i < s->list->n_mailboxes; i++) {
		const Tm__RightsRow *row = s->list->mailboxes[i]->others;

		for (size_t k = 0; row != NULL && k < row->n_entries; k++)
			if (is_account(row->entries[k]->identifier) &&
			    (p = person_of(s, row->entries[k]->identifier)) != NULL)
				p->receives = true;
	}
	for (size_t i = 0; i < s->list->n_owners; i++)
		if ((p = person_of(s, s->list->owners[i])) != NULL)
			p->gives = true;
}

static void on_list(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct show *s = data;

	(void)a;
	if (f->outcome != TM__OUTCOME__DONE || f->list == NULL) {
		fail(s, f->outcome);
		return;
	}
	s->list = arena_copy_message(arena_of(s), &f->list->base);
	set(s, "folders", show_folders(s->list));
	find_people(s);
	next(s);
}

static void send_list(struct show *s, const char *account, ask_read_then *then)
{
	Tm__ListMailboxes *what = ask_read(s->pending->ask, account, TM__READ__WHAT_LIST)->list;

	what->status = account == s->pending->key;
	what->rights = true;
	ask_needs(s->pending->ask, FEATURE_SEEN);
	ask_send_read(s->pending->ask, then, s);
}

static void ask_list(struct show *s)
{
	send_list(s, s->pending->key, on_list);
}

static void on_queue(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct show *s = data;

	(void)a;
	if (f->outcome != TM__OUTCOME__DONE || f->accounts == NULL ||
	    f->accounts->n_accounts == 0) {
		fail(s, f->outcome == TM__OUTCOME__DONE ? TM__OUTCOME__NO_ACCOUNT : f->outcome);
		return;
	}
	const Tm__ListedAccount *queue = f->accounts->accounts[0];
	json_t *folders = json_array();

	for (size_t i = 0; i < queue->n_queue_folders; i++) {
		const Tm__QueueFolder *one = queue->queue_folders[i];

		(void)json_array_append_new(folders,
					    json_pack("{s:s, s:I, s:o}", "name", one->name, "jobs",
						      (json_int_t)one->jobs, "oldest",
						      admin_json_or_null(one->oldest)));
	}
	set(s, "queue_folders", folders);
	next(s);
}

static void ask_queue(struct show *s)
{
	struct pending *p = s->pending;

	if (s->row->queue == NULL) {
		next(s);
		return;
	}
	Tm__Read *read = ask_read(p->ask, NULL, TM__READ__WHAT_ACCOUNTS);

	read->partition = router_partition(front_router(front_of(p->accounts->loop)), p->key).v;
	read->accounts->keys = &p->key;
	read->accounts->n_keys = 1;
	read->accounts->queue_folders = true;
	ask_send_read(p->ask, on_queue, s);
}

/* ---- people ---- */

static void ask_person(struct show *s);

static struct shown_owner owner_of(const struct show *s, const char *account, const char *name,
				   const Tm__MailboxList *list)
{
	const struct config *c = front_config(front_of(s->pending->accounts->loop));
	bool public = c != NULL && config_strings_has(&c->sharing.accounts, account);

	return (struct shown_owner){
		.account = account,
		.name = name,
		.above = public ? NAMESPACE_SHARED : NAMESPACE_OTHERS,
		.sharing = c == NULL || c->sharing.with != CONFIG_SHARING_NOBODY,
		.list = list,
	};
}

/* What people of other domains have declined or subscribed to is no business of this one. */
static bool may_know(const struct show *s, const struct person *p)
{
	return s->user.right != ADMIN_DOMAIN || admin_user_has(&s->user, span_str(p->name));
}

static void put_person(struct show *s, const struct person *p, const Tm__MailboxList *list)
{
	const Tm__MailboxList none = TM__MAILBOX_LIST__INIT;
	const struct viewer me = { s->asker, s->list };
	const struct viewer other = { p->asker, list == NULL ? &none : list };
	const struct shown_owner mine = owner_of(s, s->pending->key, s->pending->name, s->list);
	const struct shown_owner theirs = owner_of(s, p->key, p->name, other.list);

	if (p->receives && may_know(s, p))
		show_guest(json_object_get(s->to, "folders"), &mine, p->key, &other);
	if (p->gives)
		show_received(json_object_get(s->to, "shared_by_others"), &theirs, &me);
}

/* Replaces the keys in the lists of guests with the current names. */
static void name_guests(struct show *s)
{
	json_t *folder, *share;
	size_t i, k;

	json_array_foreach (json_object_get(s->to, "folders"), i, folder) {
		json_array_foreach (json_object_get(folder, "shared_with"), k, share) {
			json_t *who = json_object_get(share, "who");
			const struct person *p = find_person(s, json_string_value(who));

			if (p != NULL)
				(void)json_string_set(who, p->name);
		}
	}
}

/* Who cannot be asked now is left out: the rest is worth telling. */
static void on_person(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct show *s = data;
	const struct person *p = &s->people[s->person++];

	(void)a;
	if (f->outcome == TM__OUTCOME__DONE || f->outcome == TM__OUTCOME__NO_ACCOUNT)
		put_person(s, p, f->list);
	ask_person(s);
}

static void on_person_row(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct show *s = data;
	struct person *p = &s->people[s->person];

	if (f->outcome == TM__OUTCOME__DONE && f->account != NULL) {
		p->asker = asker_of(s, f->account);
		p->name = arena_strdup(arena_of(s), span_str(account_current_name(f->account)));
		send_list(s, p->key, on_person);
	} else {
		on_person(s, a, f);
	}
}

static void ask_person(struct show *s)
{
	if (s->person == s->person_count) {
		name_guests(s);
		next(s);
		return;
	}
	(void)ask_read(s->pending->ask, s->people[s->person].key, TM__READ__WHAT_ACCOUNT_ROW);
	ask_send_read(s->pending->ask, on_person_row, s);
}

static void ask_people(struct show *s)
{
	set(s, "shared_by_others", json_array());
	if (s->user.right == ADMIN_SELF) /* the user's own page does not show shares */
		s->person_count = 0;
	ask_person(s);
}

/* ---- scripts ---- */

static void put_scripts(struct show *s, const Tm__ListedEntry *e)
{
	json_t *to = json_object_get(s->to, "scripts");
	struct script_list list;

	script_list_parse(span_of((const char *)e->value.data, e->value.len), &list);
	for (size_t i = 0; i < list.count; i++)
		(void)json_array_append_new(
			to,
			json_pack("{s:o, s:I, s:b}", "name",
				  json_stringn(list.at[i].name.at, list.at[i].name.bytes), "bytes",
				  (json_int_t)list.at[i].bytes, "active", list.at[i].active));
}

static void on_scripts(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct show *s = data;
	const Tm__MetadataList *m = f->metadata;

	(void)a;
	set(s, "scripts", json_array());
	for (size_t i = 0; m != NULL && i < m->n_mailboxes; i++)
		for (size_t k = 0; k < m->mailboxes[i]->n_entries; k++)
			put_scripts(s, m->mailboxes[i]->entries[k]);
	next(s);
}

static void ask_scripts(struct show *s)
{
	Tm__ReadMetadata *what =
		ask_read(s->pending->ask, s->pending->key, TM__READ__WHAT_METADATA)->metadata;

	what->entries = arena_alloc(arena_of(s), sizeof(*what->entries));
	what->entries[0] = arena_strdup(arena_of(s), span_str(SCRIPT_LIST_ENTRY));
	what->n_entries = 1;
	ask_send_read(s->pending->ask, on_scripts, s);
}

/* ---- forwarding ---- */

static void on_forwarding(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct show *s = data;

	(void)a;
	if (f->outcome != TM__OUTCOME__DONE || f->metadata == NULL) {
		fail(s, f->outcome);
		return;
	}
	set(s, "forwarding",
	    forwarding_json(s->pending->accounts, account_entry(f->metadata, ENTRY_FORWARDING)));
	next(s);
}

static void ask_forwarding(struct show *s)
{
	forwarding_ask(
		arena_of(s),
		ask_read(s->pending->ask, s->pending->key, TM__READ__WHAT_METADATA)->metadata);
	ask_send_read(s->pending->ask, on_forwarding, s);
}

/* The events are sorted, the newest first. */
static void put_forwarding_failure(struct show *s)
{
	json_t *event;
	size_t i;

	json_array_foreach (json_object_get(s->to, "filters"), i, event) {
		if (strcmp(admin_json_text(event, "what"), "not-forwarded") == 0) {
			(void)json_object_set(json_object_get(s->to, "forwarding"), "last_failure",
					      json_object_get(event, "last"));
			return;
		}
	}
}

/* ---- push subscriptions ---- */

static void on_subscriptions(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct show *s = data;
	const Tm__DirectoryRow *row = directory_row_of(f);

	(void)a;
	set(s, "push_subscriptions",
	    show_push(s->row, row == NULL ? NULL : row->push, s->restores));
	next(s);
}

static void on_restores(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct show *s = data;
	const struct config *c = front_config(front_of(s->pending->accounts->loop));
	const Tm__DirectoryRow *row = directory_row_of(f);

	if (row != NULL && row->push != NULL && (c == NULL || !c->push.resume_restored))
		s->restores = row->push->restores;
	directory_ask_row(a, s->pending->key, push_row_key(arena_of(s), s->pending->key));
	ask_send_read(a, on_subscriptions, s);
}

static void ask_push(struct show *s)
{
	directory_ask_row(s->pending->ask, s->pending->key, PUSH_PREFIX);
	ask_send_read(s->pending->ask, on_restores, s);
}

/* ---- what the nodes have seen ---- */

static void take_node(void *data, const Tm__NodeAnswer *said)
{
	struct show *s = data;

	show_happened_add(s->to, &s->user, said);
	for (size_t i = json_array_size(s->missing); i > 0; i--)
		if (json_integer_value(json_array_get(s->missing, i - 1)) == said->node)
			(void)json_array_remove(s->missing, i - 1);
}

static void on_nodes(void *data, Tm__Outcome outcome)
{
	struct show *s = data;

	if (outcome != TM__OUTCOME__DONE)
		fail(s, outcome);
	else
		next(s);
}

static void ask_nodes(struct show *s)
{
	const struct account_routes *a = s->pending->accounts;
	const account_id id = { s->asker->account };
	Tm__NodeAnswer said = TM__NODE_ANSWER__INIT;
	struct node_poll poll = { .read = TM__READ_NODE__INIT,
				  .needs = FEATURE_SEEN,
				  .each = take_node,
				  .done = on_nodes,
				  .data = s };

	said.node = a->node;
	activity_tell(a->activity, s->pending->key, id, arena_of(s), &said);
	meters_tell(a->meters, s->pending->key, id, arena_of(s), &said);
	show_happened_begin(s->to);
	show_happened_add(s->to, &s->user, &said);
	poll.read.account = s->pending->key;
	poll.read.account_id = id.v;
	node_poll_start(s->pending, s->nodes, &poll);
}

/* ---- the account history ---- */

static void on_history(void *data, struct ask *a, const Tm__ReadFrame *f);

/* `last` is the last row of the previous page, or NULL. */
static void ask_history_page(struct show *s, const Tm__HistoryEntry *last)
{
	Tm__ReadHistory *what =
		ask_read(s->pending->ask, s->pending->key, TM__READ__WHAT_HISTORY)->history;

	if (last != NULL) {
		what->after = last->number;
		what->mailbox = last->mailbox;
	}
	ask_send_read(s->pending->ask, on_history, s);
}

/* If the history cannot be read, the report has the events that the nodes remember. */
static void on_history(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct show *s = data;
	const Tm__HistoryAnswer *page = f->outcome == TM__OUTCOME__DONE ? f->history : NULL;

	(void)a;
	if (page != NULL) {
		show_history_add(s->history, page);
		if (page->more && page->n_entries > 0) {
			ask_history_page(s, page->entries[page->n_entries - 1]);
			return;
		}
		show_history_put(s->history, s->to);
		set(s, "history", json_true());
	}
	show_history_free(&s->history);
	next(s);
}

static void ask_history(struct show *s)
{
	set(s, "history", json_false());
	if (!s->has_history || s->user.right == ADMIN_SELF) {
		next(s);
		return;
	}
	s->history = show_history_new(s->row, &s->user);
	ask_history_page(s, NULL);
}

/* ---- all of it ---- */

static void finish(struct show *s)
{
	show_happened_end(s->to);
	put_forwarding_failure(s);
	set(s, "nodes_missing", s->missing);
	set(s, "odd", show_odd(s->to));
	pending_json(s->pending, HTTP_OK, s->to);
}

static void next(struct show *s)
{
	static void (*const steps[])(struct show * s) = {
		ask_row,     ask_quota,      ask_sending, ask_list,  ask_queue,   ask_people,
		ask_scripts, ask_forwarding, ask_push,    ask_nodes, ask_history, finish,
	};

	steps[s->step++](s);
}

/* All but this one; who answers goes. */
static json_t *other_nodes(const json_t *cluster)
{
	json_t *others = json_array();
	size_t at;
	const json_t *n;

	json_array_foreach (json_object_get(cluster, "nodes"), at, n) {
		const char *state = json_string_value(json_object_get(n, "state"));
		json_t *id = json_object_get(n, "id");

		if (strcmp(state, "removed") != 0 &&
		    !json_equal(id, json_object_get(cluster, "node")))
			(void)json_array_append(others, id);
	}
	return others;
}

void account_show(struct account_routes *a, struct request *r)
{
	json_t *cluster = a->cluster == NULL ? NULL : a->cluster(a->data);
	struct pending *p = pending_about(a, r, r->name);

	if (p != NULL) {
		struct show *s = arena_zalloc(ask_arena(p->ask), sizeof(*s));

		s->pending = p;
		s->user = r->user;
		s->to = json_object();
		s->nodes = node_choose(cluster);
		s->missing = other_nodes(cluster);
		next(s);
	}
	json_decref(cluster);
}
