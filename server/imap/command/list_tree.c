#include "server/imap/command/list_tree.h"

#include "storage/base/limits.h"
#include "storage/base/name_style.h"

#include <glib.h>
#include <stdlib.h>
#include <xxhash.h>

struct making {
	struct arena *arena;
	GHashTable *by_name;  /* struct span * -> struct list_node * */
	GHashTable *declined; /* struct span *; NULL: none */
	struct list_tree *tree;
	size_t capacity;
};

/* The seed differs between processes, so a client cannot choose names that collide. */
static guint span_hash(gconstpointer v)
{
	static const char seed;
	const struct span *s = v;

	return (guint)XXH3_64bits_withSeed(s->at, s->bytes, (uintptr_t)&seed);
}

static gboolean span_equal(gconstpointer a, gconstpointer b)
{
	return span_eq(*(const struct span *)a, *(const struct span *)b);
}

static void add(struct making *m, struct list_node *n)
{
	struct list_tree *t = m->tree;

	if (t->count == m->capacity) {
		size_t capacity = m->capacity > 0 ? 2 * m->capacity : 64;
		struct list_node **grown = arena_alloc(m->arena, capacity * sizeof(*grown));

		if (t->count > 0)
			memcpy(grown, t->nodes, t->count * sizeof(*grown));
		t->nodes = grown;
		m->capacity = capacity;
	}
	t->nodes[t->count++] = n;
	t->bytes += sizeof(*n) + n->name.bytes;
	g_hash_table_insert(m->by_name, &n->name, n);
}

static struct span parent_name(struct span name)
{
	for (size_t i = name.bytes; i > 0; i--)
		if (name.at[i - 1] == '/')
			return span_of(name.at, i - 1);
	return (struct span){ 0 };
}

/* The node of a name, made with all its parents if it is new. MAILBOX_LEVELS_MAX bounds the loop.
 */
static struct list_node *node_of(struct making *m, struct span name)
{
	struct list_node *first = NULL, *below = NULL;

	for (;;) {
		struct list_node *n = g_hash_table_lookup(m->by_name, &name);
		bool known = n != NULL;

		if (!known) {
			n = arena_zalloc(m->arena, sizeof(*n));
			n->name = name;
			add(m, n);
		}
		if (below != NULL)
			below->parent = n;
		if (first == NULL)
			first = n;
		name = parent_name(name);
		if (known || name.bytes == 0)
			return first;
		below = n;
	}
}

/* "/" sorts below everything, so that inferiors follow their parent directly. */
static int by_name(const void *va, const void *vb)
{
	enum { BLOCK_BYTES = 32 }; /* names may share a long prefix */
	const struct list_node *a = *(const struct list_node *const *)va;
	const struct list_node *b = *(const struct list_node *const *)vb;
	size_t n = a->name.bytes < b->name.bytes ? a->name.bytes : b->name.bytes;
	bool a_inbox = span_eq(a->name, span_str("INBOX"));
	bool b_inbox = span_eq(b->name, span_str("INBOX"));

	if (a_inbox != b_inbox)
		return a_inbox ? -1 : 1;
	size_t i = 0;

	while (i + BLOCK_BYTES <= n && memcmp(a->name.at + i, b->name.at + i, BLOCK_BYTES) == 0)
		i += BLOCK_BYTES;
	for (; i < n; i++) {
		int ca = a->name.at[i] == '/' ? 0 : (unsigned char)a->name.at[i];
		int cb = b->name.at[i] == '/' ? 0 : (unsigned char)b->name.at[i];

		if (ca != cb)
			return ca - cb;
	}
	return a->name.bytes < b->name.bytes ? -1 : a->name.bytes > b->name.bytes;
}

static struct span full_name(const struct making *m, const struct list_source *s, const char *name)
{
	if (s->above == NULL)
		return span_str((s->names & NAMES_BELOW_INBOX) == 0
					? name
					: name_full(s->names, name, m->arena));
	size_t above = strlen(s->above), account = strlen(s->name), own = strlen(name);
	char *at = arena_alloc(m->arena, above + account + own + 2);

	memcpy(at, s->above, above);
	at[above] = '/';
	memcpy(at + above + 1, s->name, account);
	at[above + account + 1] = '/';
	memcpy(at + above + account + 2, name, own);
	return span_of(at, above + account + own + 2);
}

/* Does its reader not want to see it, or one above it? */
static bool is_declined(const struct making *m, struct span name)
{
	while (m->declined != NULL && name.bytes > 0) {
		if (g_hash_table_contains(m->declined, &name))
			return true;
		name = parent_name(name);
	}
	return false;
}

/* Is it short enough for a command? */
static bool can_be_named(struct span name)
{
	size_t levels = 1;

	for (size_t i = 0; i < name.bytes; i++)
		levels += name.at[i] == '/';
	return name.bytes <= MAILBOX_NAME_MAX_BYTES && levels <= MAILBOX_LEVELS_MAX;
}

/* Each level of a name is a node, so the tree can be a hundred times as large as the names. */
static bool fits(const struct list_tree *t)
{
	return t->bytes <= 4 * (size_t)ACCOUNT_NAMES_MAX_BYTES;
}

static void add_source(struct making *m, const struct list_source *s)
{
	const Tm__MailboxList *list = s->list;

	for (size_t i = 0; i < list->n_mailboxes && fits(m->tree); i++) {
		struct span name = full_name(m, s, list->mailboxes[i]->row->name);

		if (s->above != NULL && (!can_be_named(name) || is_declined(m, name)))
			continue;
		struct list_node *n = node_of(m, name);

		if (n->mailbox !=
		    NULL) /* one's own is called so, too (server/imap/session/place.h) */
			continue;
		n->mailbox = list->mailboxes[i];
		n->account = s->account;
		for (n = n->parent; n != NULL && !n->has_children; n = n->parent)
			n->has_children = true;
	}
	for (size_t i = 0; i < list->n_subscriptions && fits(m->tree); i++)
		node_of(m, span_str(list->subscriptions[i]))->subscribed = true;
}

static GHashTable *declined_of(const Tm__MailboxList *own, struct arena *a)
{
	struct span *names = arena_alloc(a, (own->n_declined + 1) * sizeof(*names));
	GHashTable *all = own->n_declined == 0 ? NULL : g_hash_table_new(span_hash, span_equal);

	for (size_t i = 0; i < own->n_declined; i++) {
		names[i] = span_str(own->declined[i]);
		g_hash_table_add(all, &names[i]);
	}
	return all;
}

bool list_tree_make(const struct list_source *sources, size_t count, struct arena *a,
		    struct list_tree *ret)
{
	struct making m = { .arena = a, .tree = ret };

	*ret = (struct list_tree){ 0 };
	m.by_name = g_hash_table_new(span_hash, span_equal);
	for (size_t i = 0; i < count; i++) {
		if (sources[i].above == NULL)
			m.declined = declined_of(sources[i].list, a);
		add_source(&m, &sources[i]);
	}
	if (m.declined != NULL)
		g_hash_table_destroy(m.declined);
	g_hash_table_destroy(m.by_name);
	if (ret->count > 0 && fits(ret))
		qsort(ret->nodes, ret->count, sizeof(ret->nodes[0]), by_name);
	return fits(ret);
}

struct list_node *list_tree_find(const struct list_tree *t, struct span name)
{
	struct list_node key = { .name = name }, *at = &key;
	struct list_node **found =
		t->count == 0 ? NULL
			      : bsearch(&at, t->nodes, t->count, sizeof(t->nodes[0]), by_name);

	return found == NULL ? NULL : *found;
}
