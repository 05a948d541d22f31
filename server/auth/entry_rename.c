#include "server/auth/entry_rename.h"

#include "server/auth/account_name.h"
#include "server/auth/auth.h"
#include "server/auth/binding.h"
#include "server/auth/stored_name.h"
#include "server/config/config.h"
#include "server/directory/name_change.h"
#include "storage/base/account_row.h"
#include "storage/base/logfmt.h"

/* In the arena of its ask. */
struct entry_renaming {
	const Tm__AccountRow *row;
	const char *name;
	entry_rename_then *then;
	void *data;
};

/* The name was free just now, so NAME_EXISTS may come from a concurrent rename of this account. If
 * another account has taken the name, the next attempt reports that. */
static void on_entry_renamed(void *data, struct ask *a, const Tm__OpResult *r)
{
	const struct entry_renaming *n = data;
	const char *obstacle = NULL;

	(void)a;
	if (r->outcome == TM__OUTCOME__DONE)
		log_info("account renamed, as its entry in the LDAP directory",
			 LOG_STR("account", n->name),
			 LOG_STR("from", account_current_name(n->row)));
	else if (r->outcome == TM__OUTCOME__LIMIT)
		obstacle = "it has too many former names";
	else if (r->outcome == TM__OUTCOME__DOMAIN_REFUSES)
		obstacle = r->text;
	n->then(n->data, r->outcome == TM__OUTCOME__DONE, obstacle);
}

static void on_owner_of_entry_name(void *data, struct ask *a, const Tm__ReadFrame *f,
				   const char *name)
{
	struct entry_renaming *n = data;

	(void)name;
	if (f->account != NULL ? strcmp(f->account->name, n->row->name) != 0
			       : name_row_is_alias(f->name_row))
		n->then(n->data, false, "another account or an alias has that name");
	else if (f->account == NULL && f->outcome != TM__OUTCOME__NO_ACCOUNT)
		n->then(n->data, false, NULL);
	else
		account_rename(a, n->row, n->name, on_entry_renamed, n);
}

static bool is_named_in_config(const struct front *f, const char *name)
{
	const struct config_strings *administrators = &front_config(f)->auth.administrators;

	for (size_t i = 0; i < administrators->count; i++) {
		g_autofree char *administrator = binding_normal_name(administrators->at[i]);

		if (g_strcmp0(administrator, name) == 0)
			return true;
	}
	return auth_is_master(front_options(f)->auth, name) || binding_exempts(f, name);
}

void entry_rename(struct front *f, const Tm__AccountRow *row, const char *name,
		  entry_rename_then *then, void *data)
{
	g_autofree char *normal = binding_normal_name(name);

	if (normal == NULL || account_name_fault(span_str(normal)) != NULL) {
		then(data, false, "no account can have that name");
	} else if (is_named_in_config(f, normal) ||
		   is_named_in_config(f, account_current_name(row))) {
		then(data, false,
		     "the old or the new name is a master user, an administrator or a public "
		     "account");
	} else {
		struct ask *a = ask_new(front_loop(f));
		struct entry_renaming *n = arena_alloc(ask_arena(a), sizeof(*n));

		*n = (struct entry_renaming){ row, arena_strdup(ask_arena(a), span_str(normal)),
					      then, data };
		stored_name_find(a, &(struct name_query){ .name = n->name }, on_owner_of_entry_name,
				 n);
	}
}
