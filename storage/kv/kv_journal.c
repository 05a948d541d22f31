/* kv_journal.c: kv.h over journal_files.h and journal_index.h.
 *
 * In the flow: log writer -> [rows into the newest segment, fdatasync] -> index -> readers.
 *
 * Invariants:
 *   KJ1  a row is in the index only when it is on the disk (or its writer did not want that).
 *   KJ2  a segment is needed as long as it, or one before it, holds a row of the index; the others
 *        are written anew, the oldest first.
 *   KJ3  a file is not written anew, or closed, while somebody reads what it held when he began.
 *
 * What lives long would keep all segments that come after it: when they are too many, the rows of
 * the oldest are written anew at the end.
 *
 * A file that is needed no more is kept to be written anew, unless room is wanted. It may only be
 * removed when a later segment has begun: until then a start looks for it (journal_files_chain()).
 */
#include "storage/kv/kv_journal.h"

#include "storage/base/bisect.h"
#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/kv/journal_files.h"
#include "storage/kv/journal_index.h"
#include "storage/kv/journal_row.h"
#include "storage/kv/kv_file.h"

#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SPARE_FILES = 4, SLACK_SEGMENTS = 4, CARRY_BYTES = 64 << 10, READ_AHEAD_BYTES = 64 << 10 };
enum { READ_GAP_BYTES = 4096 }; /* between two rows: a second read costs less than more of it */
enum { LEFT_PART = 16 };        /* of a file's bytes: little is left */
enum { ERASE_STEP_BYTES = 256 << 10 };
enum { RENEW_STEP_BYTES = 1 << 20 };

struct segment {
	struct journal_file file;
	uint64_t bytes; /* of the rows of the index */
};

/* Somebody who reads without the lock, and the oldest segment that he may need. */
struct reading {
	uint32_t oldest;
	struct reading *next;
};

struct kv_journal {
	struct kv kv;

	/* Fixed at open. */
	char *dir;
	uint32_t segment_bytes;
	bool read_only;

	/* Under `lock`; only the writer changes them, but for `readings`. */
	pthread_mutex_t lock;
	struct journal_index index;
	struct segment *segments; /* oldest first; the last is the one that is written */
	size_t count;
	uint64_t live_bytes; /* of the rows of the index */
	struct reading *readings;

	/* The writer's. */
	struct journal_file *spare; /* needed by nobody */
	size_t spare_count;
	struct journal_page page;
	bool begun;   /* the last segment is of this run */
	bool frugal;  /* room is wanted */
	bool erasing; /* no file is reused or kept for reuse */
	int failed;   /* what the disk said when nobody was there to be told: the next write is */
	uint32_t unsure; /* at open: no later write says that what stands from here on was synced */
	uint32_t newest; /* the highest number that was given */
	uint32_t stamp;
	struct kv_batch *carried;
	bool carrying; /* the oldest segment's rows from this key on: */
	struct journal_key carry_from;
};

struct journal_batch {
	struct kv_batch head;
	struct buf rows; /* behind a page that journal_file_write() wants */
};

static const struct journal_key key_max = { UINT64_MAX, UINT64_MAX };

static struct kv_journal *journal_of(struct kv *kv)
{
	return (struct kv_journal *)kv;
}

static struct buf *rows_of(struct kv_batch *b)
{
	return &((struct journal_batch *)b)->rows;
}

/* ---- segments ---- */

static struct segment *segment_of(struct kv_journal *k, uint32_t number)
{
	struct bisect b = bisect_all(k->count);

	while (bisect_next(&b))
		bisect_go(&b, k->segments[b.at].file.number < number);
	assert(b.lo < k->count && k->segments[b.lo].file.number == number); /* KJ2 */
	return &k->segments[b.lo];
}

static void segment_add(struct kv_journal *k, const struct journal_file *f)
{
	k->segments = mem_resize(k->segments, k->count + 1, sizeof(k->segments[0]));
	k->segments[k->count++] = (struct segment){ .file = *f };
}

static void spare_add(struct kv_journal *k, const struct journal_file *f)
{
	k->spare = mem_resize(k->spare, k->spare_count + 1, sizeof(k->spare[0]));
	k->spare[k->spare_count++] = *f;
}

static bool is_read(const struct kv_journal *k, uint32_t number)
{
	for (const struct reading *r = k->readings; r != NULL; r = r->next)
		if (r->oldest <= number)
			return true;
	return false;
}

/* What nobody needs any more can be written anew (KJ2, KJ3). */
static void set_aside(struct kv_journal *k)
{
	size_t n = 0;

	pthread_mutex_lock(&k->lock);
	for (; n + 1 < k->count && k->segments[n].bytes == 0; n++) {
		if (is_read(k, k->segments[n].file.number))
			break;
		spare_add(k, &k->segments[n].file);
	}
	if (n > 0) {
		k->count -= n;
		memmove(k->segments, k->segments + n, k->count * sizeof(k->segments[0]));
	}
	pthread_mutex_unlock(&k->lock);
}

static uint32_t oldest_needed(const struct kv_journal *k, uint32_t otherwise)
{
	for (size_t i = 0; i < k->count; i++)
		if (k->segments[i].bytes > 0)
			return k->segments[i].file.number;
	return otherwise;
}

static bool is_next_spare_unusable(const struct kv_journal *k)
{
	return k->spare_count > 0 && !journal_file_is_reusable(&k->spare[k->spare_count - 1]);
}

static int segment_begin(struct kv_journal *k)
{
	struct journal_file f;
	int rc = OK;

	set_aside(k);
	uint32_t number = ++k->newest;
	if (k->spare_count > 0 && !k->erasing && !is_next_spare_unusable(k))
		f = k->spare[--k->spare_count];
	else
		rc = journal_file_make(k->dir, number, &f);
	if (rc < 0)
		return rc;
	f.number = number;
	f.oldest = oldest_needed(k, number);
	f.previous = k->count > 0 ? k->segments[k->count - 1].file.number : 0;
	f.previous_end = k->count > 0 ? k->segments[k->count - 1].file.end : 0;
	f.end = JOURNAL_HEADER_BYTES;
	/* If this fails, a start may find it, and what stood behind previous_end would be lost. */
	k->begun = false;
	rc = journal_file_begin(&f, k->segment_bytes, &k->page);
	if (rc < 0) {
		spare_add(k, &f);
		return rc;
	}
	CRASH_POINT("log.segment");
	pthread_mutex_lock(&k->lock);
	segment_add(k, &f);
	pthread_mutex_unlock(&k->lock);
	k->begun = true;
	k->stamp = 0;
	while (k->spare_count > (k->frugal || k->erasing ? 0 : SPARE_FILES) ||
	       is_next_spare_unusable(k))
		journal_file_close(&k->spare[--k->spare_count], k->dir);
	return OK;
}

/* ---- the index ---- */

static void forget(void *data, const struct journal_place *place)
{
	struct kv_journal *k = data;

	segment_of(k, place->segment)->bytes -= place->bytes;
	k->live_bytes -= place->bytes;
}

static void take_row(struct kv_journal *k, const struct journal_row *r, struct journal_key key,
		     uint32_t at)
{
	struct segment *s = &k->segments[k->count - 1];
	struct journal_place old, place = { s->file.number, at, (uint32_t)r->bytes };

	if (r->kind == JOURNAL_DELETE) {
		journal_index_drop(&k->index, key, journal_key_of(r->second), forget, k);
		return;
	}
	if (journal_index_put(&k->index, key, place, &old))
		forget(k, &old);
	s->bytes += r->bytes;
	k->live_bytes += r->bytes;
}

/* Rows that stand in the newest segment from `at` on. */
static void take_in(struct kv_journal *k, const uint8_t *rows, size_t bytes, uint32_t at)
{
	struct journal_row some[JOURNAL_PREFETCH_KEYS];
	struct journal_key keys[JOURNAL_PREFETCH_KEYS];

	for (size_t parsed = 0; parsed < bytes;) {
		size_t count = 0;

		for (; count < JOURNAL_PREFETCH_KEYS && parsed < bytes; count++) {
			journal_row_parse(rows + parsed, &some[count]);
			keys[count] = journal_key_of(some[count].key);
			parsed += some[count].bytes;
		}
		journal_index_prefetch(&k->index, keys, count);
		for (size_t i = 0; i < count; at += (uint32_t)some[i++].bytes)
			take_row(k, &some[i], keys[i], at);
	}
}

/* ---- reading ---- */

struct window {
	struct reading reading;
	size_t ahead; /* how much is read at once */
	struct buf buf;
	uint32_t segment, at; /* what is in it; segment 0: nothing */
};

/* The lock is held. */
static void window_open(struct kv_journal *k, struct window *w)
{
	*w = (struct window){ 0 };
	w->reading.oldest = k->count > 0 ? k->segments[0].file.number : 0;
	w->reading.next = k->readings;
	k->readings = &w->reading;
}

/* The lock is held. */
static void window_close(struct kv_journal *k, struct window *w)
{
	struct reading **r = &k->readings;

	while (*r != &w->reading)
		r = &(*r)->next;
	*r = w->reading.next;
	buf_free(&w->buf);
}

static int window_fill(struct kv_journal *k, struct window *w, const struct journal_place *p)
{
	size_t bytes = p->bytes > w->ahead ? p->bytes : w->ahead;

	pthread_mutex_lock(&k->lock);
	int fd = segment_of(k, p->segment)->file.fd;
	pthread_mutex_unlock(&k->lock);
	buf_reset(&w->buf);
	buf_reserve(&w->buf, bytes);
	int rc = file_read(fd, p->at, w->buf.at, bytes);
	w->segment = rc == OK ? p->segment : 0;
	w->at = p->at;
	w->buf.bytes = bytes;
	return rc;
}

static bool window_has(const struct window *w, const struct journal_place *p)
{
	return w->segment == p->segment && p->at >= w->at &&
	       (uint64_t)p->at + p->bytes <= w->at + w->buf.bytes;
}

/* The row stands in the window until the next is read. */
static int row_read(struct kv_journal *k, struct window *w, const struct journal_place *p,
		    struct journal_row *ret)
{
	int rc = OK;

	if (!window_has(w, p))
		rc = window_fill(k, w, p);
	if (rc == OK && !journal_row_get((const uint8_t *)w->buf.at + (p->at - w->at), p->bytes,
					 p->segment, p->at, ret))
		rc = ERR_CORRUPT;
	if (rc < 0)
		k->kv.unreadable = true;
	return rc;
}

/* One row: where it is was found out under the lock, which is given up here. */
static int read_one(struct kv_journal *k, bool found, const struct journal_place *p, kv_row_fn fn,
		    void *data)
{
	struct journal_row row;
	struct window w;

	window_open(k, &w);
	pthread_mutex_unlock(&k->lock);
	int rc = found ? row_read(k, &w, p, &row) : ERR_NOT_FOUND;
	if (rc == OK)
		rc = fn(data, row.key, row.value);
	pthread_mutex_lock(&k->lock);
	window_close(k, &w);
	pthread_mutex_unlock(&k->lock);
	return rc < 0 ? rc : OK;
}

static int keep_value(void *data, struct span key, struct span value)
{
	(void)key;
	buf_reset(data);
	buf_put_span(data, value);
	return OK;
}

static int journal_get(struct kv *kv, const struct kv_snapshot *s, enum kv_family f,
		       struct span key, struct buf *ret)
{
	struct kv_journal *k = journal_of(kv);
	struct journal_place p = { 0 };

	(void)f;
	assert(s == NULL);
	pthread_mutex_lock(&k->lock);
	bool found = journal_index_get(&k->index, journal_key_of(key), &p);

	return read_one(k, found, &p, keep_value, ret);
}

static int journal_last(struct kv *kv, enum kv_family f, struct kv_range range, kv_row_fn fn,
			void *data)
{
	struct kv_journal *k = journal_of(kv);
	struct journal_place p = { 0 };

	(void)f;
	pthread_mutex_lock(&k->lock);
	bool found = journal_index_last(&k->index, journal_key_of(range.lo),
					journal_key_of(range.hi), &p);

	return read_one(k, found, &p, fn, data);
}

/* Returns how much to read at `first`, for the rows that closely follow it. The rows of many
 * partitions alternate in a file, so a fixed amount would read it once for each of them. */
static size_t bytes_of_run(struct journal_slice rest, const struct journal_place *first)
{
	uint64_t end = (uint64_t)first->at + first->bytes;

	for (const struct journal_entry *e; (e = journal_slice_next(&rest)) != NULL;) {
		const struct journal_place *p = &e->place;

		if (p->segment != first->segment || p->at < end || p->at > end + READ_GAP_BYTES ||
		    (uint64_t)p->at + p->bytes > (uint64_t)first->at + READ_AHEAD_BYTES)
			break;
		end = (uint64_t)p->at + p->bytes;
	}
	return (size_t)(end - first->at);
}

static int journal_iterate(struct kv *kv, const struct kv_snapshot *s, enum kv_family f,
			   struct kv_range range, kv_row_fn fn, void *data)
{
	struct kv_journal *k = journal_of(kv);
	const struct journal_entry *e;
	struct journal_slice slice;
	struct journal_row row;
	struct window w;
	int rc = OK;

	(void)f;
	assert(s == NULL);
	pthread_mutex_lock(&k->lock);
	journal_slice_take(&k->index, journal_key_of(range.lo), journal_key_of(range.hi), &slice);
	window_open(k, &w);
	pthread_mutex_unlock(&k->lock);
	while (rc == OK && (e = journal_slice_next(&slice)) != NULL) {
		if (!window_has(&w, &e->place))
			w.ahead = bytes_of_run(slice, &e->place);
		rc = row_read(k, &w, &e->place, &row);
		if (rc == OK)
			rc = fn(data, row.key, row.value);
	}
	pthread_mutex_lock(&k->lock);
	journal_slice_release(&slice);
	window_close(k, &w);
	pthread_mutex_unlock(&k->lock);
	return rc < 0 ? rc : OK;
}

/* ---- batches ---- */

static void journal_batch_clear(struct kv_batch *b)
{
	rows_of(b)->bytes = JOURNAL_PAGE_BYTES;
}

static struct kv_batch *journal_batch_new(struct kv *kv)
{
	struct journal_batch *b = mem_zalloc(1, sizeof(*b));

	b->head.kv = kv;
	buf_reserve(&b->rows, JOURNAL_PAGE_BYTES);
	journal_batch_clear(&b->head);
	return &b->head;
}

static void journal_batch_free(struct kv_batch *b)
{
	buf_free(rows_of(b));
	free(b);
}

static void journal_batch_put(struct kv_batch *b, enum kv_family f, struct span key,
			      struct span head, struct span tail)
{
	(void)f;
	journal_row_put(rows_of(b), JOURNAL_PUT, key, span_of("", 0), head, tail);
}

static void journal_batch_delete_range(struct kv_batch *b, enum kv_family f, struct kv_range r)
{
	(void)f;
	journal_row_put(rows_of(b), JOURNAL_DELETE, r.lo, r.hi, span_of("", 0), span_of("", 0));
}

static void journal_batch_delete(struct kv_batch *b, enum kv_family f, struct span key)
{
	char next[JOURNAL_KEY_MAX_BYTES];

	assert(key.bytes < sizeof(next));
	memcpy(next, key.at, key.bytes);
	next[key.bytes] = '\0'; /* the lowest key above it */
	journal_batch_delete_range(b, f, (struct kv_range){ key, span_of(next, key.bytes + 1) });
}

/* ---- writing ---- */

static int put_down(struct kv_journal *k, struct buf *rows, bool sync)
{
	size_t bytes = rows->bytes - JOURNAL_PAGE_BYTES;
	uint8_t *at = (uint8_t *)rows->at + JOURNAL_PAGE_BYTES;
	struct journal_file *f = k->begun ? &k->segments[k->count - 1].file : NULL;

	assert(!k->read_only && bytes < UINT32_MAX - k->segment_bytes);
	if (f == NULL || (f->end > JOURNAL_HEADER_BYTES && f->end + bytes > k->segment_bytes)) {
		int rc = segment_begin(k);

		if (rc < 0)
			return rc;
		f = &k->segments[k->count - 1].file;
	}
	journal_rows_seal(at, bytes, f->number, f->end, ++k->stamp);
	int rc = journal_file_write(f, &k->page, rows, sync);
	if (rc < 0)
		return rc;
	at = (uint8_t *)rows->at + JOURNAL_PAGE_BYTES; /* it may have moved */
	pthread_mutex_lock(&k->lock);
	take_in(k, at, bytes, f->end);
	journal_file_advance(f, &k->page, rows);
	pthread_mutex_unlock(&k->lock);
	return OK;
}

/* Do the files take much more than what they are there for? */
static bool is_crowded(const struct kv_journal *k)
{
	return k->count > SLACK_SEGMENTS + 2 * k->live_bytes / k->segment_bytes;
}

/* Up to `most` bytes of rows of the oldest segment, from carry_from on, into `carried`. */
static int carry_gather(struct kv_journal *k, size_t most)
{
	const struct journal_entry *e = NULL;
	struct journal_slice slice;
	struct journal_row row;
	struct window w;
	int rc = OK;

	pthread_mutex_lock(&k->lock);
	journal_slice_take(&k->index, k->carry_from, key_max, &slice);
	window_open(k, &w);
	pthread_mutex_unlock(&k->lock);
	while (rc == OK && rows_of(k->carried)->bytes < JOURNAL_PAGE_BYTES + most &&
	       (e = journal_slice_next(&slice)) != NULL) {
		if (e->place.segment != w.reading.oldest)
			continue;
		rc = row_read(k, &w, &e->place, &row);
		if (rc == OK)
			journal_batch_put(k->carried, KV_LOG, row.key, row.value, span_of("", 0));
	}
	k->carrying = rc == OK && e != NULL;
	if (k->carrying)
		k->carry_from = e->key; /* which has moved */
	pthread_mutex_lock(&k->lock);
	journal_slice_release(&slice);
	window_close(k, &w);
	pthread_mutex_unlock(&k->lock);
	return rc;
}

/* Go on with emptying the oldest segment. What cannot be read stays: its partition finds out, and
 * drops it in the end. Without room for more, that comes later. */
static int carry_some(struct kv_journal *k, size_t bytes, bool sync)
{
	if (!k->carrying)
		k->carry_from = (struct journal_key){ 0 };
	journal_batch_clear(k->carried);
	if (carry_gather(k, bytes > CARRY_BYTES ? bytes : CARRY_BYTES) < 0)
		return OK;
	if (rows_of(k->carried)->bytes == JOURNAL_PAGE_BYTES)
		return OK;
	int rc = put_down(k, rows_of(k->carried), sync);
	return rc == ERR_NO_SPACE ? OK : rc;
}

/* As much as was just written. */
static int carry(struct kv_journal *k, size_t bytes, bool sync)
{
	if (!k->carrying) {
		if (!is_crowded(k) || k->kv.unreadable)
			return OK;
		set_aside(k);
	}
	return carry_some(k, bytes, sync);
}

static int journal_write(struct kv *kv, struct kv_batch *b, bool sync)
{
	struct kv_journal *k = journal_of(kv);
	size_t bytes = rows_of(b)->bytes - JOURNAL_PAGE_BYTES;

	if (bytes == 0 || k->failed < 0)
		return k->failed;
	int rc = put_down(k, rows_of(b), sync);
	return rc < 0 ? rc : carry(k, bytes, sync);
}

/* Is little left in the oldest segment? One that is empty waits for who reads it. */
static bool is_nearly_empty(const struct kv_journal *k)
{
	return k->count > 1 && k->segments[0].bytes > 0 &&
	       k->segments[0].bytes <= k->segment_bytes / LEFT_PART;
}

/* When its entries have become rows of state/, little is left in a file: it moves to the end of the
 * newest. One of the others becomes the next segment, and the rest goes. */
static uint64_t journal_tidy(struct kv *kv, bool hurry)
{
	struct kv_journal *k = journal_of(kv);
	int rc = OK;

	k->frugal = hurry;
	if (!hurry)
		return 0;
	set_aside(k);
	for (size_t n = k->count; rc == OK && n > 1 && is_nearly_empty(k); n--) {
		if (k->carrying || k->kv.unreadable)
			break;
		rc = carry_some(k, 0, true);
		set_aside(k);
	}
	if (rc == OK && k->spare_count > 1)
		rc = segment_begin(k);
	if (rc < 0 && rc != ERR_NO_SPACE)
		k->failed = rc;
	return 0;
}

/* Replaces all files. A reused file keeps old rows after its end, so the live rows move to new
 * files, and the start of one more segment then deletes the old files. */
static int journal_erase(struct kv *kv, struct kv_erasure *e)
{
	struct kv_journal *k = journal_of(kv);
	int rc = k->failed;

	k->erasing = true;
	if (rc == OK && e->stage == 0) {
		e->last_file = k->newest;
		rc = segment_begin(k);
		e->stage = rc == OK;
		return rc < 0 ? rc : 1;
	}
	if (rc < 0)
		return rc;
	set_aside(k);
	const struct segment oldest = k->segments[0];

	if (oldest.file.number > e->last_file) {
		rc = segment_begin(k);
		k->erasing = rc < 0;
		return rc;
	}
	if (oldest.bytes == 0)
		return ERR_BUSY;
	k->carrying = false;
	rc = carry_some(k, ERASE_STEP_BYTES, true);
	if (rc < 0)
		k->failed = rc;
	e->written_bytes = rows_of(k->carried)->bytes - JOURNAL_PAGE_BYTES;
	if (rc == OK && k->segments[0].file.number == oldest.file.number &&
	    k->segments[0].bytes == oldest.bytes)
		return k->kv.unreadable ? ERR_CORRUPT : ERR_NO_SPACE;
	return rc < 0 ? rc : 1;
}

/* ---- damage ---- */

static size_t journal_list_files(struct kv *kv, struct kv_file **ret)
{
	struct kv_journal *k = journal_of(kv);

	pthread_mutex_lock(&k->lock);
	size_t count = k->count;

	*ret = mem_zalloc(count, sizeof(**ret));
	for (size_t i = 0; i < count; i++) {
		const struct journal_file *f = &k->segments[i].file;
		struct kv_file *to = &(*ret)[i];

		*to = (struct kv_file){ KV_FILE_SEGMENT, f->number, f->end, 0, "" };
		(void)snprintf(to->name, sizeof(to->name), "%08u.log", f->name);
	}
	pthread_mutex_unlock(&k->lock);
	return count;
}

static int journal_renew(struct kv *kv, uint32_t last)
{
	struct kv_journal *k = journal_of(kv);
	int rc = k->failed;

	if (rc < 0 || k->count == 0)
		return rc;
	set_aside(k);
	const struct segment *oldest = &k->segments[0], *newest = &k->segments[k->count - 1];

	if (oldest->file.number > last && newest->file.oldest >= oldest->file.number)
		return OK;
	if (newest->file.number <= last || oldest->file.number > last) {
		rc = segment_begin(k);
	} else if (oldest->bytes > 0) { /* otherwise it waits for a reader (KJ3) */
		if (!k->carrying)
			k->carry_from = (struct journal_key){ 0 };
		journal_batch_clear(k->carried);
		if (carry_gather(k, RENEW_STEP_BYTES) < 0)
			return ERR_CORRUPT;
		if (rows_of(k->carried)->bytes > JOURNAL_PAGE_BYTES)
			rc = put_down(k, rows_of(k->carried), true);
	}
	if (rc < 0 && rc != ERR_NO_SPACE)
		k->failed = rc;
	return rc < 0 ? rc : 1;
}

/* ---- opening ---- */

/* Take in the batches of the newest segment that are whole, and say where they end. */
static uint32_t replay_rows(struct kv_journal *k, const uint8_t *at, size_t bytes)
{
	uint32_t number = k->segments[k->count - 1].file.number, stamp = 0;
	size_t end = JOURNAL_HEADER_BYTES;
	struct journal_row r;

	k->unsure = 0;
	for (size_t next = end; next < bytes && journal_row_get(at + next, bytes - next, number,
								(uint32_t)next, &r);) {
		if (next == end ? r.stamp <= stamp : r.stamp != stamp)
			break;
		stamp = r.stamp;
		next += r.bytes;
		if (!r.last)
			continue;
		take_in(k, at + end, next - end, (uint32_t)end);
		k->unsure = (uint32_t)end;
		end = next;
	}
	return (uint32_t)end;
}

/* The next segment, up to where it ended when another followed it, if one did. */
static int replay(struct kv_journal *k, const struct journal_file *f, bool last, bool *whole)
{
	size_t bytes = last ? (size_t)f->size : f->end;
	uint8_t *at = mem_alloc(bytes);
	int rc = file_read(f->fd, 0, at, bytes);

	segment_add(k, f);
	if (rc == OK) {
		struct journal_file *now = &k->segments[k->count - 1].file;

		now->end = replay_rows(k, at, bytes);
		*whole = last || now->end == f->end;
	}
	free(at);
	return rc;
}

/* What was read may be in memory only, and a sync alone does not help: after one that failed, Linux
 * takes for written what is not on the disk. So what was written last is written again: the same
 * bytes, which is why a crash in between does no harm. */
static int write_again(const struct kv_journal *k)
{
	const struct journal_file *f = &k->segments[k->count - 1].file;
	size_t bytes = f->end - k->unsure;
	uint8_t *at = mem_alloc(bytes);
	int rc = file_read(f->fd, k->unsure, at, bytes);

	if (rc == OK)
		rc = file_write(f->fd, k->unsure, at, bytes);
	free(at);
	return rc < 0 ? rc : file_sync(f->fd);
}

/* What is there is what was there at some moment. If a segment is damaged before its end, that is a
 * moment at which it was the newest: later ones need all of it. */
static int replay_all(struct kv_journal *k, struct journal_file *files, size_t count)
{
	uint32_t newest = UINT32_MAX;
	bool whole = false;
	int rc = OK;

	while (rc == OK && !whole) {
		journal_index_free(&k->index);
		k->live_bytes = 0;
		k->count = 0;
		whole = true;
		size_t needed = journal_files_chain(files, count, newest);
		for (size_t i = 0; rc == OK && whole && i < needed; i++) {
			newest = files[i].number;
			rc = replay(k, &files[i], i + 1 == needed, &whole);
		}
	}
	return rc;
}

static int recover(struct kv_journal *k, struct buf *why)
{
	struct journal_file *files;
	size_t count = 0;
	int rc = journal_files_open(k->dir, k->read_only, &files, &count, why);

	for (size_t i = 0; i < count; i++) {
		k->newest = files[i].number > k->newest ? files[i].number : k->newest;
		k->newest = files[i].name > k->newest ? files[i].name : k->newest;
	}
	if (rc == OK)
		rc = replay_all(k, files, count);
	for (size_t i = k->count; i < count; i++)
		spare_add(k, &files[i]);
	free(files);
	if (rc == OK && !k->read_only && k->count > 0)
		rc = write_again(k);
	if (rc == OK && !k->read_only)
		rc = file_sync_dir(k->dir);
	if (rc < 0 && why->bytes == 0)
		buf_printf(why, "%s: %s", k->dir, err_name(rc));
	return rc;
}

static void journal_close(struct kv *kv)
{
	struct kv_journal *k = journal_of(kv);

	for (size_t i = 0; i < k->count; i++)
		journal_file_close(&k->segments[i].file, NULL);
	for (size_t i = 0; i < k->spare_count; i++)
		journal_file_close(&k->spare[i], NULL);
	journal_batch_free(k->carried);
	journal_index_free(&k->index);
	pthread_mutex_destroy(&k->lock);
	free(k->segments);
	free(k->spare);
	free(k->dir);
	free(k);
}

static const struct kv_ops journal_ops = {
	.close = journal_close,
	.get = journal_get,
	.iterate = journal_iterate,
	.last = journal_last,
	.batch_new = journal_batch_new,
	.batch_free = journal_batch_free,
	.batch_clear = journal_batch_clear,
	.batch_put = journal_batch_put,
	.batch_delete = journal_batch_delete,
	.batch_delete_range = journal_batch_delete_range,
	.write = journal_write,
	.tidy = journal_tidy,
	.erase = journal_erase,
	.files = journal_list_files,
	.renew = journal_renew,
};

int kv_journal_open(const struct kv_journal_options *o, struct kv **ret, struct buf *why)
{
	struct kv_journal *k = mem_zalloc(1, sizeof(*k));

	k->kv = (struct kv){ .ops = &journal_ops, .is_log = true };
	k->dir = mem_strdup(o->dir);
	k->read_only = o->read_only;
	k->segment_bytes = o->segment_bytes == 0 ? JOURNAL_SEGMENT_BYTES : o->segment_bytes;
	pthread_mutex_init(&k->lock, NULL);
	k->carried = journal_batch_new(&k->kv);
	int rc = recover(k, why);
	if (rc == OK)
		*ret = &k->kv;
	else
		journal_close(&k->kv);
	return rc;
}
