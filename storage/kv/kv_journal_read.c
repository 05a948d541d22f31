/* kv_journal_read.c: reads the rows of log/, without holding the lock during I/O (KJ3). */
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/kv/kv_journal_private.h"

#include <assert.h>

enum { READ_AHEAD_BYTES = 64 << 10 };
enum { READ_GAP_BYTES = 4096 }; /* between two rows: a second read costs less than more of it */

/* The lock is held. */
void journal_window_open(struct kv_journal *k, struct window *w)
{
	*w = (struct window){ 0 };
	w->reading.oldest = k->count > 0 ? k->segments[0].file.number : 0;
	w->reading.next = k->readings;
	k->readings = &w->reading;
}

/* The lock is held. */
void journal_window_close(struct kv_journal *k, struct window *w)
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
	int fd = journal_segment_of(k, p->segment)->file.fd;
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

/* The row stays in the window until the next one is read. */
int journal_window_read(struct kv_journal *k, struct window *w, const struct journal_place *p,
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

	journal_window_open(k, &w);
	pthread_mutex_unlock(&k->lock);
	int rc = found ? journal_window_read(k, &w, p, &row) : ERR_NOT_FOUND;
	if (rc == OK)
		rc = fn(data, row.key, row.value);
	pthread_mutex_lock(&k->lock);
	journal_window_close(k, &w);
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

int journal_get(struct kv *kv, const struct kv_snapshot *s, enum kv_family f, struct span key,
		struct buf *ret)
{
	struct kv_journal *k = journal_of(kv);
	struct journal_place p = { 0 };

	(void)f;
	assert(s == NULL);
	pthread_mutex_lock(&k->lock);
	bool found = journal_index_get(&k->index, journal_key_of(key), &p);

	return read_one(k, found, &p, keep_value, ret);
}

int journal_last(struct kv *kv, enum kv_family f, struct kv_range range, kv_row_fn fn, void *data)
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

int journal_iterate(struct kv *kv, const struct kv_snapshot *s, enum kv_family f,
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
	journal_window_open(k, &w);
	pthread_mutex_unlock(&k->lock);
	while (rc == OK && (e = journal_slice_next(&slice)) != NULL) {
		if (!window_has(&w, &e->place))
			w.ahead = bytes_of_run(slice, &e->place);
		rc = journal_window_read(k, &w, &e->place, &row);
		if (rc == OK)
			rc = fn(data, row.key, row.value);
	}
	pthread_mutex_lock(&k->lock);
	journal_slice_release(&slice);
	journal_window_close(k, &w);
	pthread_mutex_unlock(&k->lock);
	return rc < 0 ? rc : OK;
}
