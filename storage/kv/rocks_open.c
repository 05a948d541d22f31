/* rocks_open.c: RocksDB's options, and the opening of an instance (rocks.h). */
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"
#include "storage/kv/rocks_private.h"
#include "storage/kv/rocks_tombstones.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { STATE_BUFFER_BYTES = 32 << 20, STATE_BUFFERS_BYTES = 96 << 20 };
/* The sooner bodies are on the disk, the less of the log goes there a second time. */
enum { BODY_BUFFER_BYTES = 16 << 20 };
/* Files go to the disk while they are written. In one piece they would hold up the log's syncs. */
enum { WRITE_BEHIND_BYTES = 256 << 10 };
enum { WRITE_GROUP_BYTES = 16 << 20 };
enum { METADATA_PARTITION_BYTES = 4 << 10 };
enum { TABLE_SHARD_FILES_MIN = 64, TABLE_SHARD_BITS_MAX = 6 };
/* RocksDB uses one in so many background jobs for flushes, and the rest for compactions. */
enum { JOBS_PER_FLUSH = 4 };

/* The verification of a table reads its index, and knows only LZ4 (rocks_verify.c). */
static const char zstd_options[] = "compression=kZSTD;compression_opts={level=1};"
				   "block_based_table_factory={enable_index_compression=false}";

static _Atomic unsigned flush_threads, compaction_threads;

static const char *const family_names[ROCKS_FAMILIES] = { "small", "message", "flags",
							  "body",  "places",  "default" };

const char *rocks_family_name(unsigned family)
{
	assert(family < ROCKS_FAMILIES);
	return family_names[family];
}

/* Indexes and filters are partitioned, and only their top levels stay in memory. A lookup that
 * misses the cache thus reads a few blocks, however large the table is. */
static void partition_metadata(rocksdb_block_based_table_options_t *t, bool bloom)
{
	rocksdb_block_based_options_set_index_type(
		t, rocksdb_block_based_table_index_type_two_level_index_search);
	rocksdb_block_based_options_set_partition_filters(t, bloom);
	rocksdb_block_based_options_set_metadata_block_size(t, METADATA_PARTITION_BYTES);
	rocksdb_block_based_options_set_pin_top_level_index_and_filter(t, 1);
}

static void table_options(const struct rocks_options *from, rocksdb_options_t *o, bool bloom)
{
	rocksdb_block_based_table_options_t *t = rocksdb_block_based_options_create();

	rocksdb_block_based_options_set_block_cache(t, from->cache);
	rocksdb_block_based_options_set_block_size(t, 16 << 10);
	rocksdb_block_based_options_set_format_version(t, 5);
	rocksdb_block_based_options_set_cache_index_and_filter_blocks(t, 1);
	rocksdb_block_based_options_set_cache_index_and_filter_blocks_with_high_priority(t, 1);
	rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(t, 1);
	if (!from->whole_indexes)
		partition_metadata(t, bloom);
	if (bloom)
		rocksdb_block_based_options_set_filter_policy(
			t, rocksdb_filterpolicy_create_bloom_full(10));
	rocksdb_options_set_block_based_table_factory(o, t);
	rocksdb_block_based_options_destroy(t);
}

/* For what the C API has no function. Destroys `base`. */
static rocksdb_options_t *options_with(rocksdb_options_t *base, const char *text)
{
	rocksdb_options_t *o = rocksdb_options_create();
	char *err = NULL;

	rocksdb_get_options_from_string(base, text, o, &err);
	assert(err == NULL);
	rocksdb_options_destroy(base);
	return o;
}

/* What is in memory at its end, the log has as well: a flush then could wait forever. Most rows
 * that are asked for are not there, but on the disk, or nowhere: a filter says that sooner than a
 * search in memory. Concurrent writes form groups that fill the memtables in parallel; a thread
 * that waits for its group sleeps instead of spinning. Insert hints must stay off: RocksDB 7.8
 * applies a hint of the rows' memtable to that of the range deletions, and aborts. */
static rocksdb_options_t *common_options(unsigned threads, bool filter)
{
	char text[256];

	(void)snprintf(text, sizeof(text),
		       "avoid_flush_during_shutdown=true;enable_write_thread_adaptive_yield=false;"
		       "max_write_batch_group_size_bytes=%d;%s",
		       WRITE_GROUP_BYTES,
		       filter ? "memtable_whole_key_filtering=true;"
				"memtable_prefix_bloom_size_ratio=0.02"
			      : "");
	rocksdb_options_t *o = options_with(rocksdb_options_create(), text);

	rocksdb_options_set_create_missing_column_families(o, 1);
	rocksdb_options_set_max_background_jobs(o, (int)threads);
	rocksdb_options_set_skip_stats_update_on_db_open(o, 1);
	rocksdb_options_set_skip_checking_sst_file_sizes_on_db_open(o, 1);
	rocksdb_options_set_info_log_level(o, ROCKS_QUIETEST_LOG);
	rocksdb_options_set_keep_log_file_num(o, 2);
	rocksdb_options_set_bytes_per_sync(o, WRITE_BEHIND_BYTES);
	rocksdb_options_set_compression(o, rocksdb_lz4_compression);
	rocksdb_options_set_level_compaction_dynamic_level_bytes(o, 1);
	rocksdb_options_set_max_bytes_for_level_base(o, BASE_LEVEL_BYTES);
	rocksdb_options_set_level0_slowdown_writes_trigger(o, LEVEL0_SLOWDOWN_TABLES);
	rocksdb_options_set_level0_stop_writes_trigger(o, LEVEL0_STOP_TABLES);
	return o;
}

/* A body is written once and then left where it is: its values go into blob files, which
 * compactions do not copy, but for kv_tidy(). LZ4, because with zstd a third of the time of a
 * delivery is compression. */
static void body_options(rocksdb_cache_t *cache, rocksdb_options_t *o)
{
	rocksdb_options_set_write_buffer_size(o, BODY_BUFFER_BYTES);
	rocksdb_options_set_level0_file_num_compaction_trigger(o, BODY_LEVEL0_TRIGGER);
	rocksdb_options_set_enable_blob_files(o, 1);
	rocksdb_options_set_min_blob_size(o, 2048);
	rocksdb_options_set_blob_file_size(o, 64 << 20);
	rocksdb_options_set_target_file_size_base(o, BODY_TABLE_BYTES);
	rocksdb_options_set_blob_compression_type(o, rocksdb_lz4_compression);
	rocksdb_options_set_blob_gc_age_cutoff(o, 0.5);
	rocksdb_options_set_blob_gc_force_threshold(o, 0.25);
	rocksdb_options_set_blob_cache(o, cache);
}

/* RocksDB divides the limit among shards. In a small shard, busy tables evict each other, and each
 * reopening reads a table's whole index and filter. */
static void limit_open_files(rocksdb_options_t *o, unsigned files)
{
	int bits = 0;

	while (bits < TABLE_SHARD_BITS_MAX && files >> (bits + 1) >= TABLE_SHARD_FILES_MIN)
		bits++;
	rocksdb_options_set_max_open_files(o, (int)files);
	rocksdb_options_set_table_cache_numshardbits(o, bits);
}

static rocksdb_options_t *family_options(const struct rocks_options *from, int family)
{
	rocksdb_options_t *o = common_options(from->threads, family != KV_FLAGS);

	rocksdb_options_set_create_if_missing(o, from->access == ROCKS_CREATE);
	rocksdb_options_set_atomic_flush(o, 1);
	rocksdb_options_set_write_buffer_size(o, from->buffer_bytes == 0 ? STATE_BUFFER_BYTES
									 : from->buffer_bytes);
	rocksdb_options_set_db_write_buffer_size(
		o, from->buffer_bytes == 0 ? STATE_BUFFERS_BYTES : 2 * from->buffer_bytes);
	if (from->buffer_bytes != 0) /* what is compacted at a time is as small */
		rocksdb_options_set_target_file_size_base(o, 2 * from->buffer_bytes);
	if (from->buffer_bytes != 0 || family == KV_BODY) /* these start with small tables */
		rocksdb_options_set_target_file_size_multiplier(o, TABLE_GROWTH);
	limit_open_files(o, from->open_files == 0 ? ROCKS_OPEN_FILES : from->open_files);
	rocksdb_options_set_max_write_buffer_number(o, 4);
	rocksdb_options_set_disable_auto_compactions(o, from->still);
	rocksdb_options_set_paranoid_checks(o, !from->lenient);
	/* Mailboxes are loaded by walking flags; that needs no filter. */
	table_options(from, o, family != KV_FLAGS && !from->still && !from->ignores_filters);
	/* A message that is looked up exists, so the last level needs none either. */
	rocksdb_options_set_optimize_filters_for_hits(o, family == KV_MESSAGE);
	if (family == KV_BODY)
		body_options(from->cache, o);
	return from->uses_zstd ? options_with(o, zstd_options) : o;
}

static void options_free(struct rocks *r)
{
	for (int i = 0; i < ROCKS_FAMILIES; i++)
		if (r->options[i] != NULL)
			rocksdb_options_destroy(r->options[i]);
	rocksdb_writeoptions_destroy(r->unsynced);
	rocksdb_readoptions_destroy(r->persisted);
}

static unsigned flushes_of(unsigned threads)
{
	return threads > JOBS_PER_FLUSH ? threads / JOBS_PER_FLUSH : 1;
}

static unsigned compactions_of(unsigned threads)
{
	return threads > flushes_of(threads) ? threads - flushes_of(threads) : 1;
}

unsigned kv_rocksdb_threads_for(unsigned compactions)
{
	unsigned threads = 1;

	while (compactions_of(threads) < compactions)
		threads++;
	return threads;
}

static struct rocks *rocks_new(const struct rocks_options *o)
{
	struct rocks *r = mem_zalloc(1, sizeof(*r));
	pthread_condattr_t attr;

	r->dir_fd = -1;
	r->still = o->still;
	r->is_read_only = o->access == ROCKS_READ;
	r->number = r->epoch = 1;
	pthread_mutex_init(&r->lock, NULL);
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&r->changed, &attr);
	pthread_condattr_destroy(&attr);
	for (int i = 0; i < ROCKS_FAMILIES; i++)
		r->options[i] = family_options(o, i);
	r->unsynced = rocksdb_writeoptions_create();
	rocksdb_writeoptions_disable_WAL(r->unsynced, 1);
	r->flush_threads = flushes_of(o->threads);
	r->compaction_threads = r->is_read_only ? 0 : compactions_of(o->threads);
	r->persisted = rocksdb_readoptions_create();
	rocksdb_readoptions_set_read_tier(r->persisted, 2);
	return r;
}

void rocks_free(struct rocks *r)
{
	options_free(r);
	tombstones_free(r->tombstones);
	if (r->dir_fd >= 0)
		close(r->dir_fd);
	pthread_cond_destroy(&r->changed);
	pthread_mutex_destroy(&r->lock);
	buf_free(&r->compacted.lo);
	buf_free(&r->compacted.hi);
	free(r->away);
	free(r);
}

/* RocksDB finds its files by their names, and the directory may get another one meanwhile: it goes
 * by the descriptor. */
static int dir_take(struct rocks *r, const struct rocks_options *o, char path[static 64],
		    struct buf *why)
{
	const char *dir = o->dir;
	int rc = o->access == ROCKS_CREATE ? file_make_dir(dir) : OK;

	if (rc < 0) {
		buf_printf(why, "%s: %s", dir, strerror(errno));
		return rc;
	}
	r->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (r->dir_fd < 0) {
		buf_printf(why, "%s: %s", dir, strerror(errno));
		return ERR_IO;
	}
	(void)snprintf(path, 64, "/proc/self/fd/%d", r->dir_fd);
	return OK;
}

/* In words for people the directory has its own name. */
static void words_put(struct buf *why, struct span text, const char *path, const char *dir)
{
	struct buf copy = { 0 };

	buf_put_span(&copy, text);
	buf_putc(&copy, '\0');
	const char *at = copy.at;
	for (const char *hit; (hit = strstr(at, path)) != NULL; at = hit + strlen(path)) {
		buf_put(why, at, (size_t)(hit - at));
		buf_puts(why, dir);
	}
	buf_puts(why, at);
	buf_free(&copy);
}

/* All databases of a process share the threads that flush and compact. RocksDB would start only as
 * many as the largest one needs. A database that hangs keeps its own. */
static void threads_for_all(void)
{
	rocksdb_env_t *env = rocksdb_create_default_env();

	rocksdb_env_set_high_priority_background_threads(env, (int)atomic_load(&flush_threads));
	if (atomic_load(&compaction_threads) > 0)
		rocksdb_env_set_background_threads(env, (int)atomic_load(&compaction_threads));
	rocksdb_env_destroy(env);
}

void rocks_release_threads(const struct rocks *r)
{
	atomic_fetch_sub(&flush_threads, r->flush_threads);
	atomic_fetch_sub(&compaction_threads, r->compaction_threads);
}

/* A read-only instance cannot create the families that an older release or an interrupted creation
 * has left out. The default family, which is empty in state/, takes their place. */
static void open_read_only(struct rocks *r, const char *path, char **err)
{
	const char *names[ROCKS_FAMILIES];
	size_t count = 0;
	char **stored = rocksdb_list_column_families(r->options[0], path, &count, err);

	for (int i = 0; i < ROCKS_FAMILIES; i++) {
		names[i] = family_names[ROCKS_FAMILIES - 1];
		for (size_t k = 0; k < count; k++)
			if (strcmp(stored[k], family_names[i]) == 0)
				names[i] = family_names[i];
	}
	rocksdb_list_column_families_destroy(stored, count);
	if (*err == NULL)
		r->db = rocksdb_open_for_read_only_column_families(
			r->options[0], path, ROCKS_FAMILIES, names,
			(const rocksdb_options_t *const *)r->options, r->handles, 0, err);
}

int rocks_open(const struct rocks_options *o, struct rocks **ret, struct buf *why)
{
	struct rocks *r = rocks_new(o);
	struct buf words = { 0 };
	char path[64];
	char *err = NULL;
	int rc = dir_take(r, o, path, why);

	if (rc == OK) {
		if (r->is_read_only)
			open_read_only(r, path, &err);
		else
			r->db = rocksdb_open_column_families(
				r->options[0], path, ROCKS_FAMILIES, family_names,
				(const rocksdb_options_t *const *)r->options, r->handles, &err);
		rc = rocks_err(err, &words);
		words_put(why, buf_span(&words), path, o->dir);
		buf_free(&words);
	}
	if (rc < 0) {
		rocks_free(r);
		return rc;
	}
	r->tombstones = tombstones_new(r);
	r->flushes =
		rocks_flushes_found(r); /* of the runs before: the next one has another number */
	atomic_fetch_add(&flush_threads, r->flush_threads);
	atomic_fetch_add(&compaction_threads, r->compaction_threads);
	threads_for_all();
	*ret = r;
	return OK;
}
