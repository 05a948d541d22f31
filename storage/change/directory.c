#include "storage/change/directory.h"

#include "storage/base/decode.h"
#include "storage/base/limits.h"
#include "storage/change/domain_rows.h"

#include <assert.h>
#include <glib.h>
#include <string.h>

enum {
	ENTRY_OVERHEAD_BYTES = 16,
	PAGE_BYTES = READ_FRAME_MAX_BYTES - DIRECTORY_ROW_MAX_BYTES - 2 * DIRECTORY_KEY_MAX_BYTES,
};
static_assert(PAGE_BYTES > 0, "a page that ends with the largest row fits one frame");

/* One allocation: the key with its NUL, followed by the encoded row. */
struct stored_row {
	uint32_t key_bytes, row_bytes;
	uint32_t written;   /* the lower half of the stamp after this row was stored */
	uint8_t kind;       /* Tm__MemberKind; a read can skip the row without decoding it */
	bool is_unfinished; /* likewise */
	char key[];
};

struct directory {
	GTree *rows; /* key -> struct stored_row, which owns the key */
	/* The upper half identifies this copy. The lower half counts changes under KEYS_PREFIX. */
	uint64_t stamp;
};

static gint compare_keys(gconstpointer a, gconstpointer b, gpointer unused)
{
	(void)unused;
	return strcmp(a, b);
}

/* Push subscriptions have keys. */
static void wipe_row(gpointer data)
{
	struct stored_row *s = data;

	explicit_bzero(s->key + s->key_bytes, s->row_bytes);
	g_free(s);
}

struct directory *directory_new(void)
{
	struct directory *d = g_new0(struct directory, 1);

	d->rows = g_tree_new_full(compare_keys, NULL, NULL, wipe_row);
	d->stamp = (uint64_t)(g_random_int() | 1) << 32;
	return d;
}

void directory_free(struct directory **d)
{
	if (*d == NULL)
		return;
	g_tree_destroy((*d)->rows);
	g_clear_pointer(d, g_free);
}

/* Returns the kind by which ReadDirectory selects a member row or the row of an alias. */
static Tm__MemberKind kind_of(const Tm__DirectoryRow *row)
{
	if (row->name != NULL && row->name->n_targets > 0)
		return TM__MEMBER_KIND__MEMBER_ALIAS;
	return row->member == NULL ? TM__MEMBER_KIND__MEMBER_NONE : member_kind(row->member);
}

void directory_put(struct directory *d, const char *key, const Tm__DirectoryRow *row)
{
	if (g_str_has_prefix(key, KEYS_PREFIX))
		d->stamp++;
	if (row == NULL) {
		(void)g_tree_remove(d->rows, key);
		return;
	}
	size_t key_bytes = strlen(key) + 1, row_bytes = tm__directory_row__get_packed_size(row);
	struct stored_row *s = g_malloc(sizeof(*s) + key_bytes + row_bytes);

	s->key_bytes = (uint32_t)key_bytes;
	s->row_bytes = (uint32_t)row_bytes;
	s->written = (uint32_t)d->stamp;
	s->kind = (uint8_t)kind_of(row);
	s->is_unfinished = (row->domain != NULL && domain_has_work(row->domain)) ||
			   (row->member != NULL && row->member->ticket.len > 0);
	memcpy(s->key, key, key_bytes);
	(void)tm__directory_row__pack(row, (uint8_t *)s->key + key_bytes);
	g_tree_replace(d->rows, s->key, s);
}

static Tm__DirectoryRow *decode_row(const struct stored_row *s, struct arena *a)
{
	Tm__DirectoryRow *row = decode_arena(&tm__directory_row__descriptor, a,
					     span_of(s->key + s->key_bytes, s->row_bytes));

	assert(row != NULL); /* directory_put() has encoded it */
	return row;
}

Tm__DirectoryRow *directory_get(const struct directory *d, const char *key, struct arena *a)
{
	const struct stored_row *s = g_tree_lookup(d->rows, key);

	return s == NULL ? NULL : decode_row(s, a);
}

size_t directory_count(const struct directory *d, const char *prefix)
{
	size_t count = 0;

	for (GTreeNode *n = g_tree_lower_bound(d->rows, prefix);
	     n != NULL && g_str_has_prefix(g_tree_node_key(n), prefix); n = g_tree_node_next(n))
		count++;
	return count;
}

static bool is_selected(const Tm__ReadDirectory *read, const struct stored_row *s)
{
	return (read->kind == TM__MEMBER_KIND__MEMBER_NONE || s->kind == read->kind) &&
	       (!read->unfinished || s->is_unfinished);
}

static void add_entry(Tm__DirectoryPage *page, const char *key, Tm__DirectoryRow *row,
		      struct arena *a)
{
	Tm__DirectoryEntry *entry = arena_alloc(a, sizeof(*entry));

	tm__directory_entry__init(entry);
	entry->key = arena_strdup(a, span_str(key));
	entry->row = row;
	page->entries = arena_more(a, page->entries, page->n_entries, sizeof(Tm__DirectoryEntry *));
	page->entries[page->n_entries++] = entry;
}

Tm__DirectoryPage *directory_page(const struct directory *d, const Tm__ReadDirectory *read,
				  struct arena *a)
{
	Tm__DirectoryPage *page = arena_alloc(a, sizeof(*page));
	size_t bytes = 0, prefix_bytes = strlen(read->prefix);

	tm__directory_page__init(page);
	if (read->key[0] != '\0') {
		Tm__DirectoryRow *row = directory_get(d, read->key, a);

		if (row != NULL)
			add_entry(page, read->key, row, a);
		return page;
	}
	page->stamp = read->stamped ? d->stamp : 0;
	if (read->since == d->stamp && read->after[0] == '\0')
		return page;
	GTreeNode *n = strcmp(read->after, read->prefix) >= 0
			       ? g_tree_upper_bound(d->rows, read->after)
			       : g_tree_lower_bound(d->rows, read->prefix);

	for (; n != NULL && !page->more; n = g_tree_node_next(n)) {
		const struct stored_row *s = g_tree_node_value(n);

		if (strncmp(s->key, read->prefix, prefix_bytes) != 0)
			break;
		if (!is_selected(read, s) || strstr(s->key + prefix_bytes, read->contains) == NULL)
			continue;
		page->more =
			bytes >= PAGE_BYTES || (read->limit != 0 && page->n_entries == read->limit);
		bool is_known =
			read->since >> 32 == d->stamp >> 32 && s->written <= (uint32_t)read->since;

		if (!page->more)
			add_entry(page, s->key, is_known ? NULL : decode_row(s, a), a);
		bytes += s->key_bytes + (is_known ? 0 : s->row_bytes) + ENTRY_OVERHEAD_BYTES;
	}
	return page;
}
