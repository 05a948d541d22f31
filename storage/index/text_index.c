/* text_index.c: the store of the index of words: its life.
 *
 * Invariants:
 *   X1  a list names only segments that are whole: the batch that brings the list brings the last
 *       rows of what is new in it. Without a log of its own the store falls back, after a crash or
 *       an error, to a state that it had: so `known` never claims what is not there.
 *   X2  what is damaged is deleted as a whole, and built anew. Until then nothing is known. */
#include "storage/index/text_index.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/index/index_merge.h"
#include "storage/kv/kv_rocksdb.h"
#include "storage/mail/collation.h"

#include <assert.h>
#include <glib.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

/* Of rows and tokens, and of what storage/mail makes of a mail. */
enum { FORMAT_BEFORE = 2, FORMAT = 4 };
enum { PLANES_END = 0x30000, PREPARED_AT_ONCE = 4096 };

static const char old_suffix[] = ".before";
static const struct span format_key = { INDEX_FORMAT_KEY, sizeof(INDEX_FORMAT_KEY) - 1 };

static void prepare(uint64_t format, struct span utf8, struct buf *out)
{
	bool blank = false;

	if (format == FORMAT_BEFORE)
		collation_put(utf8, out);
	else
		collation_search_put(utf8, &blank, out);
}

/* Another version of GLib may know more characters, and prepare them otherwise. */
static uint64_t format_sum(uint64_t format)
{
	uint64_t sum = format;
	struct buf text = { 0 }, prepared = { 0 };
	char utf8[6];

	for (gunichar c = 0x80; c < PLANES_END; c++) {
		if (c < 0xd800 || c > 0xdfff)
			buf_put(&text, utf8, (size_t)g_unichar_to_utf8(c, utf8));
		if (c % PREPARED_AT_ONCE != PREPARED_AT_ONCE - 1)
			continue;
		prepare(format, buf_span(&text), &prepared);
		sum = XXH64(prepared.at, prepared.bytes, sum);
		buf_reset(&text);
		buf_reset(&prepared);
	}
	buf_free(&text);
	buf_free(&prepared);
	return sum;
}

/* ---- life ---- */

static bool is_of_format(struct kv *kv, uint64_t format)
{
	struct buf row = { 0 };
	bool same = kv_get(kv, NULL, KV_SMALL, format_key, &row) == OK && row.bytes == 8 &&
		    be64_get((uint8_t *)row.at) == format;

	buf_free(&row);
	return same;
}

static int put_format(struct text_index *x)
{
	struct kv_batch *b = kv_batch_new(x->kv);
	uint8_t format[8];

	be64_put(format, x->format);
	kv_batch_put(b, KV_SMALL, format_key, span_of(format, sizeof(format)));
	int rc = kv_write(x->kv, b, false);
	kv_batch_free(&b);
	return rc;
}

static int open_store(const char *dir, struct index_sizes sizes, struct kv **ret)
{
	struct kv_rocksdb_options o = { .dir = dir,
					.cache_bytes = MAX(sizes.cache_bytes, INDEX_CACHE_BYTES),
					.open_files = sizes.open_files,
					.buffer_bytes = INDEX_BUFFER_BYTES,
					.threads =
						kv_rocksdb_threads_for(MAX(sizes.compactions, 1)),
					.uses_zstd = true };
	struct buf why = { 0 };
	int rc = kv_rocksdb_open(&o, ret, &why);

	buf_free(&why);
	return rc;
}

/* X2 */
static int begin_anew(struct text_index *x)
{
	kv_close(&x->kv);
	(void)file_remove_tree(x->dir);
	index_recent_clear(&x->recent);
	atomic_store(&x->segments, 0);
	atomic_store(&x->mails, 0);
	int rc = open_store(x->dir, x->sizes, &x->kv);
	return rc == OK ? put_format(x) : rc;
}

/* What is there is of the format before: it steps aside. */
static int set_aside(struct text_index *x)
{
	kv_close(&x->kv);
	(void)file_remove_tree(x->old_dir);
	int rc = file_rename(x->dir, x->old_dir);
	return rc == OK ? begin_anew(x) : rc;
}

void index_old_close(struct text_index *x)
{
	pthread_rwlock_wrlock(&x->lock);
	kv_close(&x->old);
	pthread_rwlock_unlock(&x->lock);
	(void)file_remove_tree(x->old_dir);
}

/* It is of use as long as it is whole. */
static void old_open(struct text_index *x)
{
	if (access(x->old_dir, F_OK) != 0)
		return;
	if (open_store(x->old_dir, (struct index_sizes){ 0 }, &x->old) != OK ||
	    !is_of_format(x->old, format_sum(FORMAT_BEFORE)))
		index_old_close(x);
}

static char *join(const char *a, const char *b)
{
	char *z = mem_alloc(strlen(a) + strlen(b) + 1);

	strcpy(stpcpy(z, a), b);
	return z;
}

int text_index_open(const char *dir, const struct index_sizes *sizes, struct text_index **ret)
{
	struct text_index *x = mem_zalloc(1, sizeof(*x));

	x->dir = join(dir, "");
	x->old_dir = join(dir, old_suffix);
	x->format = format_sum(FORMAT);
	if (sizes != NULL)
		x->sizes = *sizes;
	pthread_rwlock_init(&x->lock, NULL);
	pthread_rwlock_init(&x->copy_lock, NULL);
	pthread_mutex_init(&x->export_lock, NULL);
	x->partitions = mem_zalloc(INDEX_PARTITIONS, sizeof(*x->partitions));
	index_recent_init(&x->recent);
	pthread_mutex_init(&x->old_writer, NULL);
	x->shard_count = 1;
	for (unsigned i = 0; i < INDEX_SHARDS_MAX; i++)
		index_wanted_init(&x->shards[i].wanted);
	bool is_new = access(dir, F_OK) != 0;
	int rc = open_store(dir, x->sizes, &x->kv);
	if (rc == OK && is_new)
		rc = put_format(x);
	else if (rc == OK && is_of_format(x->kv, x->format))
		rc = index_count(x);
	else if (rc == OK && is_of_format(x->kv, format_sum(FORMAT_BEFORE)))
		rc = set_aside(x);
	else if (rc == OK || rc == ERR_CORRUPT || rc == ERR_IO)
		rc = begin_anew(x);
	if (rc == OK && index_hide_imports(x, x->kv) != OK)
		rc = begin_anew(x);
	if (rc == OK) {
		old_open(x);
		*ret = x;
	} else {
		text_index_close(&x);
	}
	return rc;
}

void text_index_remove(const char *dir)
{
	char *old = join(dir, old_suffix);

	(void)file_remove_tree(dir);
	(void)file_remove_tree(old);
	free(old);
}

void text_index_close(struct text_index **ret)
{
	struct text_index *x = *ret;

	if (x == NULL)
		return;
	x->is_shared = false;
	index_drop_merges(x);
	if (x->kv != NULL && !atomic_load(&x->damaged))
		(void)kv_flush(x->kv); /* else some of it is built again */
	kv_close(&x->kv);
	kv_close(&x->old);
	if (atomic_load(&x->damaged))
		(void)file_remove_tree(x->dir);
	pthread_rwlock_destroy(&x->lock);
	pthread_rwlock_destroy(&x->copy_lock);
	pthread_mutex_destroy(&x->export_lock);
	free(x->partitions);
	index_recent_free(&x->recent);
	pthread_mutex_destroy(&x->old_writer);
	for (unsigned i = 0; i < INDEX_SHARDS_MAX; i++)
		index_wanted_free(&x->shards[i].wanted);
	free(x->dir);
	free(x->old_dir);
	free(x);
	*ret = NULL;
}

/* After a full disk the store writes only when it was opened again; what was not on the disk is
 * gone then, and the merge at hand with it. */
static int reopen(struct text_index *x)
{
	struct kv *next = NULL;
	int rc = kv_must_reopen(x->kv) == ERR_CORRUPT ? ERR_CORRUPT : kv_reopen(x->kv, &next);

	if (rc == OK)
		rc = index_hide_imports(x, next);
	if (rc == OK)
		rc = kv_replace(x->kv, &next);
	index_recent_clear(&x->recent);
	if (rc == ERR_CORRUPT)
		atomic_store(&x->damaged, true);
	kv_close(&next);
	return rc == OK ? index_count(x) : rc;
}

bool text_index_is_broken(struct text_index *x)
{
	return x->kv == NULL || atomic_load(&x->damaged) || kv_must_reopen(x->kv) != OK;
}

static int reopen_or_recreate(struct text_index *x)
{
	int rc = OK;

	if (x->kv != NULL && !atomic_load(&x->damaged))
		rc = reopen(x);
	if (x->kv != NULL && !atomic_load(&x->damaged))
		return rc;
	index_exports_close(x);
	pthread_rwlock_wrlock(&x->lock);
	rc = begin_anew(x);
	if (rc == OK)
		atomic_store(&x->damaged, false);
	else
		kv_close(&x->kv);
	pthread_rwlock_unlock(&x->lock);
	return rc;
}

int index_mend(struct text_index *x)
{
	if (!text_index_is_broken(x))
		return OK;
	if (x->is_shared)
		return ERR_IO;
	index_drop_merges(x);
	pthread_rwlock_wrlock(&x->copy_lock);
	x->resets++;
	int rc = reopen_or_recreate(x);

	pthread_rwlock_unlock(&x->copy_lock);
	return rc;
}

void text_index_repair(struct text_index *x)
{
	assert(!x->is_shared);
	(void)index_mend(x); /* after an error the store is still broken */
}

uint32_t text_index_resets(const struct text_index *x)
{
	return atomic_load(&x->resets);
}

void text_index_set_shards(struct text_index *x, unsigned count)
{
	assert(count > 0 && count <= INDEX_SHARDS_MAX);
	x->shard_count = count;
}

void text_index_set_shared(struct text_index *x, bool is_shared)
{
	x->is_shared = is_shared;
}

void index_drop_merges(struct text_index *x)
{
	assert(!x->is_shared);
	for (unsigned i = 0; i < x->shard_count; i++)
		index_merge_free(&x->shards[i].merge);
}

void text_index_pause_by(struct text_index *x, void (*fn)(void *data), void *data)
{
	x->give_way = fn;
	x->give_way_data = data;
}

void index_give_way(const struct text_index *x)
{
	if (x->give_way != NULL)
		x->give_way(x->give_way_data);
}

void text_index_rest(struct text_index *x, bool rests)
{
	if (x->kv != NULL)
		kv_rest(x->kv, rests);
}

void text_index_clear(struct text_index *x)
{
	atomic_store(&x->damaged, true);
	text_index_repair(x);
}

size_t text_index_files(struct text_index *x, struct kv_file **ret)
{
	*ret = NULL;
	pthread_rwlock_rdlock(&x->lock);
	size_t count = x->kv == NULL ? 0 : kv_files(x->kv, ret);
	pthread_rwlock_unlock(&x->lock);
	return count;
}

int index_write(struct text_index *x, struct kv_batch *b)
{
	int rc = kv_write(x->kv, b, false);

	kv_batch_clear(b);
	if (rc == ERR_CORRUPT)
		atomic_store(&x->damaged, true);
	return rc;
}

void text_index_figures(struct text_index *x, struct text_index_figures *ret)
{
	*ret = (struct text_index_figures){ .mails = atomic_load(&x->mails),
					    .segments = atomic_load(&x->segments) };
	pthread_rwlock_rdlock(&x->lock);
	if (x->kv != NULL)
		(void)kv_figure(x->kv, "rocksdb.total-sst-files-size", &ret->disk_bytes);
	pthread_rwlock_unlock(&x->lock);
}
