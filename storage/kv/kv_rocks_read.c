/* kv_rocks_read.c: what is read of RocksDB. Read tier 2 (persisted) skips what is only in memtables
 * (rule S6); not for iterators. */
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/kv/kv_rocks_private.h"

#include <glib.h>

enum { MULTI_GET_KEYS = 64 };

struct kv_snapshot {
	struct rocks *of;
	const rocksdb_snapshot_t *snapshot;
	rocksdb_readoptions_t *options;
	GSList *unreadable[ROCKS_FAMILIES]; /* GBytes: the keys at which kv_probe() has failed */
};

static int read_err_take(struct kv_rocksdb *k, struct rocks *r, char *text)
{
	int rc = rocks_err(text, NULL);

	if (rc < 0 && rc != ERR_WOULD_WAIT && rc != ERR_NO_MEMORY)
		k->kv.unreadable = true;
	if (rc == ERR_CORRUPT || rc == ERR_IO)
		atomic_store(&r->damaged, true);
	return rc;
}

int kv_rocks_snapshot(struct kv *kv, struct kv_snapshot **ret)
{
	struct kv_rocksdb *k = kv_rocks_of(kv);
	struct kv_snapshot *s = mem_zalloc(1, sizeof(*s));

	s->of = kv_rocks_enter(k);
	s->snapshot = rocksdb_create_snapshot(s->of->db);
	s->options = rocksdb_readoptions_create();
	rocksdb_readoptions_set_snapshot(s->options, s->snapshot);
	*ret = s;
	return OK;
}

void kv_rocks_release(struct kv *kv, struct kv_snapshot *s)
{
	(void)kv;
	rocksdb_readoptions_destroy(s->options);
	for (int f = 0; f < ROCKS_FAMILIES; f++)
		g_slist_free_full(s->unreadable[f], (GDestroyNotify)g_bytes_unref);
	rocksdb_release_snapshot(s->of->db, s->snapshot);
	kv_rocks_leave(s->of);
	free(s);
}

/* RocksDB 7.8 says that a row is there and empty when only a file that is not open could tell. No
 * row that is asked for in memory is empty. */
static int in_memory(enum kv_tier t, size_t bytes)
{
	return t == KV_MEMORY && bytes == 0 ? ERR_WOULD_WAIT : OK;
}

struct from {
	struct rocks *rocks;
	const rocksdb_readoptions_t *options;
};

static int get_with(struct kv_rocksdb *k, struct from from, enum kv_family f, struct span key,
		    struct buf *ret)
{
	char *err = NULL;
	size_t bytes;
	rocksdb_pinnableslice_t *v = rocksdb_get_pinned_cf(
		from.rocks->db, from.options, from.rocks->handles[f], key.at, key.bytes, &err);
	int rc = read_err_take(k, from.rocks, err);

	if (rc < 0)
		return rc;
	if (v == NULL)
		return ERR_NOT_FOUND;
	const char *at = rocksdb_pinnableslice_value(v, &bytes);
	buf_reset(ret);
	buf_put(ret, at, bytes);
	rocksdb_pinnableslice_destroy(v);
	return OK;
}

static int get_newest(struct kv_rocksdb *k, enum kv_tier t, enum kv_family f, struct span key,
		      struct buf *ret)
{
	struct rocks *r = kv_rocks_enter(k);
	int rc = get_with(k, (struct from){ r, k->newest[t] }, f, key, ret);

	kv_rocks_leave(r);
	return rc;
}

int kv_rocks_get(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct span key,
		 struct buf *ret)
{
	struct kv_rocksdb *k = kv_rocks_of(kv);

	return s == NULL ? get_newest(k, KV_ALL, f, key, ret)
			 : get_with(k, (struct from){ s->of, s->options }, f, key, ret);
}

int kv_rocks_get_tier(struct kv *kv, enum kv_tier t, enum kv_family f, struct span key,
		      struct buf *ret)
{
	int rc = get_newest(kv_rocks_of(kv), t, f, key, ret);

	return rc == OK ? in_memory(t, ret->bytes) : rc;
}

/* Up to MULTI_GET_KEYS keys; `first` is the index of the first of them for fn. */
static int get_some(struct kv_rocksdb *k, enum kv_tier t, enum kv_family f, const struct span *keys,
		    size_t count, size_t first, kv_found_fn fn, void *data)
{
	const char *at[MULTI_GET_KEYS] = { NULL };
	size_t bytes[MULTI_GET_KEYS] = { 0 };
	rocksdb_pinnableslice_t *values[MULTI_GET_KEYS];
	char *errs[MULTI_GET_KEYS];
	struct rocks *r = kv_rocks_enter(k);
	int rc = OK;

	for (size_t i = 0; i < count; i++) {
		at[i] = keys[i].at;
		bytes[i] = keys[i].bytes;
	}
	rocksdb_batched_multi_get_cf(r->db, k->newest[t], r->handles[f], count, at, bytes, values,
				     errs, true);
	for (size_t i = 0; i < count; i++) {
		size_t n;
		int one = read_err_take(k, r, errs[i]);

		if (rc == OK)
			rc = one;
		if (rc == OK && values[i] != NULL) {
			const char *v = rocksdb_pinnableslice_value(values[i], &n);

			rc = fn(data, first + i, span_of(v, n));
		}
		if (values[i] != NULL)
			rocksdb_pinnableslice_destroy(values[i]);
	}
	kv_rocks_leave(r);
	return rc;
}

/* Asked for several rows, RocksDB 7.8 reads from the disk what is not in memory, whatever it was
 * told, and does not even keep it. */
static int get_from_memory(struct kv *kv, enum kv_family f, const struct span *keys, size_t count,
			   kv_found_fn fn, void *data)
{
	struct buf row = { 0 };
	int rc = OK;

	for (size_t i = 0; rc == OK && i < count; i++) {
		rc = kv_rocks_get_tier(kv, KV_MEMORY, f, keys[i], &row);
		if (rc == OK)
			rc = fn(data, i, buf_span(&row));
		else if (rc == ERR_NOT_FOUND)
			rc = OK;
	}
	buf_free(&row);
	return rc;
}

int kv_rocks_get_many(struct kv *kv, enum kv_tier t, enum kv_family f, const struct span *keys,
		      size_t count, kv_found_fn fn, void *data)
{
	int rc = OK;

	if (t == KV_MEMORY)
		return get_from_memory(kv, f, keys, count, fn, data);
	for (size_t done = 0; rc == OK && done < count;) {
		size_t n = count - done < MULTI_GET_KEYS ? count - done : MULTI_GET_KEYS;

		rc = get_some(kv_rocks_of(kv), t, f, keys + done, n, done, fn, data);
		done += n;
	}
	return rc;
}

struct walk {
	struct rocks *of;
	rocksdb_readoptions_t *options;
	rocksdb_iterator_t *it;
};

static struct walk walk_begin(struct kv_rocksdb *k, const struct kv_snapshot *s, enum kv_family f,
			      struct kv_range range)
{
	struct walk w = { .of = kv_rocks_enter(k), .options = rocksdb_readoptions_create() };

	if (s != NULL) {
		kv_rocks_leave(w.of);
		w.of = s->of;
		atomic_fetch_add(&w.of->users, 1);
		rocksdb_readoptions_set_snapshot(w.options, s->snapshot);
	}
	rocksdb_readoptions_set_iterate_lower_bound(w.options, range.lo.at, range.lo.bytes);
	rocksdb_readoptions_set_iterate_upper_bound(w.options, range.hi.at, range.hi.bytes);
	/* What is walked is kept by the caller, or not wanted again soon. */
	rocksdb_readoptions_set_fill_cache(w.options, f == KV_SMALL);
	w.it = rocksdb_create_iterator_cf(w.of->db, w.options, w.of->handles[f]);
	return w;
}

int kv_rocks_row(const rocksdb_iterator_t *it, kv_row_fn fn, void *data)
{
	size_t key_bytes;
	size_t value_bytes;
	const char *key = rocksdb_iter_key(it, &key_bytes);
	const char *value = rocksdb_iter_value(it, &value_bytes);

	return fn(data, span_of(key, key_bytes), span_of(value, value_bytes));
}

static int walk_end(struct kv_rocksdb *k, struct walk *w, int rc)
{
	char *err = NULL;

	rocksdb_iter_get_error(w->it, &err);
	int failed = read_err_take(k, w->of, err);
	rocksdb_iter_destroy(w->it);
	rocksdb_readoptions_destroy(w->options);
	kv_rocks_leave(w->of);
	return rc < 0 ? rc : failed;
}

static bool range_contains(struct kv_range range, struct span key)
{
	return span_compare(range.lo, key) <= 0 && span_compare(key, range.hi) < 0;
}

/* A seek to the first key of a table does report the error. */
void kv_rocks_probe(struct kv *kv, struct kv_snapshot *s, struct kv_range range)
{
	const rocksdb_livefiles_t *live = rocksdb_livefiles(s->of->db);

	for (int i = 0; i < rocksdb_livefiles_count(live); i++) {
		size_t bytes = 0;
		const char *key = rocksdb_livefiles_smallestkey(live, i, &bytes);

		for (int f = 0; f < ROCKS_FAMILIES && range_contains(range, span_of(key, bytes));
		     f++) {
			struct walk w = walk_begin(kv_rocks_of(kv), s, (enum kv_family)f, range);

			rocksdb_iter_seek(w.it, key, bytes);
			if (walk_end(kv_rocks_of(kv), &w, OK) < 0)
				s->unreadable[f] =
					g_slist_prepend(s->unreadable[f], g_bytes_new(key, bytes));
		}
	}
	rocksdb_livefiles_destroy(live);
}

/* Returns true if it has shortened the range. */
static bool end_before_unreadable(const GSList *keys, struct kv_range *range)
{
	bool is_shortened = false;

	for (; keys != NULL; keys = keys->next) {
		struct span key =
			span_of(g_bytes_get_data(keys->data, NULL), g_bytes_get_size(keys->data));

		if (range_contains(*range, key)) {
			range->hi = key;
			is_shortened = true;
		}
	}
	return is_shortened;
}

int kv_rocks_iterate(struct kv *kv, const struct kv_snapshot *s, enum kv_family f,
		     struct kv_range range, kv_row_fn fn, void *data)
{
	bool is_shortened = s != NULL && end_before_unreadable(s->unreadable[f], &range);
	struct walk w = walk_begin(kv_rocks_of(kv), s, f, range);
	int rc = OK;

	for (rocksdb_iter_seek(w.it, range.lo.at, range.lo.bytes);
	     rc == OK && rocksdb_iter_valid(w.it); rocksdb_iter_next(w.it))
		rc = kv_rocks_row(w.it, fn, data);
	return walk_end(kv_rocks_of(kv), &w, rc == OK && is_shortened ? ERR_CORRUPT : rc);
}

int kv_rocks_last(struct kv *kv, enum kv_family f, struct kv_range range, kv_row_fn fn, void *data)
{
	struct walk w = walk_begin(kv_rocks_of(kv), NULL, f, range);

	rocksdb_iter_seek_to_last(w.it);
	bool found = rocksdb_iter_valid(w.it) != 0;
	int rc = walk_end(kv_rocks_of(kv), &w, found ? kv_rocks_row(w.it, fn, data) : OK);
	if (rc < 0)
		return rc;
	return found ? OK : ERR_NOT_FOUND;
}

bool kv_rocks_figure(struct kv *kv, const char *name, uint64_t *ret)
{
	struct kv_rocksdb *k = kv_rocks_of(kv);
	struct rocks *r = kv_rocks_enter(k);
	uint64_t sum = 0;
	bool known = true;

	for (int i = 0; known && i < ROCKS_FAMILIES; i++) {
		uint64_t one = 0;

		known = rocksdb_property_int_cf(r->db, r->handles[i], name, &one) == 0;
		sum += one;
	}
	kv_rocks_leave(r);
	if (known)
		*ret = sum;
	return known;
}
