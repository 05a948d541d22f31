/* rocks_tombstones.c: an element of a list is the family (1) and the two bounds, each of which
 * follows its length (4). */
#include "storage/kv/rocks_tombstones.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/kv/kv_file_private.h"

#include <assert.h>
#include <fcntl.h>
#include <glib.h>
#include <unistd.h>

struct tombstones {
	/* The holder of the turn. */
	GHashTable *tables; /* the list of each live table as GBytes, by file name */

	_Atomic uint64_t version;
	pthread_mutex_t lock;          /* protects the rest */
	GTree *ranges[ROCKS_FAMILIES]; /* of struct kv_range; they do not overlap */
};

/* ---- lists ---- */

static void bound_put(struct buf *list, struct span bound)
{
	uint8_t length[4];

	be32_put(length, (uint32_t)bound.bytes);
	buf_put(list, length, sizeof(length));
	buf_put_span(list, bound);
}

static struct span bound_get(const char **at)
{
	struct span bound = span_of(*at + 4, be32_get((const uint8_t *)*at));

	*at = bound.at + bound.bytes;
	return bound;
}

void tombstone_list_put(struct buf *list, unsigned family, struct kv_range range)
{
	assert(family < ROCKS_FAMILIES);
	if (span_compare(range.lo, range.hi) >= 0)
		return;
	buf_putc(list, (char)family);
	bound_put(list, range.lo);
	bound_put(list, range.hi);
}

/* ---- sets of ranges ---- */

/* Ranges that overlap count as equal, so a lookup finds one of them. */
static int compare_ranges(const void *a, const void *b, void *data)
{
	const struct kv_range *x = a, *y = b;

	(void)data;
	if (span_compare(x->hi, y->lo) <= 0)
		return -1;
	return span_compare(y->hi, x->lo) <= 0;
}

/* The copy and its bounds are one allocation. */
static struct kv_range *range_copy(struct span lo, struct span hi)
{
	struct kv_range *copy = mem_alloc(sizeof(*copy) + lo.bytes + hi.bytes);
	char *at = (char *)(copy + 1);

	copy->lo = span_of(memcpy(at, lo.at, lo.bytes), lo.bytes);
	copy->hi = span_of(memcpy(at + lo.bytes, hi.at, hi.bytes), hi.bytes);
	return copy;
}

static void insert_range(GTree *set, struct span lo, struct span hi)
{
	struct kv_range *range = range_copy(lo, hi);

	for (const struct kv_range *other; (other = g_tree_lookup(set, range)) != NULL;) {
		struct kv_range *both =
			range_copy(span_compare(other->lo, range->lo) < 0 ? other->lo : range->lo,
				   span_compare(other->hi, range->hi) > 0 ? other->hi : range->hi);

		g_tree_remove(set, other);
		free(range);
		range = both;
	}
	g_tree_insert(set, range, range);
}

static void insert_list(GTree *const *sets, struct span list)
{
	for (const char *at = list.at; list.bytes > 0 && at < list.at + list.bytes;) {
		GTree *set = sets[(uint8_t)*at++];
		struct span lo = bound_get(&at), hi = bound_get(&at);

		insert_range(set, lo, hi);
	}
}

/* ---- tables ---- */

struct table_tombstones {
	unsigned family;
	struct buf list;
};

static int note_tombstone(void *data, struct span lo, struct span hi)
{
	struct table_tombstones *t = data;

	tombstone_list_put(&t->list, t->family, (struct kv_range){ lo, hi });
	return OK;
}

/* If the table is damaged, or a compaction has just replaced it, all of its keys count. */
static GBytes *read_table(const struct rocks *r, const rocksdb_livefiles_t *live, int i)
{
	const char *name = rocksdb_livefiles_name(live, i);
	const char *family = rocksdb_livefiles_column_family_name(live, i);
	struct kv_file file = { .kind = KV_FILE_TABLE, .bytes = rocksdb_livefiles_size(live, i) };
	struct file_scan scan = { .file = &file, .pacer = kv_pacer_unlimited() };
	struct table_tombstones t = { 0 };

	while (strcmp(family, rocks_family_name(t.family)) != 0)
		t.family++;
	scan.fd = openat(r->dir_fd, name + strspn(name, "/"), O_RDONLY | O_CLOEXEC);
	if (scan.fd < 0 || rocks_table_tombstones(&scan, note_tombstone, &t) < 0) {
		struct span first, last;

		first.at = rocksdb_livefiles_smallestkey(live, i, &first.bytes);
		last.at = rocksdb_livefiles_largestkey(live, i, &last.bytes);
		kv_key_above(&scan.data, last);
		(void)note_tombstone(&t, first, buf_span(&scan.data));
	}
	if (scan.fd >= 0)
		close(scan.fd);
	GBytes *list = g_bytes_new(t.list.at, t.list.bytes);

	buf_free(&t.list);
	buf_free(&scan.data);
	return list;
}

/* Reads only the tables that are new since the last call. */
static void load_tables(struct tombstones *t, const struct rocks *r)
{
	const rocksdb_livefiles_t *live = rocksdb_livefiles(r->db);
	GHashTable *tables = g_hash_table_new_full(g_str_hash, g_str_equal, g_free,
						   (GDestroyNotify)g_bytes_unref);
	GTree *sets[ROCKS_FAMILIES];

	for (int f = 0; f < ROCKS_FAMILIES; f++)
		sets[f] = g_tree_new_full(compare_ranges, NULL, free, NULL);
	for (int i = 0; i < rocksdb_livefiles_count(live); i++) {
		const char *name = rocksdb_livefiles_name(live, i);
		GBytes *list = t->tables == NULL ? NULL : g_hash_table_lookup(t->tables, name);

		list = list != NULL ? g_bytes_ref(list) : read_table(r, live, i);
		insert_list(sets, span_of(g_bytes_get_data(list, NULL), g_bytes_get_size(list)));
		g_hash_table_insert(tables, g_strdup(name), list);
	}
	rocksdb_livefiles_destroy(live);
	g_clear_pointer(&t->tables, g_hash_table_destroy);
	t->tables = tables;
	for (int f = 0; f < ROCKS_FAMILIES; f++) {
		pthread_mutex_lock(&t->lock);
		GTree *old = t->ranges[f];

		t->ranges[f] = sets[f];
		pthread_mutex_unlock(&t->lock);
		g_clear_pointer(&old, g_tree_destroy);
	}
}

/* ---- the interface ---- */

struct tombstones *tombstones_new(const struct rocks *r)
{
	struct tombstones *t = mem_zalloc(1, sizeof(*t));

	pthread_mutex_init(&t->lock, NULL);
	load_tables(t, r);
	return t;
}

void tombstones_free(struct tombstones *t)
{
	if (t == NULL)
		return;
	for (int f = 0; f < ROCKS_FAMILIES; f++)
		g_tree_destroy(t->ranges[f]);
	g_hash_table_destroy(t->tables);
	pthread_mutex_destroy(&t->lock);
	free(t);
}

void tombstones_add(struct tombstones *t, struct span list)
{
	if (list.bytes == 0)
		return;
	pthread_mutex_lock(&t->lock);
	insert_list(t->ranges, list);
	pthread_mutex_unlock(&t->lock);
	atomic_fetch_add(&t->version, 1);
}

void tombstones_reload(struct tombstones *t, const struct rocks *r)
{
	int count = 0;

	pthread_mutex_lock(&t->lock);
	for (int f = 0; f < ROCKS_FAMILIES; f++)
		count += g_tree_nnodes(t->ranges[f]);
	pthread_mutex_unlock(&t->lock);
	if (count > 0)
		load_tables(t, r);
}

bool tombstones_overlap(struct tombstones *t, unsigned family, struct kv_range range)
{
	assert(family < ROCKS_FAMILIES);
	pthread_mutex_lock(&t->lock);
	bool overlap = g_tree_lookup(t->ranges[family], &range) != NULL;

	pthread_mutex_unlock(&t->lock);
	return overlap;
}

uint64_t tombstones_version(const struct tombstones *t)
{
	return atomic_load(&t->version);
}
