#include "server/auth/binding.h"

#include "server/auth/account_name.h"
#include "server/auth/auth_private.h"
#include "server/config/config.h"
#include "server/directory/directory_ask.h"
#include "server/directory/name_change.h"
#include "server/front/name_read.h"
#include "storage/base/account_binding.h"
#include "storage/base/account_row.h"
#include "storage/base/err.h"
#include "storage/base/logfmt.h"
#include "storage/change/domain_rows.h"

struct binding_state binding_state_of(const Tm__AccountRow *row)
{
	const Tm__Binding *b = account_binding(row);
	struct binding_state s = { .is_local = !account_is_external(row),
				   .is_bindable = account_is_bindable(row),
				   .is_known = b->known,
				   .is_removed = b->removed_by[0] != '\0' };

	(void)g_strlcpy(s.entry, b->entry, sizeof(s.entry));
	(void)g_strlcpy(s.disabled_by, b->disabled_by, sizeof(s.disabled_by));
	return s;
}

struct users *binding_directory(const struct front *f)
{
	const struct auth *auth = front_options(f)->auth;

	return auth != NULL && auth->users != NULL && users_have_directory(auth->users) &&
			       router_knows(front_router(f), FEATURE_BINDING)
		       ? auth->users
		       : NULL;
}

bool binding_exempts(const struct front *f, const char *name)
{
	return config_strings_has(&front_config(f)->sharing.accounts, name);
}

/* ---- entries ---- */

char *binding_normal_name(const char *name)
{
	struct buf normal = { 0 };
	bool is_valid = account_name_normalise(span_str(name), &normal) == OK;
	char *text = is_valid ? g_strndup(normal.at, normal.bytes) : NULL;

	buf_free(&normal);
	return text;
}

bool entry_has_address(const struct user_entry *e, const char *name)
{
	for (char **address = e->addresses; *address != NULL; address++)
		if (account_name_same(*address, name))
			return true;
	return false;
}

const struct user_entry *entry_holding(const struct entry_list *l, const char *name, const char *id,
				       size_t *ret_count)
{
	const struct user_entry *own = entry_list_find(l, id), *holder = NULL;
	size_t count = 0;

	for (size_t i = 0; i < l->entries->len; i++) {
		if (entry_list_at(l, i) == own || !entry_has_address(entry_list_at(l, i), name))
			continue;
		holder = entry_list_at(l, i);
		count++;
	}
	if (ret_count != NULL)
		*ret_count = count;
	return holder;
}

void entry_list_want(struct entry_list *l, const char *id, const char *name,
		     char *const *former_names, size_t former_count)
{
	for (size_t i = 0; i <= former_count; i++) {
		const char *one = i == 0 ? name : former_names[i - 1];
		g_autofree char *respelled = account_name_respelled(one);

		(void)entry_list_add(l, i == 0 ? id : "", one);
		if (respelled != NULL)
			(void)entry_list_add(l, "", respelled);
	}
}

/* ---- changes ---- */

bool binding_status_differs(const Tm__AccountRow *row, bool is_disabled, struct users_server server)
{
	const char *reporter = account_binding(row)->disabled_by;

	if (row->disabled_elsewhere || reporter[0] == '\0')
		return row->disabled_elsewhere || is_disabled;
	return !is_disabled && binding_may_lift(reporter, server.name, server.is_first);
}

void binding_log_status(const char *account, const char *status)
{
	log_info("an external server has changed a user's status", LOG_STR("account", account),
		 LOG_STR("status", status));
}

static Tm__ChangeBinding *ask_binding_op(struct ask *a, const char *key, account_id id,
					 const char *entry)
{
	Tm__Op *op = ask_op(a, key, TM__OP__WHAT_CHANGE_BINDING);

	op->account_id = id.v;
	op->change_binding->entry = arena_strdup(ask_arena(a), span_str(entry));
	ask_needs(a, FEATURE_BINDING);
	return op->change_binding;
}

Tm__ChangeBinding *binding_ask_report(struct ask *a, const char *key, account_id id,
				      const char *entry, struct users_server server)
{
	Tm__ChangeBinding *op = ask_binding_op(a, key, id, entry);

	op->server = arena_strdup(ask_arena(a), span_str(server.name));
	op->is_first = server.is_first;
	return op;
}

enum { CLAIM_STEPS_MAX = 2 }; /* to delete an outdated row, and to write the new one */

/* In the arena of its ask. */
struct entry_claim {
	char *key, *entry;
	account_id id;
	Tm__ChangeBinding__Action action;
	uint64_t version; /* of the account's names */
	unsigned steps;
	ask_op_then *then;
	void *data;
};

static void on_bound(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct entry_claim *c = data;

	if (r->outcome == TM__OUTCOME__DONE)
		log_info("account bound to its entry in the LDAP directory",
			 LOG_STR("account", c->key), LOG_STR("entry", c->entry));
	c->then(c->data, a, r);
}

static void send_binding(struct entry_claim *c, struct ask *a)
{
	Tm__ChangeBinding *op = ask_binding_op(a, c->key, c->id, c->entry);

	op->action = c->action;
	op->version = c->version;
	ask_send_op(a, on_bound, c);
}

static void read_claim(struct entry_claim *c, struct ask *a);

/* Deleting the entry's row begins with a fence, which changes the version that is read here. */
static void on_claiming_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct entry_claim *c = data;

	if (f->account == NULL) {
		name_change_end(a, f->outcome, c->then, c->data);
		return;
	}
	c->version = f->account->names_version;
	if (c->entry[0] == '\0')
		send_binding(c, a);
	else
		read_claim(c, a);
}

static void begin_claim(void *data, struct ask *a, const Tm__OpResult *r)
{
	struct entry_claim *c = data;

	(void)r;
	name_read_key(a, c->key, &(struct name_query){ 0 }, on_claiming_account, c);
}

/* Concurrent claims for one account share the row, so they do not fence each other off. */
static void on_claim(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct entry_claim *c = data;
	const Tm__DirectoryRow *found = directory_row_of(f);
	Tm__NameRow row = TM__NAME_ROW__INIT;

	if (f->outcome != TM__OUTCOME__DONE) {
		name_change_end(a, f->outcome, c->then, c->data);
	} else if (found != NULL && strcmp(found->name->key, c->key) == 0) {
		send_binding(c, a);
	} else if (c->steps++ == CLAIM_STEPS_MAX) {
		name_change_end(a,
				found != NULL ? TM__OUTCOME__NAME_EXISTS : TM__OUTCOME__UNAVAILABLE,
				c->then, c->data);
	} else if (found != NULL) {
		name_vacate(a, c->entry, begin_claim, c);
	} else {
		row.key = c->key;
		name_ask_put(a, c->entry, &row, 0);
		ask_send_op(a, begin_claim, c);
	}
}

static void read_claim(struct entry_claim *c, struct ask *a)
{
	directory_ask_row(a, c->entry, name_row_key(ask_arena(a), c->entry));
	ask_send_read(a, on_claim, c);
}

void binding_send_entry(struct ask *a, const Tm__AccountRow *row, const char *entry,
			Tm__ChangeBinding__Action action, ask_op_then *then, void *data)
{
	struct arena *arena = ask_arena(a);
	struct entry_claim *c = arena_alloc(arena, sizeof(*c));

	*c = (struct entry_claim){ .key = arena_strdup(arena, span_str(row->name)),
				   .entry = arena_strdup(arena, span_str(entry)),
				   .id = { row->id },
				   .action = action,
				   .then = then,
				   .data = data };
	begin_claim(c, a, NULL);
}
