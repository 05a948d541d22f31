/* kv_journal_carry.c: empties the oldest segments by writing their rows again at the end: to free
 * space, for an erasure, or to leave a damaged file behind.
 *
 * Thread: the writer. */
#include "storage/base/err.h"
#include "storage/kv/kv_journal_private.h"

enum { SLACK_SEGMENTS = 4, CARRY_BYTES = 64 << 10 };
enum { LEFT_PART = 16 }; /* of a file's bytes: little is left */
enum { ERASE_STEP_BYTES = 256 << 10 };
enum { RENEW_STEP_BYTES = 1 << 20 };

static const struct journal_key key_max = { UINT64_MAX, UINT64_MAX };

/* Do the files take much more than what they are there for? */
static bool is_crowded(const struct kv_journal *k)
{
	return k->count > SLACK_SEGMENTS + 2 * k->live_bytes / k->segment_bytes;
}

/* Fills `carried` with up to `most` bytes of the oldest segment's rows. It continues after the last
 * call, unless that one reached the end. */
static int carry_gather(struct kv_journal *k, size_t most)
{
	const struct journal_entry *e = NULL;
	struct journal_slice slice;
	struct journal_row row;
	struct window w;
	int rc = OK;

	if (!k->carrying)
		k->carry_from = (struct journal_key){ 0 };
	journal_batch_clear(k->carried);
	pthread_mutex_lock(&k->lock);
	journal_slice_take(&k->index, k->carry_from, key_max, &slice);
	journal_window_open(k, &w);
	pthread_mutex_unlock(&k->lock);
	while (rc == OK && rows_of(k->carried)->bytes < JOURNAL_PAGE_BYTES + most &&
	       (e = journal_slice_next(&slice)) != NULL) {
		if (e->place.segment != w.reading.oldest)
			continue;
		rc = journal_window_read(k, &w, &e->place, &row);
		if (rc == OK)
			journal_batch_put(k->carried, KV_LOG, row.key, row.value, span_of("", 0));
	}
	k->carrying = rc == OK && e != NULL;
	if (k->carrying)
		k->carry_from = e->key; /* which has moved */
	pthread_mutex_lock(&k->lock);
	journal_slice_release(&slice);
	journal_window_close(k, &w);
	pthread_mutex_unlock(&k->lock);
	return rc;
}

static int carry_write(struct kv_journal *k, bool sync)
{
	if (rows_of(k->carried)->bytes == JOURNAL_PAGE_BYTES)
		return OK;
	return journal_put_down(k, rows_of(k->carried), sync);
}

/* Go on with emptying the oldest segment. What cannot be read stays: its partition finds out, and
 * drops it in the end. Without room for more, that comes later. */
static int carry_some(struct kv_journal *k, size_t bytes, bool sync)
{
	if (carry_gather(k, bytes > CARRY_BYTES ? bytes : CARRY_BYTES) < 0)
		return OK;
	int rc = carry_write(k, sync);
	return rc == ERR_NO_SPACE ? OK : rc;
}

/* As much as was just written. */
int journal_carry(struct kv_journal *k, size_t bytes, bool sync)
{
	if (!k->carrying) {
		if (!is_crowded(k) || k->kv.unreadable)
			return OK;
		journal_set_aside(k);
	}
	return carry_some(k, bytes, sync);
}

/* Is little left in the oldest segment? One that is empty waits for who reads it. */
static bool is_nearly_empty(const struct kv_journal *k)
{
	return k->count > 1 && k->segments[0].bytes > 0 &&
	       k->segments[0].bytes <= k->segment_bytes / LEFT_PART;
}

/* When its entries have become rows of state/, little is left in a file: it moves to the end of the
 * newest. One of the others becomes the next segment, and the rest goes. */
uint64_t journal_tidy(struct kv *kv, bool hurry)
{
	struct kv_journal *k = journal_of(kv);
	int rc = OK;

	k->frugal = hurry;
	if (!hurry)
		return 0;
	journal_set_aside(k);
	for (size_t n = k->count; rc == OK && n > 1 && is_nearly_empty(k); n--) {
		if (k->carrying || k->kv.unreadable)
			break;
		rc = carry_some(k, 0, true);
		journal_set_aside(k);
	}
	if (rc == OK && k->spare_count > 1)
		rc = journal_segment_begin(k);
	if (rc < 0 && rc != ERR_NO_SPACE)
		k->failed = rc;
	return 0;
}

/* Replaces all files. A reused file keeps old rows after its end, so the live rows move to new
 * files, and the start of one more segment then deletes the old files. */
int journal_erase(struct kv *kv, struct kv_erasure *e)
{
	struct kv_journal *k = journal_of(kv);
	int rc = k->failed;

	k->erasing = true;
	if (rc == OK && e->stage == 0) {
		e->last_file = k->newest;
		rc = journal_segment_begin(k);
		e->stage = rc == OK;
		return rc < 0 ? rc : 1;
	}
	if (rc < 0)
		return rc;
	journal_set_aside(k);
	const struct segment oldest = k->segments[0];

	if (oldest.file.number > e->last_file) {
		rc = journal_segment_begin(k);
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

int journal_renew(struct kv *kv, uint32_t last)
{
	struct kv_journal *k = journal_of(kv);
	int rc = k->failed;

	if (rc < 0 || k->count == 0)
		return rc;
	/* A start reads the whole of the newest file, so a reused one must have no bad sectors. */
	for (size_t i = 0; i < k->count && k->segments[i].file.number <= last; i++)
		k->segments[i].file.may_be_damaged = true;
	journal_set_aside(k);
	const struct segment *oldest = &k->segments[0], *newest = &k->segments[k->count - 1];
	const bool is_last_step = oldest->file.number > last;

	if (is_last_step && newest->file.oldest >= oldest->file.number)
		return OK;
	if (is_last_step || newest->file.number <= last) {
		rc = journal_segment_begin(k);
	} else if (oldest->bytes > 0) { /* otherwise it waits for a reader (KJ3) */
		if (carry_gather(k, RENEW_STEP_BYTES) < 0)
			return ERR_CORRUPT;
		rc = carry_write(k, true);
	}
	if (rc < 0 && rc != ERR_NO_SPACE)
		k->failed = rc;
	/* On a nearly full disk, journal_tidy() would outdate the header before each new call. */
	return rc < 0 ? rc : !is_last_step;
}
