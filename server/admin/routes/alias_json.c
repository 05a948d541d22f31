#include "server/admin/routes/alias_json.h"

#include "server/auth/mail_name.h"
#include "server/front/front.h"
#include "server/front/name_read.h"
#include "storage/base/account_row.h"

#include <glib.h>

/* Allocated in the arena of the pending request. */
struct description {
	struct pending *pending;
	const struct admin_user *user;
	const struct named_alias *at;
	size_t count;
	size_t alias, target; /* the next one to look up */
	GHashTable *accounts; /* key -> struct known_account, in the arena */
	aliases_described *then;
	void *data;
};

struct known_account {
	uint64_t id; /* 0: no account has the key */
	const char *name;
};

bool alias_may_see(const struct admin_user *user, const char *name)
{
	return user->right != ADMIN_DOMAIN || admin_user_has(user, span_str(name));
}

/* `name` is the current name of the target's account. */
static json_t *target_json(const struct description *d, const Tm__AliasTarget *t, const char *name)
{
	const char *delimiters =
		mail_delimiters(front_config(front_of(d->pending->accounts->loop)));
	const char *at = strrchr(name, '@');

	if (!alias_may_see(d->user, name))
		return json_string(t->address);
	if (t->detail[0] == '\0' || delimiters[0] == '\0')
		return json_string(name);
	at = at == NULL ? name + strlen(name) : at;
	return json_sprintf("%.*s%c%s%s", (int)(at - name), name, delimiters[0], t->detail, at);
}

static json_t *alias_json(const struct description *d, const struct named_alias *alias)
{
	json_t *targets = json_array(), *deleted = json_array();

	for (size_t i = 0; i < alias->row->n_targets; i++) {
		const Tm__AliasTarget *t = alias->row->targets[i];
		const struct known_account *a = g_hash_table_lookup(d->accounts, t->key);

		if (a != NULL && a->id == t->account)
			(void)json_array_append_new(targets, target_json(d, t, a->name));
		else if (a == NULL || !alias_may_see(d->user, t->address))
			(void)json_array_append_new(targets, json_string(t->address));
		else
			(void)json_array_append_new(deleted, json_string(t->address));
	}
	return json_pack("{s:s, s:o, s:o, s:I}", "name", alias->name, "targets", targets,
			 "deleted_targets", deleted, "created", (json_int_t)alias->row->created);
}

/* Returns the next key that has to be read, or NULL. */
static char *next_key(struct description *d)
{
	for (; d->alias < d->count; d->alias++, d->target = 0) {
		const Tm__NameRow *row = d->at[d->alias].row;

		for (; d->target < row->n_targets; d->target++) {
			char *key = row->targets[d->target]->key;

			if (key[0] != '\0' && !g_hash_table_contains(d->accounts, key))
				return key;
		}
	}
	return NULL;
}

static void read_next(struct description *d);

static void on_account(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct description *d = data;
	struct known_account *known = arena_zalloc(ask_arena(a), sizeof(*known));

	if (f->account == NULL && f->outcome != TM__OUTCOME__NO_ACCOUNT) {
		g_hash_table_destroy(d->accounts);
		pending_error(d->pending, HTTP_SERVICE_UNAVAILABLE,
			      "the partition of a target does not answer");
		return;
	}
	if (f->account != NULL) {
		known->id = f->account->id;
		known->name =
			arena_strdup(ask_arena(a), span_str(account_current_name(f->account)));
	}
	(void)g_hash_table_insert(d->accounts, next_key(d), known);
	read_next(d);
}

static void read_next(struct description *d)
{
	const char *key = next_key(d);

	if (key != NULL) {
		name_read_key(d->pending->ask, key, &(struct name_query){ 0 }, on_account, d);
		return;
	}
	json_t *all = json_array();

	for (size_t i = 0; i < d->count; i++)
		(void)json_array_append_new(all, alias_json(d, &d->at[i]));
	g_hash_table_destroy(d->accounts);
	d->then(d->data, all);
}

void alias_describe(struct pending *p, const struct admin_user *user, const struct named_alias *at,
		    size_t count, aliases_described *then, void *data)
{
	struct description *d = arena_alloc(ask_arena(p->ask), sizeof(*d));

	*d = (struct description){ .pending = p,
				   .user = user,
				   .at = at,
				   .count = count,
				   .accounts = g_hash_table_new(g_str_hash, g_str_equal),
				   .then = then,
				   .data = data };
	read_next(d);
}
