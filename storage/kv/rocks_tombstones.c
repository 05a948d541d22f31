/* rocks_tombstones.c: an element of a list is the family (1) and the two bounds, each of which
 * follows its length (4). */
#include "storage/kv/rocks_tombstones.h"

#include "storage/base/bisect.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/kv/kv_file_private.h"

#include <assert.h>
#include <fcntl.h>
#include <glib.h>
#include <unistd.h>

enum { LEVELS = 7 };
/* The tables of one level that are read for one question. It must exceed the number that a large
 * mailbox spans, because the other way of iterating takes twice as long. */
enum { UNREAD_MAX = 16 };

/* A live table. It is a GAtomicRcBox, because it is read without the lock. */
struct sst {
	struct kv_file file;
	unsigned family;
	struct kv_range *keys;
	_Atomic(GBytes *) list; /* NULL: it has not been read */
};

struct tombstones {
	int dir_fd; /* fixed; the instance's */

	/* The holder of the turn. */
	GHashTable *tables; /* struct sst, by file name */

	_Atomic uint64_t version;
	pthread_mutex_t lock;          /* protects the rest */
	GTree *ranges[ROCKS_FAMILIES]; /* of struct kv_range; they do not overlap */
	/* The tables whose lists are not in `ranges` yet, by key. `tables` has the references. */
	GPtrArray *unread[ROCKS_FAMILIES][LEVELS];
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

static void sst_clear(void *data)
{
	struct sst *s = data;

	free(s->keys);
	g_bytes_unref(atomic_load(&s->list));
}

static void sst_unref(void *s)
{
	g_atomic_rc_box_release_full(s, sst_clear);
}

static struct sst *sst_new(const rocksdb_livefiles_t *live, int i, const char *name)
{
	const char *family = rocksdb_livefiles_column_family_name(live, i);
	struct sst *s = g_atomic_rc_box_new0(struct sst);
	struct span first, last;
	struct buf end = { 0 };

	s->file =
		(struct kv_file){ .kind = KV_FILE_TABLE, .bytes = rocksdb_livefiles_size(live, i) };
	g_strlcpy(s->file.name, name, sizeof(s->file.name));
	while (strcmp(family, rocks_family_name(s->family)) != 0)
		s->family++;
	first.at = rocksdb_livefiles_smallestkey(live, i, &first.bytes);
	last.at = rocksdb_livefiles_largestkey(live, i, &last.bytes);
	kv_key_above(&end, last);
	s->keys = range_copy(first, buf_span(&end));
	buf_free(&end);
	return s;
}

/* If the table is damaged, or a compaction has replaced it, all of its keys count. */
static void sst_read(struct sst *s, int dir_fd)
{
	struct file_scan scan = { .file = &s->file, .pacer = kv_pacer_unlimited() };
	struct table_tombstones t = { .family = s->family };
	GBytes *none = NULL;

	if (atomic_load(&s->list) != NULL)
		return;
	scan.fd = openat(dir_fd, s->file.name, O_RDONLY | O_CLOEXEC);
	if (scan.fd < 0 || rocks_table_tombstones(&scan, note_tombstone, &t) < 0)
		(void)note_tombstone(&t, s->keys->lo, s->keys->hi);
	if (scan.fd >= 0)
		close(scan.fd);
	GBytes *list = g_bytes_new(t.list.at, t.list.bytes);

	if (!atomic_compare_exchange_strong(&s->list, &none, list))
		g_bytes_unref(list);
	buf_free(&t.list);
	buf_free(&scan.data);
}

static void insert_table(GTree *const *sets, struct sst *s)
{
	GBytes *list = atomic_load(&s->list);

	insert_list(sets, span_of(g_bytes_get_data(list, NULL), g_bytes_get_size(list)));
}

/* Installs the family's new sets, and frees the old ones. */
static void replace_family(struct tombstones *t, int family, GTree *ranges, GPtrArray **unread)
{
	GPtrArray *old_unread[LEVELS];

	pthread_mutex_lock(&t->lock);
	GTree *old = t->ranges[family];

	t->ranges[family] = ranges;
	memcpy(old_unread, t->unread[family], sizeof(old_unread));
	memcpy(t->unread[family], unread, sizeof(old_unread));
	pthread_mutex_unlock(&t->lock);
	g_clear_pointer(&old, g_tree_destroy);
	for (int level = 0; level < LEVELS; level++)
		g_clear_pointer(&old_unread[level], g_ptr_array_unref);
}

/* Reads only the tables that are new since the last call, and at first only those of level 0. */
static void load_tables(struct tombstones *t, const struct rocks *r)
{
	const rocksdb_livefiles_t *live = rocksdb_livefiles(r->db);
	GHashTable *tables = g_hash_table_new_full(g_str_hash, g_str_equal, NULL, sst_unref);
	GTree *sets[ROCKS_FAMILIES];
	GPtrArray *unread[ROCKS_FAMILIES][LEVELS];

	for (int f = 0; f < ROCKS_FAMILIES; f++) {
		sets[f] = g_tree_new_full(compare_ranges, NULL, free, NULL);
		for (int level = 0; level < LEVELS; level++)
			unread[f][level] = g_ptr_array_new();
	}
	for (int i = 0; i < rocksdb_livefiles_count(live); i++) {
		const char *path = rocksdb_livefiles_name(live, i),
			   *name = path + strspn(path, "/");
		struct sst *known = t->tables == NULL ? NULL : g_hash_table_lookup(t->tables, name);
		struct sst *s =
			known != NULL ? g_atomic_rc_box_acquire(known) : sst_new(live, i, name);
		int level = rocksdb_livefiles_level(live, i);

		assert(level >= 0 && level < LEVELS);
		if (level == 0 || (t->tables != NULL && known == NULL))
			sst_read(s, t->dir_fd);
		if (atomic_load(&s->list) != NULL)
			insert_table(sets, s);
		else
			g_ptr_array_add(unread[s->family][level],
					s); /* RocksDB lists them by key */
		g_hash_table_replace(tables, s->file.name, s);
	}
	rocksdb_livefiles_destroy(live);
	for (int f = 0; f < ROCKS_FAMILIES; f++)
		replace_family(t, f, sets[f], unread[f]);
	g_clear_pointer(&t->tables, g_hash_table_destroy);
	t->tables = tables;
}

/* Returns the index of the first table that does not end before the range. */
static unsigned first_unread(const GPtrArray *unread, struct kv_range range)
{
	struct bisect b = bisect_all(unread->len);

	while (bisect_next(&b))
		bisect_go(&b, compare_ranges(((struct sst *)unread->pdata[b.at])->keys, &range,
					     NULL) < 0);
	return (unsigned)b.lo;
}

static bool is_unread_in(const GPtrArray *unread, unsigned i, struct kv_range range)
{
	return i < unread->len &&
	       compare_ranges(((struct sst *)unread->pdata[i])->keys, &range, NULL) == 0;
}

/* Returns true if the range may have tombstones. Otherwise it may set *next to a reference to a
 * table that has to be read first. An iteration over many tables often ends in the first, so they
 * are not read for it. The caller holds the lock. */
static bool may_overlap(struct tombstones *t, unsigned family, struct kv_range range,
			struct sst **next)
{
	struct sst *found = NULL;

	if (g_tree_lookup(t->ranges[family], &range) != NULL)
		return true;
	for (int level = 1; level < LEVELS; level++) {
		const GPtrArray *unread = t->unread[family][level];
		unsigned i = first_unread(unread, range);

		if (is_unread_in(unread, i + UNREAD_MAX, range))
			return true;
		if (is_unread_in(unread, i, range))
			found = unread->pdata[i];
	}
	*next = found == NULL ? NULL : g_atomic_rc_box_acquire(found);
	return false;
}

/* The caller holds the lock. A reload may have dropped or moved the table meanwhile. */
static void take_table(struct tombstones *t, struct sst *s)
{
	for (int level = 1; level < LEVELS; level++)
		if (g_ptr_array_remove(t->unread[s->family][level], s))
			insert_table(t->ranges, s);
}

/* ---- the interface ---- */

struct tombstones *tombstones_new(const struct rocks *r)
{
	struct tombstones *t = mem_zalloc(1, sizeof(*t));

	t->dir_fd = r->dir_fd;
	pthread_mutex_init(&t->lock, NULL);
	load_tables(t, r);
	return t;
}

void tombstones_free(struct tombstones *t)
{
	if (t == NULL)
		return;
	for (int f = 0; f < ROCKS_FAMILIES; f++)
		replace_family(t, f, NULL, (GPtrArray *[LEVELS]){ NULL });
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
	size_t count = 0;

	pthread_mutex_lock(&t->lock);
	for (int f = 0; f < ROCKS_FAMILIES; f++) {
		count += (size_t)g_tree_nnodes(t->ranges[f]);
		for (int level = 1; level < LEVELS; level++)
			count += t->unread[f][level]->len;
	}
	pthread_mutex_unlock(&t->lock);
	if (count > 0)
		load_tables(t, r);
}

bool tombstones_overlap(struct tombstones *t, unsigned family, struct kv_range range)
{
	struct sst *next = NULL;
	bool overlap;

	assert(family < ROCKS_FAMILIES);
	pthread_mutex_lock(&t->lock);
	while (!(overlap = may_overlap(t, family, range, &next)) && next != NULL) {
		pthread_mutex_unlock(&t->lock);
		sst_read(next, t->dir_fd);
		pthread_mutex_lock(&t->lock);
		take_table(t, next);
		sst_unref(next);
	}
	pthread_mutex_unlock(&t->lock);
	return overlap;
}

uint64_t tombstones_version(const struct tombstones *t)
{
	return atomic_load(&t->version);
}
