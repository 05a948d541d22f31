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
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/kv/kv_file.h"
#include "storage/kv/kv_journal_private.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SPARE_FILES = 4 };

/* ---- segments ---- */

struct segment *journal_segment_of(struct kv_journal *k, uint32_t number)
{
	struct bisect b = bisect_all(k->count);

	while (bisect_next(&b))
		bisect_go(&b, k->segments[b.at].file.number < number);
	assert(b.lo < k->count && k->segments[b.lo].file.number == number); /* KJ2 */
	return &k->segments[b.lo];
}

void journal_segment_add(struct kv_journal *k, const struct journal_file *f)
{
	k->segments = mem_resize(k->segments, k->count + 1, sizeof(k->segments[0]));
	k->segments[k->count++] = (struct segment){ .file = *f };
}

void journal_spare_add(struct kv_journal *k, const struct journal_file *f)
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
void journal_set_aside(struct kv_journal *k)
{
	size_t n = 0;

	pthread_mutex_lock(&k->lock);
	for (; n + 1 < k->count && k->segments[n].bytes == 0; n++) {
		if (is_read(k, k->segments[n].file.number))
			break;
		journal_spare_add(k, &k->segments[n].file);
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

/* Call this only when a new header has made all spare files unnecessary. */
static void keep_reusable_spares(struct kv_journal *k)
{
	size_t most = k->frugal || k->erasing ? 0 : SPARE_FILES, kept = 0;

	for (size_t i = 0; i < k->spare_count; i++)
		if (kept < most && journal_file_is_reusable(&k->spare[i]))
			k->spare[kept++] = k->spare[i];
		else
			journal_file_close(&k->spare[i], k->dir);
	k->spare_count = kept;
}

/* Frees the space of the files that the newest header does not need. */
static void delete_outdated_spares(struct kv_journal *k)
{
	uint32_t oldest = k->count > 0 ? k->segments[k->count - 1].file.oldest : 0;
	size_t kept = 0;

	for (size_t i = 0; i < k->spare_count; i++)
		if (k->spare[i].number >= oldest)
			k->spare[kept++] = k->spare[i];
		else
			journal_file_close(&k->spare[i], k->dir);
	k->spare_count = kept;
}

static int begin_file(struct kv_journal *k, struct journal_file *f)
{
	const uint32_t number = ++k->newest;
	const bool reuses = k->spare_count > 0 && !k->erasing &&
			    journal_file_is_reusable(&k->spare[k->spare_count - 1]);
	int rc = reuses ? OK : journal_file_make(k->dir, number, f);

	if (rc < 0)
		return rc;
	if (reuses)
		*f = k->spare[--k->spare_count];
	f->number = number;
	f->oldest = oldest_needed(k, number);
	f->previous = k->count > 0 ? k->segments[k->count - 1].file.number : 0;
	f->previous_end = k->count > 0 ? k->segments[k->count - 1].file.end : 0;
	f->end = JOURNAL_HEADER_BYTES;
	/* If this fails, a start may find it, and what stood behind previous_end would be lost. */
	k->begun = false;
	rc = journal_file_begin(f, k->segment_bytes, &k->page);
	if (rc < 0 && reuses)
		journal_spare_add(k, f);
	else if (rc < 0) /* the next attempt makes another */
		journal_file_close(f, k->dir);
	return rc;
}

int journal_segment_begin(struct kv_journal *k)
{
	struct journal_file f;

	journal_set_aside(k);
	int rc = begin_file(k, &f);

	if (rc == ERR_NO_SPACE)
		delete_outdated_spares(k);
	if (rc < 0)
		return rc;
	CRASH_POINT("log.segment");
	pthread_mutex_lock(&k->lock);
	journal_segment_add(k, &f);
	pthread_mutex_unlock(&k->lock);
	k->begun = true;
	k->stamp = 0;
	keep_reusable_spares(k);
	return OK;
}

/* ---- the index ---- */

static void forget(void *data, const struct journal_place *place)
{
	struct kv_journal *k = data;

	journal_segment_of(k, place->segment)->bytes -= place->bytes;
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
void journal_take_in(struct kv_journal *k, const uint8_t *rows, size_t bytes, uint32_t at)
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

/* ---- batches ---- */

void journal_batch_clear(struct kv_batch *b)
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

void journal_batch_put(struct kv_batch *b, enum kv_family f, struct span key, struct span head,
		       struct span tail)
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

int journal_put_down(struct kv_journal *k, struct buf *rows, bool sync)
{
	size_t bytes = rows->bytes - JOURNAL_PAGE_BYTES;
	uint8_t *at = (uint8_t *)rows->at + JOURNAL_PAGE_BYTES;
	struct journal_file *f = k->begun ? &k->segments[k->count - 1].file : NULL;

	assert(!k->read_only && bytes < UINT32_MAX - k->segment_bytes);
	if (f == NULL || (f->end > JOURNAL_HEADER_BYTES && f->end + bytes > k->segment_bytes)) {
		int rc = journal_segment_begin(k);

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
	journal_take_in(k, at, bytes, f->end);
	journal_file_advance(f, &k->page, rows);
	pthread_mutex_unlock(&k->lock);
	return OK;
}

static int journal_write(struct kv *kv, struct kv_batch *b, bool sync)
{
	struct kv_journal *k = journal_of(kv);
	size_t bytes = rows_of(b)->bytes - JOURNAL_PAGE_BYTES;

	if (bytes == 0 || k->failed < 0)
		return k->failed;
	int rc = journal_put_down(k, rows_of(b), sync);
	return rc < 0 ? rc : journal_carry(k, bytes, sync);
}

/* ---- life ---- */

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
	int rc = journal_recover(k, why);
	if (rc == OK)
		*ret = &k->kv;
	else
		journal_close(&k->kv);
	return rc;
}
