#include "server/admin/routes/account_search.h"

#include "server/directory/directory_ask.h"
#include "server/directory/domain_find.h"
#include "storage/base/account_filter.h"

struct account_search {
	struct pending *pending;
	struct list_query query;
	Tm__ListAccounts filter;
	account_scan_each *each;
	account_search_done *done;
	void *data;

	char *domain;    /* the name of its row, if the member rows are read */
	GTree *page;     /* name -> key; the first names found, one more than the limit at most */
	GPtrArray *keys; /* those of `page` */
	char *next;
};

static struct arena *arena_of(const struct account_search *s)
{
	return ask_arena(s->pending->ask);
}

static void end_search(void *data, bool is_complete)
{
	struct account_search *s = data;

	g_tree_destroy(s->page);
	g_ptr_array_free(s->keys, TRUE);
	s->done(s->data, is_complete, s->next);
}

static void scan(struct account_search *s, account_scan_each *each,
		 void (*done)(void *data, bool is_complete))
{
	account_scan(&(struct account_scan_options){ .loop = s->pending->accounts->loop,
						     .command_ms = s->pending->command_ms,
						     .partitions = s->pending->accounts->partitions,
						     .filter = &s->filter,
						     .keys = s->keys->len > 0 ? s->keys : NULL,
						     .each = each,
						     .done = done,
						     .data = s });
}

/* ---- the names of the page ---- */

/* Descending, because a GTree finds only its first node quickly. */
static gint compare_names(gconstpointer a, gconstpointer b, gpointer unused)
{
	(void)unused;
	return strcmp(b, a);
}

static bool is_beyond_limit(const struct account_search *s)
{
	return s->query.limit != 0 && (unsigned)g_tree_nnodes(s->page) > s->query.limit;
}

static void add_name(struct account_search *s, const char *name, const char *key)
{
	if (is_beyond_limit(s)) {
		const char *last = g_tree_node_key(g_tree_node_first(s->page));

		if (strcmp(name, last) > 0)
			return;
		(void)g_tree_remove(s->page, last);
	}
	g_tree_replace(s->page, g_strdup(name), g_strdup(key));
}

static void take_name(void *data, const Tm__ListedAccount *a)
{
	add_name(data, listed_account_name(a), a->name);
}

/* ---- the accounts of the page ---- */

static void take_account(void *data, const Tm__ListedAccount *a)
{
	const struct account_search *s = data;

	s->each(s->data, a);
}

static void read_accounts(void *data, bool has_all_names)
{
	struct account_search *s = data;
	GTreeNode *n = g_tree_node_first(s->page);

	if (is_beyond_limit(s)) {
		n = g_tree_node_next(n);
		s->next = arena_strdup(arena_of(s), span_str(g_tree_node_key(n)));
	}
	for (; n != NULL; n = g_tree_node_next(n))
		g_ptr_array_add(s->keys, g_tree_node_value(n));
	s->filter.names_only = false;
	if (has_all_names && s->keys->len > 0)
		scan(s, take_account, end_search);
	else
		end_search(s, has_all_names);
}

/* ---- where the names come from ---- */

static void scan_all(struct account_search *s)
{
	s->filter.names_only = s->query.limit != 0;
	if (s->filter.names_only)
		scan(s, take_name, read_accounts);
	else
		scan(s, take_account, end_search);
}

static void on_members(void *data, struct ask *a, const Tm__ReadFrame *f);

static void read_members(struct account_search *s, struct ask *a, const char *after)
{
	struct arena *arena = ask_arena(a);
	Tm__ReadDirectory *read = directory_ask_page(a, domain_home(arena, s->domain),
						     member_prefix(arena, s->domain),
						     member_key(arena, s->domain, after));

	read->kind = TM__MEMBER_KIND__MEMBER_ACCOUNT;
	read->contains = s->query.search;
	read->limit = s->query.limit == 0 ? 0 : s->query.limit + 1;
	ask_send_read(a, on_members, s);
}

static void on_members(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct account_search *s = data;
	const Tm__DirectoryPage *page = f->directory;
	const char *address = NULL;

	if (f->outcome != TM__OUTCOME__DONE || page == NULL) {
		end_search(s, false);
		return;
	}
	for (size_t i = 0; i < page->n_entries; i++) {
		const Tm__MemberRow *m = page->entries[i]->row->member;
		const char *key = (m->confirmed != NULL ? m->confirmed : m->reserved)->key;

		address = member_address(page->entries[i]->key);
		add_name(s, address, key[0] != '\0' ? key : address);
	}
	if (page->more && !is_beyond_limit(s))
		read_members(s, a, address);
	else
		read_accounts(s, true);
}

static void on_domain(void *data, struct ask *a, Tm__Outcome outcome, const Tm__DomainRow *row)
{
	struct account_search *s = data;

	if (outcome != TM__OUTCOME__DONE) {
		end_search(s, false);
	} else if (domain_is_added(row) && row->adopted) {
		s->domain = arena_strdup(arena_of(s), span_str(row->name));
		read_members(s, a, s->query.after);
	} else {
		scan_all(s);
	}
}

void account_search(struct pending *p, const struct list_query *query, account_scan_each *each,
		    account_search_done *done, void *data)
{
	struct account_search *s = arena_alloc(ask_arena(p->ask), sizeof(*s));

	*s = (struct account_search){ .pending = p,
				      .query = *query,
				      .filter = TM__LIST_ACCOUNTS__INIT,
				      .each = each,
				      .done = done,
				      .data = data,
				      .page = g_tree_new_full(compare_names, NULL, g_free, g_free),
				      .keys = g_ptr_array_new() };
	s->filter.contains = s->query.search;
	s->filter.above = s->query.after;
	s->filter.with_role = s->query.with_role;
	if (query->domain[0] == '\0') {
		scan_all(s);
		return;
	}
	account_filter_set_domain(&s->filter, arena_of(s), query->domain);
	if (query->with_role) /* the member rows of a domain have no roles */
		scan_all(s);
	else
		domain_find(pending_new_ask(p), query->domain, on_domain, s);
}
