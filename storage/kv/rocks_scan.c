#include "storage/kv/rocks_scan.h"

#include "storage/base/err.h"
#include "storage/kv/rocks_tombstones.h"

enum { LOSES_READ_ERRORS = ROCKSDB_MAJOR < 9 };

struct cursor {
	rocksdb_readoptions_t *options; /* holds the bounds, so it outlives the iterator */
	rocksdb_iterator_t *it;
};

static struct cursor cursor_open(const struct rocks_scan *s, bool ignores_tombstones)
{
	struct cursor c = { .options = rocksdb_readoptions_create() };
	const struct kv_range *r = s->range;

	if (s->snapshot != NULL)
		rocksdb_readoptions_set_snapshot(c.options, s->snapshot);
	if (r != NULL) {
		rocksdb_readoptions_set_iterate_lower_bound(c.options, r->lo.at, r->lo.bytes);
		rocksdb_readoptions_set_iterate_upper_bound(c.options, r->hi.at, r->hi.bytes);
	}
	rocksdb_readoptions_set_fill_cache(c.options, s->fills_cache);
	rocksdb_readoptions_set_ignore_range_deletions(c.options, ignores_tombstones);
	c.it = s->handle == NULL ? rocksdb_create_iterator(s->db, c.options)
				 : rocksdb_create_iterator_cf(s->db, c.options, s->handle);
	return c;
}

static void cursor_close(struct cursor c)
{
	rocksdb_iter_destroy(c.it);
	rocksdb_readoptions_destroy(c.options);
}

static void seek_start(const struct rocks_scan *s, rocksdb_iterator_t *it)
{
	if (s->is_descending)
		rocksdb_iter_seek_to_last(it);
	else if (s->range != NULL)
		rocksdb_iter_seek(it, s->range->lo.at, s->range->lo.bytes);
	else
		rocksdb_iter_seek_to_first(it);
}

static void advance(const struct rocks_scan *s, rocksdb_iterator_t *it)
{
	if (s->is_descending)
		rocksdb_iter_prev(it);
	else
		rocksdb_iter_next(it);
}

static struct span key_of(const rocksdb_iterator_t *it)
{
	struct span key;

	key.at = rocksdb_iter_key(it, &key.bytes);
	return key;
}

/* Moves the checker up to `key`, or to the end if that is NULL. Returns false if a read fails. */
static bool check_up_to(const struct rocks_scan *s, rocksdb_iterator_t *checker,
			const struct span *key, char **err)
{
	for (; rocksdb_iter_valid(checker); advance(s, checker)) {
		int order = key == NULL ? 0 : span_compare(key_of(checker), *key);

		if (key != NULL && (s->is_descending ? order <= 0 : order >= 0))
			return true;
	}
	rocksdb_iter_get_error(checker, err);
	return *err == NULL;
}

/* `checker` may be NULL. It reads each block after `rows`, so it also meets damage that is new. */
static int deliver(const struct rocks_scan *s, rocksdb_iterator_t *rows,
		   rocksdb_iterator_t *checker, kv_row_fn fn, void *data, char **err)
{
	seek_start(s, rows);
	if (checker != NULL)
		seek_start(s, checker);
	for (; rocksdb_iter_valid(rows); advance(s, rows)) {
		struct span key = key_of(rows), value;

		if (checker != NULL && !check_up_to(s, checker, &key, err))
			return OK;
		value.at = rocksdb_iter_value(rows, &value.bytes);
		int rc = fn(data, key, value);

		if (rc != OK)
			return rc;
	}
	rocksdb_iter_get_error(rows, err);
	if (checker != NULL && *err == NULL)
		(void)check_up_to(s, checker, NULL, err);
	return OK;
}

int rocks_scan(const struct rocks_scan *s, kv_row_fn fn, void *data, char **err)
{
	struct tombstones *t = s->range != NULL ? s->tombstones : NULL;
	uint64_t version = t != NULL ? tombstones_version(t) : 0;
	bool has_tombstones = t == NULL || tombstones_overlap(t, s->family, *s->range);
	struct cursor reliable = cursor_open(s, LOSES_READ_ERRORS);
	int rc;

	/* The cursor also sees what was written after we asked. */
	if (LOSES_READ_ERRORS && (has_tombstones || tombstones_version(t) != version)) {
		struct cursor rows = cursor_open(s, false);

		rc = deliver(s, rows.it, reliable.it, fn, data, err);
		cursor_close(rows);
	} else {
		rc = deliver(s, reliable.it, NULL, fn, data, err);
	}
	cursor_close(reliable);
	return rc;
}
