#include "storage/kv/rocks.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"
#include "storage/kv/rocks_copy.h"
#include "storage/kv/rocks_tombstones.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { DEFAULT_FAMILY = ROCKS_FAMILIES - 1, FORCE_OPTIMIZED = 3 };
enum { STATE_BUFFER_BYTES = 32 << 20, STATE_BUFFERS_BYTES = 96 << 20 };
/* The sooner bodies are on the disk, the less of the log goes there a second time. */
enum { BODY_BUFFER_BYTES = 16 << 20 };
/* What is written anew on a full disk shall have a place there: in small pieces. */
enum { BODY_TABLE_BYTES = 8 << 20, PARTITIONS_LOOKED_AT = 64 };
/* Files go to the disk while they are written. In one piece they would hold up the log's syncs. */
enum { WRITE_BEHIND_BYTES = 256 << 10 };
enum { WRITE_GROUP_BYTES = 16 << 20 };
/* RocksDB uses one in so many background jobs for flushes, and the rest for compactions. */
enum { JOBS_PER_FLUSH = 4 };
enum { LOOK_MILLISECONDS = 50, USERS_MILLISECONDS = 20, CLOSE_MAX_MILLISECONDS = 3000 };
enum { REWRITE_POLL_MILLISECONDS = 5 };

static const char *const family_names[ROCKS_FAMILIES] = { "small", "message", "flags",
							  "body",  "places",  "default" };

/* Its value counts the flushes: the row is on the disk when all that was written before it is. No
 * key of a partition begins like this. */
static const char flush_key[] = "\xff\xff\xff\xff\xff\xff\xff\xff\xfe";

static _Atomic unsigned flush_threads, unburied, undeleted;

unsigned rocks_undeleted(void)
{
	return atomic_load(&undeleted);
}

unsigned rocks_unburied(void)
{
	return atomic_load(&unburied);
}

const char *rocks_family_name(unsigned family)
{
	assert(family < ROCKS_FAMILIES);
	return family_names[family];
}

int rocks_err(char *text, struct buf *why)
{
	int rc = ERR_IO;

	if (text == NULL)
		return OK;
	if (strstr(text, "No space left") != NULL || strstr(text, "Space limit") != NULL ||
	    strstr(text, "quota exceeded") != NULL || strstr(text, "Write stall") != NULL)
		rc = ERR_NO_SPACE;
	else if (strncmp(text, "Corruption", 10) == 0 || strstr(text, "While pread") != NULL)
		rc = ERR_CORRUPT; /* or the disk cannot read it, which is as bad */
	else if (strstr(text, "Too many open files") != NULL)
		rc = ERR_NO_MEMORY;
	else if (strncmp(text, "Result incomplete", 17) == 0) /* of KV_MEMORY */
		rc = ERR_WOULD_WAIT;
	if (why != NULL)
		buf_puts(why, text);
	rocksdb_free(text);
	return rc;
}

/* ---- opening ---- */

static void table_options(rocksdb_cache_t *cache, rocksdb_options_t *o, bool bloom)
{
	rocksdb_block_based_table_options_t *t = rocksdb_block_based_options_create();

	rocksdb_block_based_options_set_block_cache(t, cache);
	rocksdb_block_based_options_set_block_size(t, 16 << 10);
	rocksdb_block_based_options_set_format_version(t, 5);
	rocksdb_block_based_options_set_cache_index_and_filter_blocks(t, 1);
	rocksdb_block_based_options_set_cache_index_and_filter_blocks_with_high_priority(t, 1);
	rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(t, 1);
	if (bloom)
		rocksdb_block_based_options_set_filter_policy(
			t, rocksdb_filterpolicy_create_bloom_full(10));
	rocksdb_options_set_block_based_table_factory(o, t);
	rocksdb_block_based_options_destroy(t);
}

/* For what the C API has no function. */
static rocksdb_options_t *options_of(const char *text)
{
	rocksdb_options_t *none = rocksdb_options_create(), *o = rocksdb_options_create();
	char *err = NULL;

	rocksdb_get_options_from_string(none, text, o, &err);
	assert(err == NULL);
	rocksdb_options_destroy(none);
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
	rocksdb_options_t *o = options_of(text);

	rocksdb_options_set_create_if_missing(o, 1);
	rocksdb_options_set_create_missing_column_families(o, 1);
	rocksdb_options_set_max_background_jobs(o, (int)threads);
	rocksdb_options_set_skip_stats_update_on_db_open(o, 1);
	rocksdb_options_set_info_log_level(o, ROCKS_QUIETEST_LOG);
	rocksdb_options_set_keep_log_file_num(o, 2);
	rocksdb_options_set_bytes_per_sync(o, WRITE_BEHIND_BYTES);
	rocksdb_options_set_max_open_files(o, 1024);
	rocksdb_options_set_compression(o, rocksdb_lz4_compression);
	rocksdb_options_set_level_compaction_dynamic_level_bytes(o, 1);
	return o;
}

/* A body is written once and then left where it is: its values go into blob files, which
 * compactions do not copy, but for kv_tidy(). LZ4, because with zstd a third of the time of a
 * delivery is compression. */
static void body_options(rocksdb_cache_t *cache, rocksdb_options_t *o)
{
	rocksdb_options_set_write_buffer_size(o, BODY_BUFFER_BYTES);
	rocksdb_options_set_enable_blob_files(o, 1);
	rocksdb_options_set_min_blob_size(o, 2048);
	rocksdb_options_set_blob_file_size(o, 64 << 20);
	rocksdb_options_set_target_file_size_base(o, BODY_TABLE_BYTES);
	rocksdb_options_set_blob_compression_type(o, rocksdb_lz4_compression);
	rocksdb_options_set_blob_gc_age_cutoff(o, 0.5);
	rocksdb_options_set_blob_gc_force_threshold(o, 0.25);
	rocksdb_options_set_blob_cache(o, cache);
}

static rocksdb_options_t *family_options(const struct rocks_options *from, int family)
{
	rocksdb_options_t *o = common_options(from->threads, family != KV_FLAGS);

	rocksdb_options_set_atomic_flush(o, 1);
	rocksdb_options_set_write_buffer_size(o, from->buffer_bytes == 0 ? STATE_BUFFER_BYTES
									 : from->buffer_bytes);
	rocksdb_options_set_db_write_buffer_size(
		o, from->buffer_bytes == 0 ? STATE_BUFFERS_BYTES : 2 * from->buffer_bytes);
	if (from->buffer_bytes != 0) /* what is compacted at a time is as small */
		rocksdb_options_set_target_file_size_base(o, 2 * from->buffer_bytes);
	rocksdb_options_set_max_write_buffer_number(o, 4);
	rocksdb_options_set_disable_auto_compactions(o, from->still);
	rocksdb_options_set_paranoid_checks(o, !from->lenient);
	/* Mailboxes are loaded by walking flags; that needs no filter. */
	table_options(from->cache, o, family != KV_FLAGS);
	if (family == KV_BODY)
		body_options(from->cache, o);
	return o;
}

static void options_free(struct rocks *r)
{
	for (int i = 0; i < ROCKS_FAMILIES; i++)
		if (r->options[i] != NULL)
			rocksdb_options_destroy(r->options[i]);
	rocksdb_writeoptions_destroy(r->unsynced);
	rocksdb_readoptions_destroy(r->persisted);
}

static struct rocks *rocks_new(const struct rocks_options *o)
{
	struct rocks *r = mem_zalloc(1, sizeof(*r));
	pthread_condattr_t attr;

	r->dir_fd = -1;
	r->still = o->still;
	r->epoch = 1;
	pthread_mutex_init(&r->lock, NULL);
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&r->changed, &attr);
	pthread_condattr_destroy(&attr);
	for (int i = 0; i < ROCKS_FAMILIES; i++)
		r->options[i] = family_options(o, i);
	r->unsynced = rocksdb_writeoptions_create();
	rocksdb_writeoptions_disable_WAL(r->unsynced, 1);
	r->flush_threads = o->threads > JOBS_PER_FLUSH ? o->threads / JOBS_PER_FLUSH : 1;
	r->persisted = rocksdb_readoptions_create();
	rocksdb_readoptions_set_read_tier(r->persisted, 2);
	return r;
}

static void rocks_free(struct rocks *r)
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
static int dir_take(struct rocks *r, const char *dir, char path[static 64], struct buf *why)
{
	int rc = file_make_dir(dir);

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

/* All databases of a process share the threads that flush, and one that hangs keeps its own. */
static void threads_for_all(void)
{
	rocksdb_env_t *env = rocksdb_create_default_env();

	rocksdb_env_set_high_priority_background_threads(env, (int)atomic_load(&flush_threads));
	rocksdb_env_destroy(env);
}

/* The count on the disk. */
static uint64_t flushes_found(struct rocks *r)
{
	uint64_t found = 0;
	size_t bytes = 0;
	char *err = NULL;
	char *value = rocksdb_get_cf(r->db, r->persisted, r->handles[KV_PLACES], flush_key,
				     sizeof(flush_key) - 1, &bytes, &err);

	if (rocks_err(err, NULL) == OK && value != NULL && bytes == 8)
		found = be64_get((uint8_t *)value);
	if (value != NULL)
		rocksdb_free(value);
	return found;
}

int rocks_open(const struct rocks_options *o, struct rocks **ret, struct buf *why)
{
	struct rocks *r = rocks_new(o);
	struct buf words = { 0 };
	char path[64];
	char *err = NULL;
	int rc = dir_take(r, o->dir, path, why);

	if (rc == OK) {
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
	r->flushes = flushes_found(r); /* of the runs before: the next one has another number */
	atomic_fetch_add(&flush_threads, r->flush_threads);
	threads_for_all();
	*ret = r;
	return OK;
}

/* ---- the end ---- */

static void end_db(struct rocks *r)
{
	/* Debian's build has its asserts on: handles go first. */
	for (int i = 0; i < ROCKS_FAMILIES; i++)
		rocksdb_column_family_handle_destroy(r->handles[i]);
	rocksdb_close(r->db);
	r->db = NULL;
	atomic_fetch_sub(&flush_threads, r->flush_threads);
}

static void wait_some(unsigned milliseconds)
{
	nanosleep(&(struct timespec){ .tv_nsec = milliseconds * 1000000L }, NULL);
}

static void *close_run(void *r)
{
	end_db(r);
	return NULL;
}

/* After a disk error, RocksDB 7.8 may wait forever for a flush when it closes. Returns false if the
 * instance is still open after CLOSE_MAX_MILLISECONDS; the caller then joins *ret. */
static bool close_in_time(struct rocks *r, pthread_t *ret)
{
	struct timespec end;

	if (thread_start(ret, close_run, r) != OK) {
		end_db(r);
		return true;
	}
	(void)clock_gettime(CLOCK_REALTIME, &end);
	end.tv_sec += CLOSE_MAX_MILLISECONDS / 1000;
	return pthread_timedjoin_np(*ret, NULL, &end) == 0;
}

static void remove_away(const struct rocks *r)
{
	if (r->away != NULL)
		rocks_dir_remove(r->away);
}

static void *bury_run(void *data)
{
	struct rocks *r = data;
	pthread_t closer;

	pthread_setname_np(pthread_self(), "state-close");
	/* Else what it does in the background may wait for room forever, and keep some. Who reads
	 * goes on. */
	rocksdb_cancel_all_background_work(r->db, 0);
	while (atomic_load(&r->users) > 0)
		wait_some(USERS_MILLISECONDS);
	bool is_closed = close_in_time(r, &closer);

	remove_away(r);
	atomic_fetch_sub(&undeleted, 1);
	if (!is_closed) {
		(void)pthread_join(closer, NULL);
		remove_away(r); /* what it has written meanwhile */
	}
	close(r->dir_fd);
	r->dir_fd = -1;
	atomic_fetch_sub(&unburied, 1);
	atomic_store(&r->buried, true);
	return NULL;
}

void rocks_bury(struct rocks *r, const char *away)
{
	pthread_t thread;

	if (away != NULL)
		r->away = mem_strdup(away);
	atomic_fetch_add(&unburied, 1);
	atomic_fetch_add(&undeleted, 1);
	if (thread_start(&thread, bury_run, r) == OK)
		(void)pthread_detach(thread);
}

void rocks_close(struct rocks *r)
{
	if (r->away == NULL && atomic_load(&r->broken) == OK) {
		while (atomic_load(&r->users) > 0) /* the last steps of a flush */
			sched_yield();
		end_db(r);
		rocks_free(r);
		return;
	}
	if (r->away == NULL)
		rocks_bury(r, NULL);
	uint64_t end = clock_boot_ms() + CLOSE_MAX_MILLISECONDS;
	while (!atomic_load(&r->buried) && clock_boot_ms() < end)
		wait_some(USERS_MILLISECONDS);
	if (atomic_load(&r->buried))
		rocks_free(r);
}

/* ---- writes and flushes exclude each other (RK1) ---- */

/* The caller holds the lock. */
static int wait_while_taken(struct rocks *r)
{
	while (r->taken && atomic_load(&r->broken) == OK)
		pthread_cond_wait(&r->changed, &r->lock);
	return atomic_load(&r->broken);
}

/* After an error no thread gets the turn again, so it need not be given back then. */
static int take_turn(struct rocks *r)
{
	pthread_mutex_lock(&r->lock);
	int rc = wait_while_taken(r);
	if (rc == OK)
		r->taken = true;
	while (rc == OK && r->writers > 0) {
		pthread_cond_wait(&r->changed, &r->lock);
		rc = atomic_load(&r->broken);
	}
	pthread_mutex_unlock(&r->lock);
	return rc;
}

static int begin_write(struct rocks *r)
{
	pthread_mutex_lock(&r->lock);
	int rc = wait_while_taken(r);
	r->writers += rc == OK;
	pthread_mutex_unlock(&r->lock);
	return rc;
}

static void end_write(struct rocks *r)
{
	pthread_mutex_lock(&r->lock);
	if (--r->writers == 0 && r->taken)
		pthread_cond_broadcast(&r->changed);
	pthread_mutex_unlock(&r->lock);
}

static void give_turn(struct rocks *r)
{
	pthread_mutex_lock(&r->lock);
	r->taken = false;
	pthread_cond_broadcast(&r->changed);
	pthread_mutex_unlock(&r->lock);
}

static void break_off(struct rocks *r, int rc)
{
	pthread_mutex_lock(&r->lock);
	if (atomic_load(&r->broken) == OK)
		atomic_store(&r->broken, rc);
	pthread_cond_broadcast(&r->changed);
	pthread_mutex_unlock(&r->lock);
}

static int told(int broken)
{
	return broken == OK ? OK : ERR_NO_SPACE;
}

/* The turn is the caller's, or it has called begin_write(). */
static int put_down(struct rocks *r, rocksdb_writebatch_t *batch)
{
	char *err = NULL;

	rocksdb_set_perf_level(rocksdb_disable); /* by default each thread counts comparisons */
	rocksdb_write(r->db, r->unsynced, batch, &err);
	int rc = rocks_err(err, NULL);
	if (rc == ERR_WOULD_WAIT)
		rc = ERR_NO_SPACE;
	if (rc < 0)
		break_off(r, rc);
	return rc;
}

int rocks_write(struct rocks *r, rocksdb_writebatch_t *batch, struct span tombstones)
{
	int rc = begin_write(r);

	if (rc < 0)
		return told(rc);
	tombstones_add(r->tombstones, tombstones);
	rc = put_down(r, batch);
	end_write(r);
	return told(rc);
}

/* ---- to the disk ---- */

static int count_flush(struct rocks *r)
{
	rocksdb_writebatch_t *b = rocksdb_writebatch_create();
	char value[8];

	be64_put((uint8_t *)value, ++r->flushes);
	rocksdb_writebatch_put_cf(b, r->handles[KV_PLACES], flush_key, sizeof(flush_key) - 1, value,
				  sizeof(value));
	int rc = put_down(r, b);
	rocksdb_writebatch_destroy(b);
	return rc;
}

static bool has_error(struct rocks *r)
{
	uint64_t errors = 0;

	return rocksdb_property_int_cf(r->db, r->handles[DEFAULT_FAMILY],
				       "rocksdb.background-errors", &errors) == 0 &&
	       errors > 0;
}

static void set_flushing(struct rocks *r, bool flushing)
{
	pthread_mutex_lock(&r->lock);
	r->flushing = flushing;
	pthread_cond_broadcast(&r->changed);
	pthread_mutex_unlock(&r->lock);
}

static void compact_range(struct rocks *r, const struct rocks_range *c)
{
	rocksdb_compactoptions_t *o = rocksdb_compactoptions_create();

	if (c->whole)
		rocksdb_compactoptions_set_bottommost_level_compaction(o, FORCE_OPTIMIZED);
	rocksdb_compact_range_cf_opt(r->db, r->handles[c->family], o, c->lo.at, c->lo.bytes,
				     c->hi.at, c->hi.bytes);
	rocksdb_compactoptions_destroy(o);
}

/* Of RocksDB's ways to flush, compacting the empty family is the one that flushes all at once. */
static void *flush_run(void *data)
{
	struct rocks *r = data;

	pthread_setname_np(pthread_self(), "state-flush");
	const struct rocks_range *c = &r->compacted;

	rocksdb_compact_range_cf(r->db, r->handles[DEFAULT_FAMILY], NULL, 0, NULL, 0);
	if (c->lo.bytes > 0 && !r->still)
		compact_range(r, c);
	set_flushing(r, false);
	atomic_fetch_sub(&r->users, 1);
	return NULL;
}

static void wait_for_change(struct rocks *r)
{
	struct timespec at;

	clock_gettime(CLOCK_MONOTONIC, &at);
	at.tv_nsec += LOOK_MILLISECONDS * 1000000L;
	if (at.tv_nsec >= 1000000000L) {
		at.tv_sec++;
		at.tv_nsec -= 1000000000L;
	}
	(void)pthread_cond_timedwait(&r->changed, &r->lock, &at);
}

/* After an error nobody waits for RocksDB's answer, which may never come: false. */
static bool wait_for_flush(struct rocks *r)
{
	bool failed = false;

	pthread_mutex_lock(&r->lock);
	while (r->flushing && !failed) {
		wait_for_change(r);
		if (r->flushing) {
			pthread_mutex_unlock(&r->lock);
			failed = has_error(r);
			pthread_mutex_lock(&r->lock);
		}
	}
	pthread_mutex_unlock(&r->lock);
	return !failed;
}

static int flush_all(struct rocks *r)
{
	pthread_t thread;
	int rc = count_flush(r);

	if (rc < 0)
		return rc;
	atomic_fetch_add(&r->users, 1);
	set_flushing(r, true);
	if (thread_start(&thread, flush_run, r) != OK) {
		set_flushing(r, false);
		atomic_fetch_sub(&r->users, 1);
		return ERR_NO_SPACE;
	}
	(void)pthread_detach(thread);
	if (!wait_for_flush(r) || flushes_found(r) != r->flushes) {
		(void)rocks_broken(r);
		break_off(r, ERR_NO_SPACE);
	} else {
		tombstones_reload(r->tombstones, r);
	}
	/* Its place may be another's by now, which lacks the rows. */
	return atomic_load(&r->broken);
}

int rocks_flush(struct rocks *r)
{
	int rc = take_turn(r);

	if (rc < 0)
		return told(rc);
	rc = flush_all(r);
	give_turn(r);
	return told(rc);
}

int rocks_compact(struct rocks *r, enum kv_family f, struct kv_range range, bool whole)
{
	int rc = take_turn(r);

	if (rc < 0)
		return told(rc);
	buf_reset(&r->compacted.lo);
	buf_reset(&r->compacted.hi);
	r->compacted.family = f;
	r->compacted.whole = whole;
	buf_put_span(&r->compacted.lo, range.lo);
	buf_put_span(&r->compacted.hi, range.hi);
	rc = flush_all(r);
	if (rc == OK) { /* else its thread may still look there */
		buf_reset(&r->compacted.lo);
		buf_reset(&r->compacted.hi);
	}
	give_turn(r);
	return told(rc);
}

int rocks_pause(struct rocks *r)
{
	int rc = take_turn(r);

	if (rc < 0)
		return told(rc);
	rc = flush_all(r);
	if (rc < 0)
		give_turn(r);
	return told(rc);
}

void rocks_resume(struct rocks *r, bool is_replaced)
{
	if (is_replaced)
		break_off(r, ERR_NO_SPACE);
	give_turn(r);
}

/* A compaction on its own thread, because it may never return after an error (RK2). */
struct rewrite {
	struct rocks *rocks;
	struct rocks_range range;
	_Atomic unsigned holders; /* the thread and its starter */
};

static void rewrite_release(struct rewrite *w)
{
	if (atomic_fetch_sub(&w->holders, 1) > 1)
		return;
	buf_free(&w->range.lo);
	buf_free(&w->range.hi);
	free(w);
}

static void *rewrite_run(void *data)
{
	struct rewrite *w = data;
	struct rocks *r = w->rocks;
	const struct rocks_range *c = &w->range;
	rocksdb_compactoptions_t *o = rocksdb_compactoptions_create();

	pthread_setname_np(pthread_self(), "state-rewrite");
	rocksdb_compactoptions_set_bottommost_level_compaction(o, FORCE_OPTIMIZED);
	rocksdb_compactoptions_set_exclusive_manual_compaction(o, 0);
	rocksdb_compact_range_cf_opt(r->db, r->handles[c->family], o, c->lo.at, c->lo.bytes,
				     c->hi.at, c->hi.bytes);
	rocksdb_compactoptions_destroy(o);
	rewrite_release(w);
	atomic_fetch_sub(&r->users, 1);
	return NULL;
}

/* A compaction starts with a flush if unflushed rows are in its range, and RK1 forbids writes until
 * that flush is over. A deletion in the range makes the flush certain, so that the flush counter
 * shows when it is over. The turn is the caller's, and everything is flushed. */
static int rewrite_start(struct rocks *r, struct rewrite *w)
{
	rocksdb_writebatch_t *b = rocksdb_writebatch_create();
	static const char padding[64]; /* no row's key ends with that many NUL bytes */
	struct buf key = { 0 };
	pthread_t thread;

	buf_put_span(&key, buf_span(&w->range.lo));
	buf_put(&key, padding, sizeof(padding));
	rocksdb_writebatch_delete_cf(b, r->handles[w->range.family], key.at, key.bytes);
	buf_free(&key);
	int rc = put_down(r, b);
	rocksdb_writebatch_destroy(b);
	if (rc == OK)
		rc = count_flush(r);
	if (rc < 0)
		return rc;
	atomic_fetch_add(&r->users, 1);
	w->holders++;
	if (thread_start(&thread, rewrite_run, w) != OK) {
		w->holders--;
		atomic_fetch_sub(&r->users, 1);
		return ERR_NO_MEMORY;
	}
	(void)pthread_detach(thread);
	while (w->holders > 1 && flushes_found(r) != r->flushes && !has_error(r))
		wait_some(REWRITE_POLL_MILLISECONDS);
	return rocks_broken(r);
}

/* Takes the turn, because no flush works while manual compactions are disabled. */
static void rewrite_cancel(struct rocks *r)
{
	if (take_turn(r) < 0)
		return;
	rocksdb_disable_manual_compaction(r->db);
	rocksdb_enable_manual_compaction(r->db);
	give_turn(r);
}

int rocks_rewrite(struct rocks *r, enum kv_family f, struct kv_range range,
		  const _Atomic bool *cancel)
{
	int rc = rocks_pause(r);

	if (rc < 0)
		return rc;
	struct rewrite *w = mem_zalloc(1, sizeof(*w));

	w->rocks = r;
	w->holders = 1;
	w->range.family = f;
	buf_put_span(&w->range.lo, range.lo);
	buf_put_span(&w->range.hi, range.hi);
	rc = rewrite_start(r, w);
	rocks_resume(r, false);
	while (rc == OK && w->holders > 1 && !has_error(r) && atomic_load(&r->broken) == OK) {
		if (cancel != NULL && *cancel) {
			rewrite_cancel(r);
			rc = ERR_CLOSED;
		}
		wait_some(REWRITE_POLL_MILLISECONDS);
	}
	rewrite_release(w);
	return rc == OK && (has_error(r) || atomic_load(&r->broken) != OK) ? ERR_NO_SPACE : rc;
}

/* The turn is the caller's, and everything flushed: RocksDB's own flush (RK1) is not wanted. */
static int checkpoint_make(struct rocks *r, const char *to)
{
	char *err = NULL;
	rocksdb_checkpoint_t *c = rocksdb_checkpoint_object_create(r->db, &err);
	int rc = rocks_err(err, NULL);

	if (rc < 0)
		return rc;
	err = NULL;
	rocksdb_checkpoint_create(c, to, UINT64_MAX, &err);
	rocksdb_checkpoint_object_destroy(c);
	return rocks_err(err, NULL);
}

int rocks_checkpoint(struct rocks *r, const char *to)
{
	int rc = take_turn(r);

	if (rc < 0)
		return told(rc);
	rc = flush_all(r);
	if (rc == OK)
		rc = checkpoint_make(r, to);
	give_turn(r);
	return told(rc);
}

int rocks_broken(struct rocks *r)
{
	int rc = atomic_load(&r->broken);

	if (rc != OK || !has_error(r))
		return rc;
	/* The next write would be told why; one that changes nothing is as good. */
	rocksdb_writebatch_t *b = rocksdb_writebatch_create();
	rocksdb_writebatch_delete_cf(b, r->handles[DEFAULT_FAMILY], "", 0);
	(void)put_down(r, b);
	rocksdb_writebatch_destroy(b);
	break_off(r, ERR_NO_SPACE);
	return atomic_load(&r->broken);
}

/* ---- blob files ---- */

struct blob_file {
	uint64_t number; /* the higher, the younger */
	uint64_t bytes;
};

static int by_number(const void *a, const void *b)
{
	const struct blob_file *x = a, *y = b;

	return x->number < y->number ? -1 : x->number > y->number;
}

static size_t blob_files(struct rocks *r, struct blob_file **ret)
{
	int fd = openat(r->dir_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = fd < 0 ? NULL : fdopendir(fd);
	size_t count = 0;
	struct stat st;

	if (d == NULL && fd >= 0)
		close(fd);
	for (struct dirent *e; d != NULL && (e = readdir(d)) != NULL;) {
		char *end;
		unsigned long number = strtoul(e->d_name, &end, 10);

		if (end == e->d_name || strcmp(end, ".blob") != 0 ||
		    fstatat(r->dir_fd, e->d_name, &st, 0) < 0)
			continue;
		*ret = mem_resize(*ret, count + 1, sizeof(**ret));
		(*ret)[count++] = (struct blob_file){ number, (uint64_t)st.st_size };
	}
	if (d != NULL)
		closedir(d);
	return count;
}

/* Of a partition: the first bytes of its keys are its number. */
static uint64_t tables_of(struct rocks *r, uint16_t partition)
{
	uint8_t lo[2], hi[2];
	const char *from = (const char *)lo, *to = (const char *)hi;
	size_t bytes = sizeof(lo);
	uint64_t size = 0;
	char *err = NULL;

	be16_put(lo, partition);
	be16_put(hi, (uint16_t)(partition + 1));
	rocksdb_approximate_sizes_cf(r->db, r->handles[KV_BODY], 1, &from, &bytes, &to, &bytes,
				     &size, &err);
	return rocks_err(err, NULL) == OK ? size : 0;
}

/* The largest of the first ones is as large as any; beside it those tables go that it shares. */
bool rocks_tables_beside(struct rocks *r, uint64_t *ret)
{
	uint64_t largest = 0;

	if (rocksdb_property_int_cf(r->db, r->handles[KV_BODY], "rocksdb.live-sst-files-size",
				    ret) != 0)
		return false;
	if (*ret <= 2 * BODY_TABLE_BYTES)
		return true;
	for (uint16_t p = 0; p < PARTITIONS_LOOKED_AT; p++) {
		uint64_t size = tables_of(r, p);

		largest = size > largest ? size : largest;
	}
	if (largest > 0 && largest + 2 * BODY_TABLE_BYTES < *ret)
		*ret = largest + 2 * BODY_TABLE_BYTES;
	return true;
}

uint64_t rocks_oldest_blobs(struct rocks *r, uint64_t least, uint64_t most)
{
	struct blob_file *files = NULL;
	size_t count = blob_files(r, &files);
	uint64_t bytes = 0, last = 0;

	if (count > 0)
		qsort(files, count, sizeof(files[0]), by_number);
	for (size_t i = 0; i < count && bytes + files[i].bytes <= most; i++) {
		bytes += files[i].bytes;
		last = files[i].number;
	}
	free(files);
	return bytes < least ? 0 : last;
}

uint64_t rocks_blobs_left(struct rocks *r, uint64_t files, uint64_t last)
{
	struct blob_file *found = NULL;
	size_t count = blob_files(r, &found);
	uint64_t younger = 0;

	for (size_t i = 0; i < count; i++)
		younger += found[i].number > last;
	free(found);
	return count == 0 || younger > files ? 0 : files - younger;
}
