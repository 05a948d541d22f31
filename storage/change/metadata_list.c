#include "storage/change/metadata_list.h"

#include "storage/base/entry_name.h"
#include "storage/base/right_bits.h"
#include "storage/base/special_use.h"

#include <string.h>

struct listing {
	const struct account *account;
	const Tm__ReadMetadata *request;
	struct arena *arena;
	Tm__MetadataList *list;
	const Tm__Asker *who; /* asks */
};

static bool is_asked(const struct listing *l, const char *name)
{
	const Tm__ReadMetadata *r = l->request;

	if (asker_is_guest(l->who) && entry_name_is_private(name))
		return false;
	if (strcmp(name, ENTRY_RULE_CHANGE) == 0 &&
	    (l->who != NULL || r->n_entries == 0 || r->depth != 0))
		return false; /* only the server reads it, by its exact name */
	for (size_t i = 0; i < r->n_entries; i++)
		if (entry_name_is_within(name, r->entries[i], r->depth))
			return true;
	return r->n_entries == 0;
}

static Tm__ListedEntry *add_entry(const struct listing *l, Tm__ListedMetadata *to, const char *name,
				  struct span value, uint64_t changed)
{
	Tm__ListedEntry *e = arena_alloc(l->arena, sizeof(*e));

	tm__listed_entry__init(e);
	e->name = (char *)(uintptr_t)name;
	e->changed = changed;
	if (!l->request->names_only)
		e->value = (ProtobufCBinaryData){ value.bytes, (uint8_t *)(uintptr_t)value.at };
	to->entries[to->n_entries++] = e;
	return e;
}

/* Computed from the mailbox's row (RFC 6154 4). */
static void add_special_use(const struct listing *l, Tm__ListedMetadata *to,
			    const struct mailbox *m)
{
	struct buf names = { 0 };

	if (m == NULL || (m->special_use & USE_SHOWN) == 0 || !is_asked(l, ENTRY_SPECIAL_USE))
		return;
	special_use_put(&names, m->special_use);
	add_entry(l, to, ENTRY_SPECIAL_USE, arena_copy(l->arena, buf_span(&names)), m->special_use);
	buf_free(&names);
}

/* Of a mailbox that is shared, or for which somebody has chosen. No news of it are told. */
static void add_seen(const struct listing *l, Tm__ListedMetadata *to, const struct mailbox *m)
{
	bool news = l->request->everywhere && l->request->names_only;

	if (m == NULL || news || !is_asked(l, ENTRY_SEEN) ||
	    (m->rights == NULL && !m->pages->counters.seen_chosen))
		return;
	add_entry(l, to, ENTRY_SEEN, span_str(m->pages->counters.own_seen ? "own" : "common"), 1);
}

static void add_mailbox(struct listing *l, const struct mailbox *m)
{
	uint64_t id = m == NULL ? 0 : m->id.v;
	struct metadata_walk w = metadata_from(l->account->metadata, id), counting = w;
	const struct metadata_entry *e;
	size_t most = 2; /* the special use, and whose \Seen it is */

	while ((e = metadata_next(&counting)) != NULL && e->mailbox == id)
		most++;
	if (most == 2 && l->request->everywhere &&
	    (m == NULL || ((m->special_use & USE_SHOWN) == 0 && m->rights == NULL)))
		return;
	Tm__ListedMetadata *to = arena_alloc(l->arena, sizeof(*to));

	tm__listed_metadata__init(to);
	to->mailbox = id;
	to->entries = arena_alloc(l->arena, most * sizeof(*to->entries));
	add_special_use(l, to, m);
	add_seen(l, to, m);
	while ((e = metadata_next(&w)) != NULL && e->mailbox == id)
		if (e->reader == READER_OWNER && is_asked(l, e->name))
			add_entry(l, to, e->name, e->value, e->changed)->time = e->time;
	l->list->mailboxes[l->list->n_mailboxes++] = to;
}

static int by_id(const void *a, const void *b)
{
	uint64_t x = (*(const struct mailbox *const *)a)->id.v;
	uint64_t y = (*(const struct mailbox *const *)b)->id.v;

	return (x > y) - (x < y);
}

/* False: a guest may know of none. */
static bool add_all(struct listing *l)
{
	bool guest = asker_is_guest(l->who);
	guint count = g_hash_table_size(l->account->by_id);
	struct mailbox **all = arena_alloc(l->arena, (count + 1) * sizeof(*all));
	GHashTableIter it;
	gpointer value;
	size_t n = 0;

	g_hash_table_iter_init(&it, l->account->by_id);
	while (g_hash_table_iter_next(&it, NULL, &value)) {
		const struct mailbox *m = value;

		if (!guest || right_to_metadata(rights_of(m->rights, l->who)))
			all[n++] = value;
	}
	qsort(all, n, sizeof(*all), by_id);
	l->list->mailboxes = arena_alloc(l->arena, (n + 1) * sizeof(*l->list->mailboxes));
	if (!guest)
		add_mailbox(l, NULL);
	for (size_t i = 0; i < n; i++)
		add_mailbox(l, all[i]);
	return !guest || n > 0;
}

Tm__MetadataList *metadata_list(const struct account *a, const struct mailbox *m,
				const Tm__Asker *who, const Tm__ReadMetadata *request,
				struct arena *arena)
{
	struct listing l = { .account = a, .request = request, .arena = arena, .who = who };

	l.list = arena_alloc(arena, sizeof(*l.list));
	tm__metadata_list__init(l.list);
	l.list->changed = a->usage.listseq;
	l.list->account = a->id.v;
	if (request->known != 0 && request->known == l.list->changed && !asker_is_guest(who))
		return l.list;
	if (request->everywhere)
		return add_all(&l) ? l.list : NULL;
	l.list->mailboxes = arena_alloc(arena, sizeof(*l.list->mailboxes));
	add_mailbox(&l, m);
	return l.list;
}
