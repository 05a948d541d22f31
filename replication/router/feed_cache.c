/* feed_cache.c: see feed_cache.h.
 *
 * Invariant: for each message that exists at the mod-sequence `to` and whose flags last changed in
 * (from, to], a feed has the row of that change. It may also have rows of expunged messages. */
#include "replication/router/feed_cache.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/base/uidset.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>

enum {
	TRIM_AFTER_ROWS = 128,
	FEED_MAX_BYTES = 256 * 1024,
	FEED_CACHE_MAX_BYTES = 8 * 1024 * 1024,
};

struct cached_row {
	Tm__ChangedRow row; /* first */
	uint8_t text[];
};

/* Repeats the numbers of a row, so that searches read no rows. */
struct row_place {
	uint64_t modseq;
	uint32_t uid;
	struct cached_row *row;
};

struct cached_feed {
	struct peer_address leader;
	uint64_t id;
	struct feed_cache *cache;
	uint64_t from, to;
	GArray *rows; /* struct row_place, by ascending UID */
	size_t bytes;
	uint64_t used_ms;
	/* Since the last trim. */
	unsigned added;
	uint64_t oldest_asked;
};

struct feed_cache {
	GHashTable *feeds; /* struct cached_feed */
	size_t bytes;
};

static guint cached_feed_hash(gconstpointer key)
{
	const struct cached_feed *f = key;

	return (guint)(f->id * 8191 + (uint64_t)f->leader.node.v * 64 + f->leader.loop);
}

static gboolean cached_feed_equal(gconstpointer va, gconstpointer vb)
{
	const struct cached_feed *a = va, *b = vb;

	return a->id == b->id && peer_address_eq(a->leader, b->leader);
}

static struct row_place *places_of(const struct cached_feed *f)
{
	return (struct row_place *)(void *)f->rows->data;
}

static void free_row(struct cached_feed *f, struct cached_row *r)
{
	f->bytes -= sizeof(*r) + r->row.text.len;
	f->cache->bytes -= sizeof(*r) + r->row.text.len;
	free(r);
}

/* Drops the rows up to this mod-sequence. */
static void trim_feed(struct cached_feed *f, uint64_t up_to)
{
	struct row_place *rows = places_of(f);
	guint kept = 0;

	for (guint i = 0; i < f->rows->len; i++) {
		if (rows[i].modseq > up_to)
			rows[kept++] = rows[i];
		else
			free_row(f, rows[i].row);
	}
	g_array_set_size(f->rows, kept);
	f->from = MAX(f->from, up_to);
	f->added = 0;
	f->oldest_asked = UINT64_MAX;
}

static void cached_feed_free(gpointer data)
{
	struct cached_feed *f = data;

	trim_feed(f, UINT64_MAX);
	assert(f->bytes == 0);
	g_array_free(f->rows, TRUE);
	g_free(f);
}

struct feed_cache *feed_cache_new(void)
{
	struct feed_cache *cache = g_new0(struct feed_cache, 1);

	cache->feeds =
		g_hash_table_new_full(cached_feed_hash, cached_feed_equal, cached_feed_free, NULL);
	return cache;
}

void feed_cache_free(struct feed_cache **cache)
{
	if (*cache == NULL)
		return;
	g_hash_table_destroy((*cache)->feeds);
	g_free(*cache);
	*cache = NULL;
}

static gboolean cached_feed_is_old(gpointer key, gpointer value, gpointer now_ms)
{
	const struct cached_feed *f = key;

	(void)value;
	return f->used_ms + 2 * (uint64_t)FEED_KEEP_MILLISECONDS < *(const uint64_t *)now_ms;
}

void feed_cache_tick(struct feed_cache *cache, uint64_t now_ms)
{
	g_hash_table_foreach_remove(cache->feeds, cached_feed_is_old, &now_ms);
}

/* Stores a copy of the row, in place of an older row of the same message. */
static void store_row(struct cached_feed *f, const Tm__ChangedRow *row)
{
	struct cached_row *r = mem_alloc(sizeof(*r) + row->text.len);
	struct row_place *rows = places_of(f), place = { row->modseq, row->uid, r };
	guint low = 0, high = f->rows->len;

	tm__changed_row__init(&r->row);
	r->row.uid = row->uid;
	r->row.modseq = row->modseq;
	r->row.text = (ProtobufCBinaryData){ row->text.len, r->text };
	if (row->text.len > 0)
		memcpy(r->text, row->text.data, row->text.len);
	f->bytes += sizeof(*r) + row->text.len;
	f->cache->bytes += sizeof(*r) + row->text.len;
	f->added++;
	while (low < high) {
		guint middle = (low + high) / 2;

		if (rows[middle].uid < row->uid)
			low = middle + 1;
		else
			high = middle;
	}
	if (low < f->rows->len && rows[low].uid == row->uid) {
		free_row(f, rows[low].row);
		rows[low] = place;
	} else {
		g_array_insert_val(f->rows, low, place);
	}
}

static struct cached_feed *feed_of(struct feed_cache *cache, struct feed_source source, uint64_t id)
{
	struct cached_feed key = { .leader = source.leader, .id = id, .cache = cache };
	struct cached_feed *f = g_hash_table_lookup(cache->feeds, &key);

	if (f == NULL) {
		f = g_new(struct cached_feed, 1);
		*f = key;
		f->rows = g_array_new(FALSE, FALSE, sizeof(struct row_place));
		f->oldest_asked = UINT64_MAX;
		g_hash_table_add(cache->feeds, f);
	}
	f->used_ms = source.now_ms;
	return f;
}

/* Selects the rows that a read without a feed would have returned. */
static bool select_rows(const struct cached_feed *f, const Tm__Known *known, Tm__Changes *c,
			struct arena *a)
{
	struct uidset vanished = { 0 };

	if (uidset_decode(span_of(c->vanished.data, c->vanished.len), UINT32_MAX, &vanished) !=
	    OK) {
		uidset_free(&vanished);
		return false;
	}
	c->rows = arena_alloc(a, (f->rows->len + 1) * sizeof(Tm__ChangedRow *));
	const struct row_place *rows = places_of(f);
	size_t count = 0;

	for (guint i = 0; i < f->rows->len && rows[i].uid < known->uidnext; i++) {
		c->rows[count] =
			&rows[i].row->row; /* the next one overwrites it unless it counts */
		if (vanished.count == 0 || !uidset_has(&vanished, rows[i].uid))
			count += rows[i].modseq > known->seen;
	}
	c->n_rows = count;
	uidset_free(&vanished);
	return true;
}

bool feed_cache_complete(struct feed_cache *cache, struct feed_source source,
			 const Tm__Known *known, Tm__Changes *changes, struct arena *a)
{
	if (changes->feed == 0)
		return true;
	struct cached_feed *f = feed_of(cache, source, changes->feed);

	if (known == NULL || changes->highestmodseq < f->to)
		return false; /* a later answer has overtaken this one */
	f->oldest_asked = MIN(f->oldest_asked, known->seen);
	if (changes->rows_after > f->to || f->bytes > FEED_MAX_BYTES ||
	    cache->bytes > FEED_CACHE_MAX_BYTES)
		trim_feed(f, MAX(f->to, changes->rows_after)); /* a lost answer, or no memory */
	else if (f->added >= TRIM_AFTER_ROWS)
		trim_feed(f, MIN(f->oldest_asked, f->to));
	for (size_t i = 0; i < changes->n_rows; i++)
		store_row(f, changes->rows[i]);
	f->from = MIN(f->from, changes->rows_after);
	f->to = changes->highestmodseq;
	return known->seen >= f->from && select_rows(f, known, changes, a);
}
