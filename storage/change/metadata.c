#include "storage/change/metadata.h"

#include "storage/base/limits.h"

#include <string.h>

struct metadata {
	GTree *entries; /* struct metadata_entry *, as key; owns them */
	size_t bytes[ENTRY_ROOMS];
};

static gint compare(gconstpointer a, gconstpointer b, gpointer data)
{
	const struct metadata_entry *x = a;
	const struct metadata_entry *y = b;

	(void)data;
	if (x->mailbox != y->mailbox)
		return x->mailbox < y->mailbox ? -1 : 1;
	if (x->reader != y->reader)
		return x->reader < y->reader ? -1 : 1;
	return strcmp(x->name, y->name);
}

static struct metadata_entry key_of(uint64_t mailbox, uint64_t reader, const char *name)
{
	return (struct metadata_entry){ .mailbox = mailbox,
					.reader = reader,
					.name = (char *)(uintptr_t)name };
}

/* One block: the entry, its value, its name. */
static struct metadata_entry *entry_copy(const struct metadata_entry *from)
{
	size_t name_bytes = strlen(from->name) + 1;
	struct metadata_entry *e = g_malloc(sizeof(*e) + from->value.bytes + name_bytes);
	char *value = (char *)(e + 1);

	*e = *from;
	if (from->value.bytes > 0)
		memcpy(value, from->value.at, from->value.bytes);
	e->value = span_of(value, from->value.bytes);
	e->name = memcpy(value + from->value.bytes, from->name, name_bytes);
	return e;
}

size_t metadata_weight(const char *name, size_t value_bytes)
{
	return METADATA_OVERHEAD_BYTES + strlen(name) + value_bytes;
}

size_t metadata_bytes(const struct metadata *m, enum entry_room room)
{
	return m == NULL ? 0 : m->bytes[room];
}

enum entry_room metadata_room(uint64_t mailbox, const char *name)
{
	if (mailbox == 0)
		return entry_name_room(name);
	return strcmp(name, ENTRY_RULE_CHANGE) == 0 ? ENTRY_ROOM_MEMORY : ENTRY_ROOM_MAILBOXES;
}

static size_t *count_of(struct metadata *m, const struct metadata_entry *e)
{
	return &m->bytes[metadata_room(e->mailbox, e->name)];
}

void metadata_free(struct metadata **m)
{
	if (*m == NULL)
		return;
	g_tree_destroy((*m)->entries);
	g_free(*m);
	*m = NULL;
}

static void remove_entry(struct metadata *m, const struct metadata_entry *key)
{
	const struct metadata_entry *e = g_tree_lookup(m->entries, key);

	if (e == NULL)
		return;
	*count_of(m, e) -= metadata_weight(e->name, e->value.bytes);
	g_tree_remove(m->entries, e);
}

void metadata_put(struct metadata **m, const struct metadata_entry *entry)
{
	struct metadata_entry *e = entry_copy(entry);

	if (*m == NULL) {
		*m = g_new0(struct metadata, 1);
		(*m)->entries = g_tree_new_full(compare, NULL, g_free, NULL);
	}
	remove_entry(*m, e);
	g_tree_insert((*m)->entries, e, e);
	*count_of(*m, e) += metadata_weight(e->name, e->value.bytes);
}

void metadata_remove(struct metadata *m, uint64_t mailbox, uint64_t reader, const char *name)
{
	struct metadata_entry key = key_of(mailbox, reader, name);

	if (m != NULL)
		remove_entry(m, &key);
}

void metadata_remove_mailbox(struct metadata *m, uint64_t mailbox)
{
	for (;;) {
		struct metadata_walk w = metadata_from(m, mailbox);
		const struct metadata_entry *e = metadata_next(&w);

		if (e == NULL || e->mailbox != mailbox)
			return;
		remove_entry(m, e);
	}
}

const struct metadata_entry *metadata_find(const struct metadata *m, uint64_t mailbox,
					   uint64_t reader, const char *name)
{
	struct metadata_entry key = key_of(mailbox, reader, name);

	return m == NULL ? NULL : g_tree_lookup(m->entries, &key);
}

struct metadata_walk metadata_from(const struct metadata *m, uint64_t mailbox)
{
	struct metadata_entry key = key_of(mailbox, 0, "");

	return (struct metadata_walk){ m == NULL ? NULL : g_tree_lower_bound(m->entries, &key) };
}

const struct metadata_entry *metadata_next(struct metadata_walk *w)
{
	const struct metadata_entry *e = w->at == NULL ? NULL : g_tree_node_key(w->at);

	if (w->at != NULL)
		w->at = g_tree_node_next(w->at);
	return e;
}
