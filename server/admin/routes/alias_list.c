/* alias_list.c: an alias is in the partition of its own name, so every partition is asked. The
 * leaders select the rows in memory. */
#include "server/admin/routes/alias_list.h"

#include "server/admin/list_query.h"
#include "server/admin/routes/alias_json.h"
#include "server/auth/account_name.h"
#include "server/directory/directory_ask.h"
#include "storage/base/idna.h"
#include "storage/change/domain_rows.h"

#include <glib.h>
#include <stdlib.h>

/* Allocated in the arena of the pending request. */
struct alias_listing {
	struct pending *pending;
	struct admin_user user;
	struct list_query query;
	const char *target; /* the key of an account; NULL: all aliases are listed */
	struct named_alias *at;
	size_t count;
	const char *next; /* NULL: this is the last page */
};

static bool is_selected(const struct list_query *q, const char *name)
{
	const char *at = strrchr(name, '@');

	return (q->domain[0] == '\0' || (at != NULL && idna_same(at + 1, q->domain))) &&
	       strstr(name, q->search) != NULL;
}

static bool leads_to(const Tm__NameRow *alias, const char *key)
{
	for (size_t i = 0; i < alias->n_targets; i++)
		if (strcmp(alias->targets[i]->key, key) == 0)
			return true;
	return false;
}

static void take_entry(void *data, const Tm__DirectoryEntry *entry)
{
	struct alias_listing *l = data;
	struct arena *arena = ask_arena(l->pending->ask);
	const char *name = entry->key + strlen(NAME_PREFIX);

	if (entry->row->name == NULL || !is_selected(&l->query, name) ||
	    (l->target != NULL && !leads_to(entry->row->name, l->target)))
		return;
	l->at = arena_more(arena, l->at, l->count, sizeof(*l->at));
	l->at[l->count++] =
		(struct named_alias){ arena_strdup(arena, span_str(name)),
				      arena_copy_message(arena, &entry->row->name->base) };
}

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct named_alias *)a)->name, ((const struct named_alias *)b)->name);
}

static void on_described(void *data, json_t *aliases)
{
	const struct alias_listing *l = data;

	pending_json(l->pending, HTTP_OK,
		     json_pack("{s:o, s:s*}", "aliases", aliases, "next", l->next));
}

static void on_scanned(void *data, struct ask *a, Tm__Outcome outcome)
{
	struct alias_listing *l = data;

	(void)a;
	if (outcome != TM__OUTCOME__DONE && outcome != TM__OUTCOME__CANNOT) {
		pending_error(l->pending, HTTP_SERVICE_UNAVAILABLE,
			      "cannot list the aliases: some partitions do not answer");
		return;
	}
	if (l->count > 0)
		qsort(l->at, l->count, sizeof(*l->at), by_name);
	if (l->query.limit != 0 && l->count > l->query.limit) {
		l->count = l->query.limit;
		l->next = l->at[l->count - 1].name;
	}
	alias_describe(l->pending, &l->user, l->at, l->count, on_described, l);
}

/* Returns a text that all selected names contain. An international domain has two spellings. */
static char *common_text(const struct list_query *q, struct arena *arena)
{
	char *address = g_strconcat("a@", q->domain, NULL);
	char *other = account_name_respelled(address);
	bool by_domain = q->domain[0] != '\0' && other == NULL;
	char *text = arena_strdup(arena, span_str(by_domain ? address + 1 : q->search));

	g_free(other);
	g_free(address);
	return text;
}

void alias_list(struct account_routes *a, struct request *r)
{
	const char *target = request_parameter(r, "target");
	struct span account = span_str(target != NULL ? target : "");
	struct list_query query;

	if (!list_query_take(r, &query))
		return;
	if (target != NULL && r->user.right == ADMIN_DOMAIN && !admin_user_has(&r->user, account)) {
		request_error(r, HTTP_FORBIDDEN, "the target is an account of a different domain");
		return;
	}
	if (target != NULL && !pending_resolve(a, r, &account))
		return;
	struct pending *p = target != NULL ? pending_about(a, r, account) : pending_about_all(a, r);

	if (p == NULL)
		return;
	struct arena *arena = ask_arena(p->ask);
	struct alias_listing *l = arena_alloc(arena, sizeof(*l));
	Tm__ReadDirectory read = TM__READ_DIRECTORY__INIT;

	*l = (struct alias_listing){ .pending = p, .user = r->user, .query = query };
	l->target = target != NULL ? p->key : NULL;
	read.prefix = name_row_key(arena, "");
	read.after = name_row_key(arena, query.after);
	read.contains = common_text(&query, arena);
	read.kind = TM__MEMBER_KIND__MEMBER_ALIAS;
	/* With a domain or a target, take_entry() drops further rows. */
	if (query.limit != 0 && query.domain[0] == '\0' && target == NULL)
		read.limit = query.limit + 1;
	directory_scan(p->ask, a->partitions, &read, take_entry, on_scanned, l);
}
