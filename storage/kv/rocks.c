#include "storage/kv/rocks.h"

#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/base/thread.h"
#include "storage/kv/rocks_filter.h"
#include "storage/kv/rocks_private.h"
#include "storage/kv/rocks_tombstones.h"

#include <assert.h>
#include <string.h>
#include <time.h>

enum { DEFAULT_FAMILY = ROCKS_FAMILIES - 1, FORCE_OPTIMIZED = 3 };
enum { LOOK_MILLISECONDS = 50 };
enum { REWRITE_POLL_MILLISECONDS = 5 };

/* Its value counts the flushes: the row is on the disk when all that was written before it is. No
 * key of a partition begins like this. */
static const char flush_key[] = "\xff\xff\xff\xff\xff\xff\xff\xff\xfe";

/* RocksDB reports a missing table or blob file when it reads the file's size or opens it. */
static bool names_missing_file(const char *text)
{
	return strstr(text, "No such file") != NULL &&
	       (strstr(text, "for random read") != NULL || strstr(text, "file for size") != NULL);
}

int rocks_err(char *text, struct buf *why)
{
	int rc = ERR_IO;

	if (text == NULL)
		return OK;
	if (strstr(text, "No space left") != NULL || strstr(text, "Space limit") != NULL ||
	    strstr(text, "quota exceeded") != NULL || strstr(text, "Write stall") != NULL)
		rc = ERR_NO_SPACE;
	else if (strncmp(text, "Corruption", 10) == 0 || strstr(text, "While pread") != NULL ||
		 names_missing_file(text))
		rc = ERR_CORRUPT; /* an unreadable or missing file is as bad as a damaged one */
	else if (strstr(text, "Too many open files") != NULL)
		rc = ERR_NO_MEMORY;
	else if (strncmp(text, "Result incomplete", 17) == 0 ||
		 strstr(text, "Deadline exceeded") != NULL)
		rc = ERR_WOULD_WAIT; /* of KV_MEMORY */
	if (why != NULL)
		buf_puts(why, text);
	rocksdb_free(text);
	return rc;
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

int rocks_read_err(struct rocks *r, char *text)
{
	if (text == NULL)
		return OK;
	bool is_filter = !r->is_read_only && !r->still && rocks_filter_is_named(r->dir_fd, text);
	int rc = rocks_err(text, NULL);

	if (rc == ERR_CORRUPT || rc == ERR_IO)
		atomic_store(&r->damaged, true);
	if (rc == ERR_CORRUPT && is_filter)
		break_off(r, rc); /* RK5 */
	return rc;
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

uint64_t rocks_flushes_found(struct rocks *r)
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
	struct timespec at = thread_deadline_ms(LOOK_MILLISECONDS);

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
	int rc = count_flush(r);

	if (rc < 0)
		return rc;
	atomic_fetch_add(&r->users, 1);
	set_flushing(r, true);
	if (thread_start_detached(flush_run, r) != OK) {
		set_flushing(r, false);
		atomic_fetch_sub(&r->users, 1);
		return ERR_NO_SPACE;
	}
	if (!wait_for_flush(r) || rocks_flushes_found(r) != r->flushes) {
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
	if (thread_start_detached(rewrite_run, w) != OK) {
		w->holders--;
		atomic_fetch_sub(&r->users, 1);
		return ERR_NO_MEMORY;
	}
	while (w->holders > 1 && rocks_flushes_found(r) != r->flushes && !has_error(r))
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
