/* kv_rocksdb.c: kv.h over RocksDB 7.8 (rocks.h), which can be replaced while it is used: its life,
 * and what is written. What is read is kv_rocks_read.c's, and how the disk gets its room back
 * kv_rocks_tidy.c's.
 *
 * What is known of it and respected here:
 *   - state/ is flushed by compacting the empty family "default", which with atomic_flush flushes
 *     all families at once (rule S7); rocksdb_flush_cf tears, rocksdb_flush sees one family only.
 *   - Its own log file asserts when it writes again after a full disk, which ends the process: it
 *     is switched off, headers included. What goes wrong comes back as errors.
 *   - It does not come back from every error that passes (rocks.h, RK2).
 * */
#include "storage/kv/kv_rocksdb.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"
#include "storage/kv/aside.h"
#include "storage/kv/kv_rocks_private.h"
#include "storage/kv/rocks_copy.h"
#include "storage/kv/rocks_inventory.h"
#include "storage/kv/rocks_scan.h"
#include "storage/kv/rocks_tombstones.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

enum { REOPEN_BYTES = 8 << 20 };

/* RocksDB's numbers of kv.h's tiers. */
static const int tiers[ROCKS_TIERS] = { [KV_ALL] = 0, [KV_PERSISTED] = 2, [KV_MEMORY] = 1 };

struct rocksdb_batch {
	struct kv_batch head;
	rocksdb_writebatch_t *batch;
	struct buf tombstones; /* its range deletions, for tombstones_add() */
};

static struct rocksdb_batch *batch_of(struct kv_batch *b)
{
	return (struct rocksdb_batch *)b;
}

/* ---- life ---- */

struct rocks *kv_rocks_enter(struct kv_rocksdb *k)
{
	for (;;) {
		struct rocks *r = atomic_load(&k->now);

		atomic_fetch_add(&r->users, 1);
		if (r == atomic_load(&k->now))
			return r;
		atomic_fetch_sub(&r->users, 1);
	}
}

void kv_rocks_leave(struct rocks *r)
{
	atomic_fetch_sub(&r->users, 1);
}

static void kv_rocks_close(struct kv *kv)
{
	struct kv_rocksdb *k = kv_rocks_of(kv);
	struct rocks *r = atomic_load(&k->now);

	if (r != NULL)
		rocks_close(r);
	if (r != NULL && k->beside)
		(void)file_remove_tree(k->dir); /* it took nobody's place */
	while ((r = k->older) != NULL) {
		k->older = r->older;
		rocks_close(r);
	}
	if (k->rebuilds != NULL)
		atomic_store(&k->rebuilds->is_rebuilding, false);
	for (int t = 0; t < ROCKS_TIERS; t++)
		rocksdb_readoptions_destroy(k->newest[t]);
	if (k->owns_cache)
		rocksdb_cache_destroy(k->cache);
	pthread_mutex_destroy(&k->blob_options);
	free(k->dir);
	free(k);
}

/* ---- writing ---- */

static struct kv_batch *rocks_batch_new(struct kv *kv)
{
	struct rocksdb_batch *b = mem_zalloc(1, sizeof(*b));

	b->head.kv = kv;
	b->batch = rocksdb_writebatch_create();
	return &b->head;
}

static void rocks_batch_free(struct kv_batch *b)
{
	rocksdb_writebatch_destroy(batch_of(b)->batch);
	buf_free(&batch_of(b)->tombstones);
	free(b);
}

static void rocks_batch_clear(struct kv_batch *b)
{
	rocksdb_writebatch_clear(batch_of(b)->batch);
	buf_reset(&batch_of(b)->tombstones);
}

/* Families have the same numbers in all that follow each other; a handle says the number. */
static void rocks_batch_put(struct kv_batch *b, enum kv_family f, struct span key, struct span head,
			    struct span tail)
{
	const char *values[2] = { head.at, tail.at };
	size_t bytes[2] = { head.bytes, tail.bytes };
	struct rocks *r = kv_rocks_enter(kv_rocks_of(b->kv));

	rocksdb_writebatch_putv_cf(batch_of(b)->batch, r->handles[f], 1, &key.at, &key.bytes, 2,
				   values, bytes);
	kv_rocks_leave(r);
}

static void rocks_batch_delete(struct kv_batch *b, enum kv_family f, struct span key)
{
	struct rocks *r = kv_rocks_enter(kv_rocks_of(b->kv));

	rocksdb_writebatch_delete_cf(batch_of(b)->batch, r->handles[f], key.at, key.bytes);
	if (f == KV_BODY)
		atomic_store(&kv_rocks_of(b->kv)->deleted, true);
	kv_rocks_leave(r);
}

static void rocks_batch_delete_range(struct kv_batch *b, enum kv_family f, struct kv_range range)
{
	struct rocks *r = kv_rocks_enter(kv_rocks_of(b->kv));

	rocksdb_writebatch_delete_range_cf(batch_of(b)->batch, r->handles[f], range.lo.at,
					   range.lo.bytes, range.hi.at, range.hi.bytes);
	tombstone_list_put(&batch_of(b)->tombstones, f, range);
	kv_rocks_leave(r);
}

static int written(struct kv_rocksdb *k, struct rocks *r, int rc)
{
	if (rc < 0 && atomic_load(&r->broken) == ERR_CORRUPT)
		k->kv.unreadable = true;
	kv_rocks_leave(r);
	return rc;
}

static int kv_rocks_write(struct kv *kv, struct kv_batch *b, bool sync)
{
	struct rocks *r = kv_rocks_enter(kv_rocks_of(kv));

	assert(!sync); /* without a WAL there is nothing to sync */
	assert(!r->is_read_only);
	return written(kv_rocks_of(kv), r,
		       rocks_write(r, batch_of(b)->batch, buf_span(&batch_of(b)->tombstones)));
}

static int kv_rocks_flush(struct kv *kv)
{
	struct rocks *r = kv_rocks_enter(kv_rocks_of(kv));

	return written(kv_rocks_of(kv), r, rocks_flush(r));
}

static int kv_rocks_compact(struct kv *kv, enum kv_family f, struct kv_range range)
{
	struct rocks *r = kv_rocks_enter(kv_rocks_of(kv));

	return written(kv_rocks_of(kv), r, rocks_compact(r, f, range, false));
}

/* RocksDB makes no checkpoint while a file is missing, but a backup has to save the others. */
static int copy_remaining_files(struct rocks *r, const char *to)
{
	int rc = rocks_flush(r);

	if (rc == OK)
		rc = rocks_copy(r, to);
	if (rc == OK)
		rocks_copy_release(r);
	return rc;
}

static int kv_rocks_copy(struct kv *kv, const char *to)
{
	struct rocks *r = kv_rocks_enter(kv_rocks_of(kv));
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/state", to);
	int rc = rocks_checkpoint(r, path);
	struct rocks_inventory files;

	if (rc < 0 && rocks_inventory_take(kv, &files) == OK && files.missing_count > 0)
		rc = copy_remaining_files(r, path);
	return written(kv_rocks_of(kv), r, rc);
}

/* ---- another takes its place ---- */

static int kv_rocks_open(const struct rocks_options *o, bool beside, struct kv **ret,
			 struct buf *why);

/* RocksDB refuses to open if it cannot read the metadata of a table. The other tables are still of
 * use, until state/ is rebuilt. */
static int open_despite_damage(struct rocks_options *o, bool beside, struct kv **ret,
			       struct buf *why)
{
	size_t before = why->bytes;
	int rc = kv_rocks_open(o, beside, ret, why);

	if (rc == ERR_CORRUPT) {
		why->bytes = before;
		o->still = o->lenient = true;
		rc = kv_rocks_open(o, beside, ret, why);
	}
	if (rc < 0)
		return rc;
	struct kv_rocksdb *k = kv_rocks_of(*ret);
	struct rocks_inventory files;

	k->tolerates_damage = true;
	/* RocksDB opens a blob file only when it needs it. */
	if (rocks_inventory_take(*ret, &files) == OK && files.missing_count > 0)
		atomic_store(&atomic_load(&k->now)->damaged, true);
	return OK;
}

static int rocks_must_reopen(struct kv *kv)
{
	struct rocks *r = kv_rocks_enter(kv_rocks_of(kv));
	int rc = rocks_broken(r);

	return written(kv_rocks_of(kv), r, rc);
}

/* Only room that can be had counts: a quota shows nowhere else. */
static bool has_room(const char *dir)
{
	int fd = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	int why = fd < 0 ? 0 : posix_fallocate(fd, 0, REOPEN_BYTES);

	if (fd >= 0)
		close(fd);
	return why != ENOSPC && why != EDQUOT;
}

/* The copy is opened from the manifest on the disk, which may have lost records that the running
 * instance still has in memory. In that case only a rebuild preserves all rows. `before` lists the
 * running instance's files before the copy was made. */
static int verify_copy(struct kv *kv, const struct rocks_inventory *before, struct rocks_options o)
{
	struct rocks_inventory copied, after;
	struct kv *copy = NULL;
	struct buf why = { 0 };

	o.access = ROCKS_READ;
	o.lenient = true;
	int rc = kv_rocks_open(&o, false, &copy, &why);

	if (rc == OK)
		rc = rocks_inventory_take(copy, &copied);
	if (rc == OK)
		rc = rocks_inventory_take(kv, &after);
	if (rc == OK && (copied.missing_count > after.missing_count ||
			 (copied.newest_listed < before->newest_listed &&
			  copied.newest_listed < after.newest_listed)))
		rc = ERR_CORRUPT;
	kv_close(&copy);
	buf_free(&why);
	return rc;
}

static struct rocks_options options_beside(const struct kv_rocksdb *k, const char *dir)
{
	return (struct rocks_options){ .dir = dir,
				       .cache = k->cache,
				       .buffer_bytes = k->buffer_bytes,
				       .threads = k->threads,
				       .open_files = k->open_files,
				       .uses_zstd = k->uses_zstd,
				       .whole_indexes = k->whole_indexes };
}

static int rocks_reopen(struct kv *kv, struct kv **ret)
{
	struct kv_rocksdb *k = kv_rocks_of(kv);
	struct rocks *r = kv_rocks_enter(k);
	char dir[PATH_MAX];
	struct buf why = { 0 };

	(void)snprintf(dir, sizeof(dir), "%s.new", k->dir);
	struct rocks_options o = options_beside(k, dir);

	o.access = ROCKS_WRITE;
	o.still = r->still || atomic_load(&r->broken) == ERR_CORRUPT;
	struct rocks_inventory before;
	int rc = has_room(k->dir) ? rocks_inventory_take(kv, &before) : ERR_NO_SPACE;

	if (rc == OK)
		rc = rocks_copy(r, dir);
	if (rc == OK && (rc = verify_copy(kv, &before, o)) < 0)
		rocks_copy_undo(r, dir);
	if (rc == ERR_CORRUPT)
		atomic_store(&r->damaged, true);
	kv_rocks_leave(r);
	if (rc == OK)
		rc = k->tolerates_damage ? open_despite_damage(&o, true, ret, &why)
					 : kv_rocks_open(&o, true, ret, &why);
	buf_free(&why);
	return rc;
}

static int rocks_create_beside(struct kv *kv, struct kv **ret)
{
	struct kv_rocksdb *k = kv_rocks_of(kv);
	char dir[PATH_MAX];
	struct buf why = { 0 };

	(void)snprintf(dir, sizeof(dir), "%s.rebuilt", k->dir);
	struct rocks_options o = options_beside(k, dir);

	(void)file_remove_tree(dir);
	atomic_store(&k->is_rebuilding, true);
	int rc = kv_rocks_open(&o, true, ret, &why);

	buf_free(&why);
	if (rc < 0) {
		atomic_store(&k->is_rebuilding, false);
		return rc;
	}
	kv_rocks_of(*ret)->rebuilds = k;
	rc = kv_rocks_mark_rebuilt(atomic_load(&kv_rocks_of(*ret)->now));
	if (rc < 0)
		kv_close(ret);
	return rc;
}

static bool rocks_is_damaged(struct kv *kv)
{
	struct rocks *r = kv_rocks_enter(kv_rocks_of(kv));
	bool damaged = r->still || atomic_load(&r->damaged);

	kv_rocks_leave(r);
	return damaged;
}

static int switch_instance(struct kv *kv, struct kv **with, bool has_all_rows)
{
	struct kv_rocksdb *k = kv_rocks_of(kv), *next = kv_rocks_of(*with);
	struct rocks *old = atomic_load(&k->now), *r = atomic_load(&next->now);
	char away[PATH_MAX];
	struct aside_item kept = { .path = "" };
	int rc = next->rebuilds != NULL ? kv_rocks_keep_replaced(next, &kept) : OK;

	if (rc == OK)
		rc = file_exchange(k->dir, next->dir);
	if (rc < 0 && kept.path[0] != '\0')
		(void)aside_remove(&kept);
	if (rc < 0)
		return rc;
	/* What stands at next->dir now goes when nobody reads it any more. */
	(void)snprintf(away, sizeof(away), "%s.gone-%u", k->dir, old->number);
	if (file_rename(next->dir, away) < 0)
		(void)snprintf(away, sizeof(away), "%s", next->dir);
	r->number = old->number + 1;
	r->epoch = has_all_rows ? old->epoch : old->epoch + 1;
	atomic_store(&k->now, r);
	atomic_store(&next->now, NULL);
	k->collects = 0;
	k->hurries = k->rests = false;
	k->is_wary = k->leaving > 0;
	k->leaving = 0;
	atomic_store(&k->deleted, true);
	old->older = k->older;
	k->older = old;
	rocks_bury(old, away);
	kv_close(with);
	return OK;
}

static int rocks_replace(struct kv *kv, struct kv **with)
{
	return switch_instance(kv, with, false);
}

/* The epoch stays, or each erasure would discard the snapshots that are being received. */
static int rocks_new_manifest(struct kv *kv)
{
	struct kv_rocksdb *k = kv_rocks_of(kv);
	struct rocks *r = kv_rocks_enter(k);
	struct kv *next = NULL;
	char dir[PATH_MAX];
	int rc = rocks_pause(r);

	if (rc < 0)
		return written(k, r, rc);
	rc = rocks_reopen(kv, &next);
	if (rc == OK)
		rc = switch_instance(kv, &next, true);
	if (rc < 0) {
		kv_close(&next);
		(void)snprintf(dir, sizeof(dir), "%s.new", k->dir);
		rocks_copy_undo(r, dir);
	}
	rocks_resume(r, rc == OK);
	return written(k, r, rc);
}

static uint32_t rocks_epoch(struct kv *kv)
{
	struct rocks *r = kv_rocks_enter(kv_rocks_of(kv));
	uint32_t epoch = r->epoch;

	kv_rocks_leave(r);
	return epoch;
}

static const struct kv_ops rocks_ops = {
	.close = kv_rocks_close,
	.snapshot = kv_rocks_snapshot,
	.release = kv_rocks_release,
	.get = kv_rocks_get,
	.get_tier = kv_rocks_get_tier,
	.get_many = kv_rocks_get_many,
	.iterate = kv_rocks_iterate,
	.last = kv_rocks_last,
	.batch_new = rocks_batch_new,
	.batch_free = rocks_batch_free,
	.batch_clear = rocks_batch_clear,
	.batch_put = rocks_batch_put,
	.batch_delete = rocks_batch_delete,
	.batch_delete_range = rocks_batch_delete_range,
	.write = kv_rocks_write,
	.flush = kv_rocks_flush,
	.tidy = kv_rocks_tidy,
	.compact = kv_rocks_compact,
	.rest = kv_rocks_rest,
	.copy = kv_rocks_copy,
	.figure = kv_rocks_figure,
	.must_reopen = rocks_must_reopen,
	.reopen = rocks_reopen,
	.replace = rocks_replace,
	.epoch = rocks_epoch,
	.erase = kv_rocks_erase,
	.new_manifest = rocks_new_manifest,
	.is_damaged = rocks_is_damaged,
	.files = kv_rocks_files,
	.create_beside = rocks_create_beside,
};

static int kv_rocks_open(const struct rocks_options *o, bool beside, struct kv **ret,
			 struct buf *why)
{
	struct kv_rocksdb *k = mem_zalloc(1, sizeof(*k));
	struct rocks *r = NULL;

	k->kv = (struct kv){ .ops = &rocks_ops };
	k->dir = mem_strdup(o->dir);
	k->buffer_bytes = o->buffer_bytes;
	k->threads = o->threads;
	k->open_files = o->open_files;
	k->uses_zstd = o->uses_zstd;
	k->whole_indexes = o->whole_indexes;
	k->cache = o->cache;
	k->beside = beside;
	k->deleted = true;
	pthread_mutex_init(&k->blob_options, NULL);
	for (int t = 0; t < ROCKS_TIERS; t++) {
		k->newest[t] = rocksdb_readoptions_create();
		rocksdb_readoptions_set_read_tier(k->newest[t], tiers[t]);
	}
	/* RocksDB 7.8 reads an index partition whatever the tier, but not after the deadline. */
	rocksdb_readoptions_set_deadline(k->newest[KV_MEMORY], 1);
	int rc = rocks_open(o, &r, why);
	atomic_store(&k->now, r);
	if (rc == OK)
		*ret = &k->kv;
	else
		kv_rocks_close(&k->kv);
	return rc;
}

void kv_rocksdb_drop_cache(struct kv *kv)
{
	if (kv->ops != &rocks_ops)
		return;
	rocksdb_cache_t *cache = kv_rocks_of(kv)->cache;
	size_t capacity = rocksdb_cache_get_capacity(cache);

	rocksdb_cache_set_capacity(cache, 0);
	rocksdb_cache_set_capacity(cache, capacity);
}

int kv_rocksdb_open(const struct kv_rocksdb_options *o, struct kv **ret, struct buf *why)
{
	struct rocks_options ro = {
		.dir = o->dir,
		.access = o->access,
		.lenient = o->access == ROCKS_READ,
		.cache = rocksdb_cache_create_lru(o->cache_bytes),
		.buffer_bytes = o->buffer_bytes,
		.threads = o->threads,
		.open_files = o->open_files,
		.still = o->ignores_filters && o->access != ROCKS_READ,
		.ignores_filters = o->ignores_filters,
		.uses_zstd = o->uses_zstd,
		.whole_indexes = o->whole_indexes,
	};

	int rc = o->access == ROCKS_READ ? OK : rocks_dirs_mend(o->dir);
	if (rc < 0)
		buf_printf(why, "%s.old cannot be renamed to %s", o->dir, o->dir);
	else if (o->tolerates_damage)
		rc = open_despite_damage(&ro, false, ret, why);
	else
		rc = kv_rocks_open(&ro, false, ret, why);
	if (rc == OK)
		kv_rocks_of(*ret)->owns_cache = true;
	else
		rocksdb_cache_destroy(ro.cache);
	return rc;
}

int kv_rocksdb_read_log(const char *dir, kv_row_fn fn, void *data, struct buf *why)
{
	rocksdb_options_t *o = rocksdb_options_create();
	char *err = NULL;

	rocksdb_options_set_info_log_level(o, ROCKS_QUIETEST_LOG);
	rocksdb_t *db = rocksdb_open_for_read_only(o, dir, 0, &err);
	int rc = rocks_err(err, why);
	if (rc == OK) {
		err = NULL;
		rc = rocks_scan(&(struct rocks_scan){ .db = db }, fn, data, &err);
		int failed = rocks_err(err, why);

		rocksdb_close(db);
		rc = rc < 0 ? rc : failed;
	}
	rocksdb_options_destroy(o);
	return rc;
}
