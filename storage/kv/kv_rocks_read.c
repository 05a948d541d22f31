/* kv_rocks_read.c: what is read of RocksDB. Read tier 2 (persisted) skips what is only in memtables
 * (rule S6); not for iterators. */
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/kv/kv_rocks_private.h"
#include "storage/kv/rocks_scan.h"

#include <string.h>

enum { MULTI_GET_KEYS = 64 };

struct kv_snapshot {
	struct rocks *of;
	const rocksdb_snapshot_t *snapshot;
	rocksdb_readoptions_t *options;
};

static int read_err_take(struct kv_rocksdb *k, struct rocks *r, char *text)
{
	int rc = rocks_read_err(r, text);

	if (rc < 0 && rc != ERR_WOULD_WAIT && rc != ERR_NO_MEMORY)
		k->kv.unreadable = true;
	return rc;
}

int kv_rocks_snapshot(struct kv *kv, struct kv_snapshot **ret)
{
	struct kv_rocksdb *k = kv_rocks_of(kv);
	struct kv_snapshot *s = mem_alloc(sizeof(*s));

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

static int scan(struct kv_rocksdb *k, const struct kv_snapshot *s, struct rocks_scan how,
		kv_row_fn fn, void *data)
{
	struct rocks *r = s != NULL ? s->of : kv_rocks_enter(k);
	char *err = NULL;

	if (s != NULL) {
		atomic_fetch_add(&r->users, 1);
		how.snapshot = s->snapshot;
	}
	how.db = r->db;
	how.handle = r->handles[how.family];
	how.tombstones = r->tombstones;
	/* What is walked is kept by the caller, or not wanted again soon. */
	how.fills_cache = how.family == KV_SMALL;
	int rc = rocks_scan(&how, fn, data, &err);
	int failed = read_err_take(k, r, err);

	kv_rocks_leave(r);
	return rc < 0 ? rc : failed;
}

int kv_rocks_iterate(struct kv *kv, const struct kv_snapshot *s, enum kv_family f,
		     struct kv_range range, kv_row_fn fn, void *data)
{
	return scan(kv_rocks_of(kv), s, (struct rocks_scan){ .range = &range, .family = f }, fn,
		    data);
}

struct last_row {
	kv_row_fn fn;
	void *data;
	int result;
};

static int take_last_row(void *data, struct span key, struct span value)
{
	struct last_row *l = data;
	int rc = l->fn(l->data, key, value);

	l->result = rc < 0 ? rc : OK;
	return 1;
}

int kv_rocks_last(struct kv *kv, enum kv_family f, struct kv_range range, kv_row_fn fn, void *data)
{
	struct rocks_scan how = { .range = &range, .family = f, .is_descending = true };
	struct last_row l = { fn, data, ERR_NOT_FOUND };
	int rc = scan(kv_rocks_of(kv), NULL, how, take_last_row, &l);

	return rc < 0 ? rc : l.result;
}

bool kv_rocks_figure(struct kv *kv, const char *name, uint64_t *ret)
{
	struct kv_rocksdb *k = kv_rocks_of(kv);
	struct rocks *r = kv_rocks_enter(k);
	uint64_t sum = 0;
	bool known = true;
	/* All families share one cache, and each reports all of it. */
	int families = strstr(name, "block-cache") != NULL ? 1 : ROCKS_FAMILIES;

	for (int i = 0; known && i < families; i++) {
		uint64_t one = 0;

		known = rocksdb_property_int_cf(r->db, r->handles[i], name, &one) == 0;
		sum += one;
	}
	kv_rocks_leave(r);
	if (known)
		*ret = sum;
	return known;
}
