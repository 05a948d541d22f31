#include "storage/bodies/bulk_convert.h"

#include "storage/base/crash_point.h"
#include "storage/base/err.h"
#include "storage/base/mem.h"
#include "storage/bodies/bulk_mover.h"
#include "storage/bodies/chunk_record.h"
#include "storage/bodies/kv_bulk_private.h"

#include <assert.h>
#include <glib.h>
#include <stdatomic.h>

enum {
	STEP_BYTES = 4 << 20,
	ROW_COST_BYTES = 256,   /* so that a step over tiny rows ends too */
	SAVE_BYTES = 256 << 20, /* a restart reads at most so much again */
	MARK_PREFIX_BYTES = 9,
	MARK_MAX_BYTES = MARK_PREFIX_BYTES + CHUNK_RECORD_KEY_MAX_BYTES,
};

static const char first_mark[] = "\xff\xff\xff\xff\xff\xff\xff\xff\x01";
static const char after_marks[] = "\xff\xff\xff\xff\xff\xff\xff\xff\x02";
static const char cursor_key[] = "\xff\xff\xff\xff\xff\xff\xff\xff\xfc";

enum convert_phase { PHASE_UNKNOWN, PHASE_SCAN, PHASE_MARKS };

struct bulk_convert {
	struct kv_bulk *k;
	struct bulk_mover *mover;
	struct buf chunk;

	uint32_t epoch; /* to which the following applies */
	enum convert_phase phase;
	struct buf next;        /* the key or the mark at which the phase continues */
	uint64_t unsaved_bytes; /* that the scan has read since it saved `next` */
	bool has_garbage;       /* the scan has moved chunks, or is resumed */
	bool has_scan_to_end;

	bool may_move;
	struct convert_step step;
};

/* ---- marks ---- */

static struct span mark_of(struct span key, char ret[static MARK_MAX_BYTES])
{
	assert(key.bytes <= CHUNK_RECORD_KEY_MAX_BYTES);
	memcpy(ret, first_mark, MARK_PREFIX_BYTES);
	memcpy(ret + MARK_PREFIX_BYTES, key.at, key.bytes);
	return span_of(ret, MARK_PREFIX_BYTES + key.bytes);
}

bool bulk_convert_mark(struct kv_batch *batch, struct span key, size_t chunk_bytes)
{
	char mark[MARK_MAX_BYTES];

	if (!bulk_mover_takes(key, chunk_bytes))
		return false;
	kv_batch_put(batch, KV_PLACES, mark_of(key, mark), span_of("", 0));
	return true;
}

void bulk_convert_unmark(struct kv_batch *batch, struct span key)
{
	char mark[MARK_MAX_BYTES];

	kv_batch_delete(batch, KV_PLACES, mark_of(key, mark));
}

/* ---- progress ---- */

static void continue_at(struct bulk_convert *c, enum convert_phase phase, struct span key)
{
	c->phase = phase;
	buf_reset(&c->next);
	buf_put_span(&c->next, key);
}

/* The row follows the places that it covers, so a crash cannot leave it without them. */
static int save_cursor(struct bulk_convert *c, struct span next)
{
	struct kv *state = c->k->state;
	struct kv_batch *batch = kv_batch_new(state);

	kv_batch_put(batch, KV_PLACES, span_str(cursor_key), next);
	int rc = kv_epoch(state) == c->epoch ? kv_write(state, batch, false) : ERR_BUSY;

	kv_batch_free(&batch);
	c->unsaved_bytes = 0;
	return rc;
}

static int load_cursor(struct bulk_convert *c)
{
	const struct kv_range keys = bulk_ledger_places();
	struct kv *state = c->k->state;

	c->epoch = kv_epoch(state);
	c->unsaved_bytes = 0;
	c->has_scan_to_end = false;
	atomic_store(&c->k->has_marks, true);
	int rc = kv_get(state, NULL, KV_PLACES, span_str(cursor_key), &c->chunk);

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	c->has_garbage = rc == OK;
	if (rc == OK && span_eq(buf_span(&c->chunk), keys.hi))
		continue_at(c, PHASE_MARKS, span_str(first_mark));
	else
		continue_at(c, PHASE_SCAN,
			    rc == OK && c->chunk.bytes > 0 ? buf_span(&c->chunk) : keys.lo);
	return OK;
}

static int commit(struct bulk_convert *c)
{
	int rc = bulk_mover_commit(c->mover);

	if (rc == OK && c->phase == PHASE_SCAN && c->unsaved_bytes > 0)
		rc = save_cursor(c, buf_span(&c->next));
	return rc;
}

/* After an error, the chunks of the current file are read again. */
static int recover_from(struct bulk_convert *c, int rc)
{
	if (rc < 0) {
		bulk_mover_discard(c->mover);
		c->phase = PHASE_UNKNOWN;
	}
	return noted(c->k, rc);
}

/* ---- steps ---- */

static bool is_step_full(const struct bulk_convert *c)
{
	return c->step.is_blocked ||
	       c->step.read_bytes >= TEST_BOUND("TIDEMARK_BULK_STEP_BYTES", STEP_BYTES);
}

static int convert_chunk(struct bulk_convert *c, struct span key, struct span chunk)
{
	c->step.read_bytes += ROW_COST_BYTES + chunk.bytes;
	if (!bulk_mover_takes(key, chunk.bytes))
		return OK;
	c->step.is_blocked = !c->may_move;
	if (c->step.is_blocked)
		return OK;
	c->step.moved_bytes += chunk.bytes;
	return bulk_mover_add(c->mover, key, chunk, &(struct chunk_origin){ .kind = ORIGIN_ROW });
}

static int scan_row(void *data, struct span key, struct span value)
{
	struct bulk_convert *c = data;
	int rc = convert_chunk(c, key, value);

	if (!c->step.is_blocked)
		kv_key_above(&c->next, key);
	return rc < 0 ? rc : is_step_full(c);
}

/* Deletes the mark of a chunk that has left state/. A put in between would lose its new mark. */
static int drop_mark(struct bulk_convert *c, struct span key)
{
	struct kv *state = c->k->state;
	struct kv_batch *batch = kv_batch_new(state);

	c->step.read_bytes += ROW_COST_BYTES;
	bulk_convert_unmark(batch, key);
	pthread_rwlock_wrlock(&c->k->moving);
	int rc = kv_get(state, NULL, KV_BODY, key, &c->chunk);

	if (rc == ERR_NOT_FOUND || (rc == OK && !bulk_mover_takes(key, c->chunk.bytes)))
		rc = kv_write(state, batch, false);
	pthread_rwlock_unlock(&c->k->moving);
	kv_batch_free(&batch);
	return rc;
}

static int follow_mark(void *data, struct span mark, struct span value)
{
	struct bulk_convert *c = data;
	struct span key = span_of(mark.at + MARK_PREFIX_BYTES, mark.bytes - MARK_PREFIX_BYTES);

	(void)value;
	if (key.bytes == 0 || mark.bytes > MARK_MAX_BYTES)
		return ERR_CORRUPT;
	int rc = kv_get(c->k->state, NULL, KV_BODY, key, &c->chunk);

	if (rc == OK && bulk_mover_takes(key, c->chunk.bytes))
		rc = convert_chunk(c, key, buf_span(&c->chunk));
	else if (rc == OK || rc == ERR_NOT_FOUND)
		rc = drop_mark(c, key);
	if (c->step.is_blocked)
		atomic_store(&c->k->has_marks, true);
	else
		kv_key_above(&c->next, mark);
	return rc < 0 ? rc : is_step_full(c);
}

static int walk(struct bulk_convert *c, enum kv_family family, struct span end, kv_row_fn fn)
{
	struct buf from = { 0 };

	buf_put_span(&from, buf_span(&c->next));
	int rc = kv_iterate(c->k->state, NULL, family, (struct kv_range){ buf_span(&from), end },
			    fn, c);

	buf_free(&from);
	return rc;
}

static int scan_rows(struct bulk_convert *c)
{
	int rc = walk(c, KV_BODY, bulk_ledger_places().hi, scan_row);

	c->unsaved_bytes += c->step.read_bytes;
	c->has_garbage = c->has_garbage || c->step.moved_bytes > 0;
	if (rc == OK && (!is_step_full(c) || c->unsaved_bytes >= SAVE_BYTES))
		rc = commit(c);
	if (rc < 0 || is_step_full(c))
		return rc < 0 ? rc : 1;
	continue_at(c, PHASE_MARKS, span_str(first_mark));
	c->has_scan_to_end = true;
	c->step.has_scanned = c->has_garbage;
	rc = c->has_garbage ? OK : bulk_convert_end_scan(c);
	return rc < 0 ? rc : 1;
}

static int follow_marks(struct bulk_convert *c)
{
	if (span_eq(buf_span(&c->next), span_str(first_mark)) &&
	    !atomic_exchange(&c->k->has_marks, false))
		return 0;
	int rc = walk(c, KV_PLACES, span_str(after_marks), follow_mark);

	if (rc < 0 || is_step_full(c))
		return rc < 0 ? rc : 1;
	continue_at(c, PHASE_MARKS, span_str(first_mark));
	return commit(c);
}

int bulk_convert_step(struct bulk_convert *c, bool may_move, struct convert_step *ret)
{
	int rc = OK;

	assert(bulk_compresses(c->k->bulk));
	c->may_move = may_move;
	c->step = (struct convert_step){ 0 };
	if (kv_bulk_is_in_doubt(c->k))
		rc = ERR_CORRUPT;
	else if (c->phase == PHASE_UNKNOWN || c->epoch != kv_epoch(c->k->state)) {
		bulk_mover_discard(c->mover);
		rc = load_cursor(c);
	}
	if (rc == OK)
		rc = c->phase == PHASE_SCAN ? scan_rows(c) : follow_marks(c);
	if (rc > 0 && c->step.is_blocked)
		rc = bulk_mover_commit(c->mover);
	c->step.is_scanning = c->phase == PHASE_SCAN;
	*ret = c->step;
	return recover_from(c, rc);
}

int bulk_convert_pause(struct bulk_convert *c)
{
	return recover_from(c, commit(c));
}

int bulk_convert_end_scan(struct bulk_convert *c)
{
	assert(!c->has_scan_to_end || c->phase != PHASE_SCAN); /* BC1 */
	int rc = c->has_scan_to_end ? save_cursor(c, bulk_ledger_places().hi) : OK;

	c->has_scan_to_end = false;
	return recover_from(c, rc);
}

struct bulk_convert *bulk_convert_new(struct kv *kv)
{
	struct bulk_convert *c = mem_zalloc(1, sizeof(*c));

	c->mover = bulk_mover_new(kv);
	c->k = bulk_of(kv);
	return c;
}

void bulk_convert_free(struct bulk_convert **c)
{
	if (*c == NULL)
		return;
	bulk_mover_free(&(*c)->mover);
	buf_free(&(*c)->chunk);
	buf_free(&(*c)->next);
	free(*c);
	*c = NULL;
}
