/* kv_rocks_erase.c: removes deleted rows from RocksDB's files (kv_erase()), or only
 * enough of the deleted bodies to free their space (kv_rocksdb_reclaim()).
 *
 * A deletion only writes a tombstone. The old value, and the key in the tombstone, stay in the
 * files until a compaction brings both to the last level. The stages are:
 *
 *   1  Wait for the snapshots that are older than the deletions, since compactions keep their rows.
 *   2  Compact each family down to the last level, one key range per step.
 *   3  Copy the live values out of all blob files that exist after stage 2. A blob file is deleted
 *      only when all its values are copied, so the oldest files are taken in batches that fit into
 *      the free space, and the key ranges of the bodies are compacted in turn until a batch is
 *      gone.
 *
 * RocksDB's C API does not report whether a compaction has succeeded, so stages 2 and 3 end only
 * when the old files no longer exist.
 *
 * A rebuild copies rows from a snapshot and replays the log, so the new store can contain deleted
 * rows in any key range. The erasure therefore waits for a rebuild, and then starts again. It
 * recognizes the new store by a file, because saved progress can outlive the process. */
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"
#include "storage/kv/keys.h"
#include "storage/kv/kv_rocks_private.h"
#include "storage/kv/kv_rocksdb.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum stage { STAGE_START, STAGE_SNAPSHOTS, STAGE_TABLES, STAGE_BLOBS, STAGE_DONE };
enum { STEP_BYTES = 256 << 20, LEVELS = 7, LAST_KEY_BYTES = 16 };
/* The cost limits of reclaiming: the bytes of tables that are rewritten for each deleted chunk, and
 * the part of the blob files that must be garbage. */
enum { TABLE_BYTES_PER_DELETION = 8 << 10, GARBAGE_PART = 4 };
/* The rest of a key in KV_SMALL can be a deleted name, which must not be written again. */
enum { NAMELESS_KEY_BYTES = KEY_GENERATION_BYTES + 1 };

/* ---- files ---- */

struct file_totals {
	uint64_t bytes, highest;
};

/* Adds up the directory's files whose numbers are in (above, up_to]. `suffix` NULL: of all
 * kinds. */
static int sum_files(const struct rocks *r, const char *suffix, uint64_t above, uint64_t up_to,
		     struct file_totals *ret)
{
	int fd = openat(r->dir_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = fd < 0 ? NULL : fdopendir(fd);
	struct stat st;

	if (d == NULL) {
		if (fd >= 0)
			close(fd);
		return ERR_IO;
	}
	*ret = (struct file_totals){ 0 };
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is not shared. */
	for (const struct dirent *e; (e = readdir(d)) != NULL;) {
		char *end;
		uint64_t number = strtoull(e->d_name, &end, 10);

		if (number <= above || number > up_to ||
		    (suffix != NULL && strcmp(end, suffix) != 0) ||
		    fstatat(r->dir_fd, e->d_name, &st, 0) < 0)
			continue;
		ret->bytes += (uint64_t)st.st_size;
		ret->highest = number > ret->highest ? number : ret->highest;
	}
	closedir(d);
	return OK;
}

static uint64_t free_space(const struct rocks *r)
{
	struct statvfs fs;

	return fstatvfs(r->dir_fd, &fs) == 0 ? (uint64_t)fs.f_bavail * fs.f_frsize : 0;
}

/* Returns 0 if RocksDB does not know the property. */
static uint64_t family_property(const struct rocks *r, unsigned family, const char *name)
{
	uint64_t value = 0;

	return rocksdb_property_int_cf(r->db, r->handles[family], name, &value) == 0 ? value : 0;
}

struct table_file {
	struct kv_range keys; /* both bounds are included */
	uint64_t number, bytes;
	uint64_t deletions; /* 0 until RocksDB has looked at the table; it begins with the newest */
	int level;
};

/* The live tables of one family, by level and, below level 0, by key. */
struct table_list {
	const rocksdb_livefiles_t *all; /* owns the keys */
	struct table_file *at;
	size_t count;
};

static struct table_list list_tables(const struct rocks *r, unsigned family)
{
	struct table_list l = { .all = rocksdb_livefiles(r->db) };
	int count = rocksdb_livefiles_count(l.all);

	l.at = mem_zalloc((size_t)count + 1, sizeof(*l.at));
	for (int i = 0; i < count; i++) {
		const char *name = rocksdb_livefiles_name(l.all, i);
		struct table_file *t = &l.at[l.count];

		if (strcmp(rocksdb_livefiles_column_family_name(l.all, i),
			   rocks_family_name(family)) != 0)
			continue;
		t->keys.lo.at = rocksdb_livefiles_smallestkey(l.all, i, &t->keys.lo.bytes);
		t->keys.hi.at = rocksdb_livefiles_largestkey(l.all, i, &t->keys.hi.bytes);
		t->number = strtoull(name + strspn(name, "/"), NULL, 10);
		t->bytes = rocksdb_livefiles_size(l.all, i);
		t->deletions = rocksdb_livefiles_deletions(l.all, i);
		t->level = rocksdb_livefiles_level(l.all, i);
		l.count++;
	}
	return l;
}

static void table_list_free(struct table_list *l)
{
	rocksdb_livefiles_destroy(l->all);
	free(l->at);
}

static bool has_table_up_to(const struct rocks *r, unsigned family, uint64_t number)
{
	struct table_list l = list_tables(r, family);
	bool has = false;

	for (size_t i = 0; i < l.count; i++)
		has = has || l.at[i].number <= number;
	table_list_free(&l);
	return has;
}

/* ---- one key range ---- */

/* Returns the last key of the tables in the deepest level that follow `lo` and have about `bytes`
 * together, or an empty span if no table would remain after them. */
static struct span range_end(const struct table_list *l, struct span lo, uint64_t bytes)
{
	int deepest = l->count == 0 ? 0 : l->at[l->count - 1].level;
	uint64_t sum = 0;

	for (size_t i = 0; deepest > 0 && i + 1 < l->count; i++) {
		const struct table_file *t = &l->at[i];

		if (t->level != deepest || span_compare(t->keys.hi, lo) < 0)
			continue;
		sum += t->bytes;
		if (sum + t[1].bytes > bytes)
			return t->keys.hi;
	}
	return span_of("", 0);
}

/* Returns the size of a level's tables that overlap *range, and widens *range to cover them. */
static uint64_t widen_to_level(const struct table_list *l, int level, struct kv_range *range)
{
	uint64_t bytes = 0;

	for (size_t i = 0; i < l->count; i++) {
		const struct table_file *t = &l->at[i];

		if (t->level != level || span_compare(t->keys.hi, range->lo) < 0 ||
		    span_compare(t->keys.lo, range->hi) > 0)
			continue;
		bytes += t->bytes;
		if (span_compare(t->keys.lo, range->lo) < 0)
			range->lo = t->keys.lo;
		if (span_compare(t->keys.hi, range->hi) > 0)
			range->hi = t->keys.hi;
	}
	return bytes;
}

/* Estimates the temporary space for a range: that of the largest merge of two levels. */
static uint64_t space_to_compact(const struct table_list *l, struct kv_range range)
{
	uint64_t most = 0;

	for (int level = 0; level < LEVELS; level++) {
		struct kv_range widened = range;
		uint64_t upper = widen_to_level(l, level, &widened), lower = 0;

		for (int next = level + 1; upper > 0 && lower == 0 && next < LEVELS; next++)
			lower = widen_to_level(l, next, &widened);
		most = upper + lower > most ? upper + lower : most;
	}
	return most;
}

static int compact_bodies(struct kv_rocksdb *k, struct rocks *r, struct kv_range range,
			  double blob_share, const _Atomic bool *cancel)
{
	pthread_mutex_lock(&k->blob_options);
	kv_rocks_collect_blobs(r, blob_share);
	int rc = rocks_rewrite(r, KV_BODY, range, cancel);

	if (blob_share > 0 && atomic_load(&r->broken) == OK)
		kv_rocks_collect_blobs(r, 0);
	k->was_collecting_reset = true;
	pthread_mutex_unlock(&k->blob_options);
	return rc;
}

/* Compacts about `bytes` of the family's tables from e->next on, and advances e->next, which
 * becomes empty at the end of the family. */
static int compact_next_range(struct kv_rocksdb *k, struct rocks *r, struct kv_erasure *e,
			      uint64_t bytes, double blob_share)
{
	uint8_t last_key[LAST_KEY_BYTES];
	struct table_list l = list_tables(r, e->family);
	uint64_t space = free_space(r);
	struct span lo = e->next.bytes > 0 ? buf_span(&e->next) : span_of("", 1);
	struct span end = range_end(&l, lo, bytes < space / 4 ? bytes : space / 4);
	struct kv_range range = { lo, end.bytes > 0 ? end : span_of(last_key, sizeof(last_key)) };
	struct file_totals before = { 0 }, created = { 0 };

	memset(last_key, UINT8_MAX, sizeof(last_key));
	if (e->family == KV_SMALL && range.lo.bytes > NAMELESS_KEY_BYTES)
		range.lo.bytes = NAMELESS_KEY_BYTES;
	int rc = space_to_compact(&l, range) > space / 4 * 3
			 ? ERR_NO_SPACE
			 : sum_files(r, NULL, 0, UINT64_MAX, &before);

	if (rc == OK && e->family == KV_BODY)
		rc = compact_bodies(k, r, range, blob_share, e->cancel);
	else if (rc == OK)
		rc = rocks_rewrite(r, (enum kv_family)e->family, range, e->cancel);
	if (rc == OK && sum_files(r, NULL, before.highest, UINT64_MAX, &created) == OK)
		e->written_bytes = created.bytes;
	if (rc == OK && end.bytes > 0)
		kv_key_above(&e->next, end);
	else if (rc == OK)
		buf_reset(&e->next);
	table_list_free(&l);
	return rc;
}

/* ---- stages ---- */

static uint64_t step_bytes(void)
{
	return TEST_BOUND("TIDEMARK_ERASE_STEP_BYTES", STEP_BYTES);
}

static int wait_for_snapshots(const struct rocks *r, struct kv_erasure *e)
{
	if (family_property(r, KV_SMALL, "rocksdb.num-snapshots") > 0 &&
	    family_property(r, KV_SMALL, "rocksdb.oldest-snapshot-sequence") < e->sequence)
		return ERR_BUSY;
	e->stage = STAGE_TABLES;
	return OK;
}

static int erase_tables(struct kv_rocksdb *k, struct rocks *r, struct kv_erasure *e)
{
	struct file_totals files = { 0 };
	int rc = OK;

	if (e->next.bytes == 0) {
		rc = sum_files(r, ".sst", 0, UINT64_MAX, &files);
		e->last_file = files.highest;
	}
	if (rc == OK && has_table_up_to(r, e->family, UINT64_MAX))
		rc = compact_next_range(k, r, e, step_bytes(), 0);
	else if (rc == OK)
		buf_reset(&e->next);
	if (rc < 0 || e->next.bytes > 0)
		return rc;
	if (has_table_up_to(r, e->family, e->last_file))
		return ERR_BUSY; /* the family is compacted again */
	if (e->family + 1 < KV_FAMILIES_STORED) {
		e->family++;
		return OK;
	}
	rc = sum_files(r, ".blob", 0, UINT64_MAX, &files);
	if (rc == OK) {
		e->stage = STAGE_BLOBS;
		e->family = KV_BODY;
		e->last_file = files.highest;
	}
	return rc;
}

/* Leaves half of the free space to other writers, or a quarter if no file would fit otherwise. */
static int choose_blobs(struct rocks *r, struct kv_erasure *e)
{
	uint64_t tables = 0, space = free_space(r);

	if (!rocks_tables_beside(r, &tables))
		return ERR_IO;
	space = space > tables ? space - tables : 0;
	e->last_blob = rocks_oldest_blobs(r, 1, space / 2);
	if (e->last_blob == 0)
		e->last_blob = rocks_oldest_blobs(r, 1, space / 4 * 3);
	if (e->last_blob > e->last_file)
		e->last_blob = e->last_file;
	return e->last_blob == 0 ? ERR_NO_SPACE : OK;
}

static int erase_blobs(struct kv_rocksdb *k, struct rocks *r, struct kv_erasure *e)
{
	struct file_totals old, batch;
	uint64_t garbage = 1;
	int rc = sum_files(r, ".blob", 0, e->last_file, &old);

	assert(e->family == KV_BODY);
	if (rc < 0)
		return rc;
	e->last_file = old.highest; /* also if the store has started again with low numbers */
	(void)kv_rocks_figure(&k->kv, "rocksdb.live-blob-file-garbage-size", &garbage);
	if (old.highest == 0 || garbage == 0) {
		e->stage = STAGE_DONE;
		return OK;
	}
	rc = sum_files(r, ".blob", 0, e->last_blob, &batch);
	if (rc == OK && batch.highest == 0 && (rc = choose_blobs(r, e)) == OK)
		rc = sum_files(r, ".blob", 0, e->last_blob, &batch);
	if (rc < 0)
		return rc;
	uint64_t files = family_property(r, KV_BODY, "rocksdb.num-blob-files");
	uint64_t left = rocks_blobs_left(r, files, e->last_blob);
	double tables = (double)family_property(r, KV_BODY, "rocksdb.live-sst-files-size");

	if (left == 0)
		return ERR_BUSY; /* only readers still have the files of the batch */
	/* The tables of a step and their part of the batch have about the size of a step. */
	double bytes = (double)step_bytes() * tables / (tables + (double)batch.bytes + 1);

	return compact_next_range(k, r, e, (uint64_t)bytes,
				  left == files ? 1 : ((double)left + 0.5) / (double)files);
}

int kv_rocks_mark_rebuilt(const struct rocks *r)
{
	int fd = openat(r->dir_fd, ROCKS_REBUILT_FILE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd < 0)
		return file_error();
	close(fd);
	return fsync(r->dir_fd) == 0 ? OK : file_error();
}

static int start_erasure(struct rocks *r, struct kv_erasure *e)
{
	e->sequence = rocksdb_get_latest_sequence_number(r->db);
	int rc = rocks_flush(r);

	if (rc == OK && unlinkat(r->dir_fd, ROCKS_REBUILT_FILE, 0) < 0 && errno != ENOENT)
		rc = file_error();
	if (rc == OK)
		e->stage = STAGE_SNAPSHOTS;
	return rc;
}

int kv_rocks_erase(struct kv *kv, struct kv_erasure *e)
{
	struct kv_rocksdb *k = kv_rocks_of(kv);
	bool is_rebuilding = atomic_load(&k->is_rebuilding); /* first: it ends after the switch */
	struct rocks *r = kv_rocks_enter(k);
	int rc = r->still || is_rebuilding ? ERR_CORRUPT : OK; /* RK4 */

	assert(e->family < KV_FAMILIES_STORED);
	e->written_bytes = 0;
	if (rc == OK && e->stage == STAGE_START) {
		rc = start_erasure(r, e);
	} else if (rc == OK && faccessat(r->dir_fd, ROCKS_REBUILT_FILE, F_OK, 0) == 0) {
		/* A step of its own, so that the caller saves this before the file is removed. */
		buf_free(&e->next);
		*e = (struct kv_erasure){ .cancel = e->cancel };
	} else if (rc == OK && atomic_load(&r->broken) != OK) {
		rc = ERR_NO_SPACE;
	} else if (rc == OK && e->stage == STAGE_SNAPSHOTS) {
		rc = wait_for_snapshots(r, e);
	} else if (rc == OK && e->stage == STAGE_TABLES) {
		rc = erase_tables(k, r, e);
	} else if (rc == OK && e->stage == STAGE_BLOBS) {
		rc = erase_blobs(k, r, e);
	}
	kv_rocks_leave(r);
	return rc < 0 ? rc : e->stage < STAGE_DONE;
}

/* ---- reclaiming ---- */

static bool has_many_deletions(const struct rocks *r)
{
	struct table_list l = list_tables(r, KV_BODY);
	uint64_t deletions = 0, bytes = 0;

	for (size_t i = 0; i < l.count; i++) {
		deletions += l.at[i].deletions;
		bytes += l.at[i].bytes;
	}
	table_list_free(&l);
	return deletions > 0 && deletions * TABLE_BYTES_PER_DELETION >= bytes;
}

/* RocksDB counts a blob as garbage only when a compaction has met its deletion. */
static int reclaim_blobs_if_worthwhile(const struct rocks *r, struct kv_erasure *e,
				       bool is_thorough)
{
	struct file_totals files;
	uint64_t garbage = family_property(r, KV_BODY, "rocksdb.live-blob-file-garbage-size");
	uint64_t bytes = family_property(r, KV_BODY, "rocksdb.live-blob-file-size");
	int rc = sum_files(r, ".blob", 0, UINT64_MAX, &files);

	if (rc < 0)
		return rc;
	e->stage = garbage > (is_thorough ? 0 : bytes / GARBAGE_PART) ? STAGE_BLOBS : STAGE_DONE;
	e->last_file = files.highest;
	return OK;
}

static int reclaim_step(struct kv_rocksdb *k, struct rocks *r, struct kv_erasure *e,
			bool is_thorough)
{
	if (e->stage == STAGE_START) {
		e->family = KV_BODY;
		e->sequence = rocksdb_get_latest_sequence_number(r->db);
		if (!is_thorough && !has_many_deletions(r))
			return reclaim_blobs_if_worthwhile(r, e, false);
		e->stage = STAGE_SNAPSHOTS;
	}
	if (e->stage == STAGE_SNAPSHOTS)
		return wait_for_snapshots(r, e);
	if (e->stage == STAGE_BLOBS)
		return erase_blobs(k, r, e);
	assert(e->stage == STAGE_TABLES);
	int rc = compact_next_range(k, r, e, step_bytes(), 0);

	return rc < 0 || e->next.bytes > 0 ? rc : reclaim_blobs_if_worthwhile(r, e, is_thorough);
}

int kv_rocksdb_reclaim(struct kv *kv, struct kv_erasure *e, bool is_thorough)
{
	struct kv_rocksdb *k = kv_rocks_of(kv);
	struct rocks *r = kv_rocks_enter(k);
	int rc = r->still || atomic_load(&k->is_rebuilding) ? ERR_CORRUPT : OK; /* RK4 */

	e->written_bytes = 0;
	if (rc == OK)
		rc = atomic_load(&r->broken) == OK ? reclaim_step(k, r, e, is_thorough)
						   : ERR_NO_SPACE;
	kv_rocks_leave(r);
	return rc < 0 ? rc : e->stage < STAGE_DONE;
}
