#include "server/admin/routes/alias_search.h"

#include "server/directory/account_scan.h"
#include "server/directory/directory_ask.h"
#include "storage/base/account_filter.h"
#include "storage/change/domain_rows.h"

struct alias_search {
	struct pending *pending;
	Tm__ListAccounts of_aliases, of_accounts; /* the conditions on their names */
	alias_search_each *each;
	void (*done)(void *data, bool is_complete);
	void *data;

	GHashTable *aliases; /* target_identity() -> the name of an alias */
	GHashTable *known_keys;
	GPtrArray *keys; /* of the targets, each once */
};

/* An alias never reaches a later account with the same key. */
static char *target_identity(const char *key, uint64_t id)
{
	return g_strdup_printf("%" G_GUINT64_FORMAT " %s", id, key);
}

static void add_alias_target(struct alias_search *s, const char *alias, const Tm__AliasTarget *t)
{
	char *identity = target_identity(t->key, t->account);
	const char *other = g_hash_table_lookup(s->aliases, identity);

	(void)g_hash_table_insert(
		s->aliases, identity,
		g_strdup(other != NULL && strcmp(other, alias) < 0 ? other : alias));
	if (!g_hash_table_contains(s->known_keys, t->key)) {
		char *key = g_strdup(t->key);

		g_ptr_array_add(s->keys, key);
		(void)g_hash_table_add(s->known_keys, key);
	}
}

static void take_matching_alias(void *data, const Tm__DirectoryEntry *entry)
{
	struct alias_search *s = data;
	const char *name = entry->key + strlen(NAME_PREFIX);
	const Tm__NameRow *row = entry->row->name;

	if (row == NULL || !account_filter_matches(&s->of_aliases, name))
		return;
	for (size_t i = 0; i < row->n_targets; i++)
		if (row->targets[i]->key[0] != '\0')
			add_alias_target(s, name, row->targets[i]);
}

static void take_target_account(void *data, const Tm__ListedAccount *a)
{
	const struct alias_search *s = data;
	char *identity = target_identity(a->name, a->id);
	const char *alias = g_hash_table_lookup(s->aliases, identity);

	if (alias != NULL)
		s->each(s->data, a, alias);
	g_free(identity);
}

static void end_alias_search(void *data, bool is_complete)
{
	struct alias_search *s = data;

	g_hash_table_unref(s->aliases);
	g_hash_table_unref(s->known_keys);
	g_ptr_array_unref(s->keys);
	s->done(s->data, is_complete);
}

static void on_aliases_scanned(void *data, struct ask *a, Tm__Outcome outcome)
{
	struct alias_search *s = data;
	const struct account_routes *routes = s->pending->accounts;

	(void)a;
	if (outcome != TM__OUTCOME__DONE || s->keys->len == 0)
		end_alias_search(s, outcome == TM__OUTCOME__DONE || outcome == TM__OUTCOME__CANNOT);
	else
		account_scan(&(struct account_scan_options){ .loop = routes->loop,
							     .partitions = routes->partitions,
							     .filter = &s->of_accounts,
							     .keys = s->keys,
							     .each = take_target_account,
							     .done = end_alias_search,
							     .data = s });
}

void alias_search(struct pending *p, const struct list_query *query, alias_search_each *each,
		  void (*done)(void *data, bool is_complete), void *data)
{
	struct arena *arena = ask_arena(p->ask);
	struct alias_search *s = arena_alloc(arena, sizeof(*s));
	Tm__ReadDirectory read = TM__READ_DIRECTORY__INIT;

	*s = (struct alias_search){
		.pending = p,
		.of_aliases = TM__LIST_ACCOUNTS__INIT,
		.each = each,
		.done = done,
		.data = data,
		.aliases = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free),
		.known_keys = g_hash_table_new(g_str_hash, g_str_equal),
		.keys = g_ptr_array_new_with_free_func(g_free),
	};
	if (query->domain[0] != '\0')
		account_filter_set_domain(&s->of_aliases, arena, query->domain);
	s->of_accounts = s->of_aliases;
	s->of_accounts.above = arena_strdup(arena, span_str(query->after));
	s->of_accounts.with_role = query->with_role;
	read.contains = s->of_aliases.contains = arena_strdup(arena, span_str(query->search));
	read.prefix = read.after = name_row_key(arena, "");
	read.kind = TM__MEMBER_KIND__MEMBER_ALIAS;
	directory_scan(pending_new_ask(p), p->accounts->partitions, &read, take_matching_alias,
		       on_aliases_scanned, s);
}
