#include "storage/state/row_stream.h"

#include "storage/base/clock.h"
#include "storage/base/err.h"
#include "storage/base/guid.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/bodies/bulk_mover.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/state/generation.h"

#include <assert.h>

static const struct row_format state_format = { KEY_GENERATION_BYTES,
						SNAPSHOT_ROW_MAX_BYTES - KEY_MAX_BYTES };

/* ---- from rows to bytes ---- */

struct stream_reading {
	struct body_rows rows;
	struct chunk_substitute
		substitute; /* without a function, an unreadable chunk is an error */
};

static int iterate_stream(const void *how, enum kv_family f, struct kv_range range, kv_row_fn fn,
			  void *data)
{
	const struct stream_reading *r = how;

	if (f == KV_BODY && r->substitute.fn != NULL && kv_has_bulk(r->rows.kv))
		return body_inventory_iterate(&r->rows, range, r->substitute, fn, data);
	return kv_iterate(r->rows.kv, r->rows.snapshot, f, range, fn, data);
}

static int next_piece(const struct row_stream *s, struct chunk_substitute substitute,
		      struct row_place *at, uint8_t *out, size_t *ret)
{
	const struct stream_reading reading = { { s->state, s->snapshot, s->p }, substitute };
	struct row_range ranges[KV_FAMILIES];
	struct row_source source = { s->state, s->snapshot, ranges, KV_FAMILIES, state_format };
	struct key key;
	struct span prefix = key_generation(&key, s->p);

	for (unsigned f = 0; f < KV_FAMILIES; f++)
		ranges[f] = (struct row_range){ (enum kv_family)f, prefix };
	return row_pieces_next_with(&source, iterate_stream, &reading, at, out, ret);
}

int row_stream_next(const struct row_stream *s, struct row_place *at, uint8_t *out, size_t *ret)
{
	return next_piece(s, (struct chunk_substitute){ 0 }, at, out, ret);
}

static int substitute_nothing(void *data, struct span key, struct buf *ret)
{
	(void)data;
	(void)key;
	buf_reset(ret);
	return OK;
}

int row_stream_next_whole(const struct row_stream *s, struct chunk_substitute substitute,
			  struct row_place *at, uint8_t *out, size_t *ret)
{
	if (substitute.fn == NULL)
		substitute.fn = substitute_nothing;
	return next_piece(s, substitute, at, out, ret);
}

int row_stream_skip(const struct row_stream *s, struct row_place *at, uint64_t bytes)
{
	uint8_t *piece = mem_alloc(SNAPSHOT_PIECE_BYTES);
	uint64_t end = at->offset + bytes;
	size_t piece_bytes;
	int rc = OK;

	while (rc == OK && !row_place_is_end(at) && at->offset < end)
		rc = row_stream_next_whole(s, (struct chunk_substitute){ 0 }, at, piece,
					   &piece_bytes);
	free(piece);
	return rc;
}

int row_stream_applied(const struct row_stream *s, struct log_pos *ret)
{
	return generation_applied(s->state, s->snapshot, s->p, ret);
}

/* ---- and back ---- */

static_assert(KV_SMALL < KV_BODY, "all references to a body arrive before its chunks");

static int take_row(void *data, struct span rest, struct span value)
{
	struct row_sink *k = data;
	struct key_parts parts;

	key_generation(&k->key, k->to);
	memcpy(k->key.at + KEY_GENERATION_BYTES, rest.at, rest.bytes);
	k->key.bytes = KEY_GENERATION_BYTES + rest.bytes;
	struct span key = span_of(k->key.at, k->key.bytes);
	if (!key_get(key, &parts) || parts.table == TABLE_POINTER)
		return ERR_CORRUPT;
	if (table_family(parts.table) == KV_BODY && value.bytes == 0 && kv_has_bulk(k->state)) {
		kv_bulk_put_lost(k->batch, key);
		buf_put_span(&k->lost, key);
	} else if (table_family(parts.table) == KV_BODY && k->mover != NULL &&
		   bulk_mover_takes(key, value.bytes)) {
		g_queue_push_tail(&k->chunks, g_bytes_new(key.at, key.bytes));
		g_queue_push_tail(&k->chunks, g_bytes_new(value.at, value.bytes));
	} else {
		kv_batch_put(k->batch, table_family(parts.table), key, value);
	}
	k->rows++;
	return OK;
}

int row_sink_put(struct row_sink *k, struct span bytes)
{
	if (k->batch == NULL) {
		k->batch = kv_batch_new(k->state);
		k->epoch = kv_epoch(k->state);
	}
	if (k->mover == NULL && kv_has_bulk(k->state) && bulk_compresses(kv_bulk_files(k->state)))
		k->mover = bulk_mover_new(k->state);
	return row_pieces_decode(state_format, &k->rest, bytes, take_row, k);
}

static struct span queued_span(struct row_sink *k, guint i)
{
	gsize bytes = 0;
	const void *at = g_bytes_get_data(g_queue_peek_nth(&k->chunks, i), &bytes);

	return span_of(at, bytes);
}

static int write_chunks(struct row_sink *k)
{
	while (!g_queue_is_empty(&k->chunks)) {
		int rc = bulk_mover_add(k->mover, queued_span(k, 0), queued_span(k, 1),
					&(struct chunk_origin){ .kind = ORIGIN_NOWHERE });

		if (rc < 0)
			return rc;
		g_bytes_unref(g_queue_pop_head(&k->chunks));
		g_bytes_unref(g_queue_pop_head(&k->chunks));
	}
	return OK;
}

/* The mover finds a chunk's group in rows that precede it in the stream. */
int row_sink_write(struct row_sink *k)
{
	int rc = k->batch != NULL ? kv_write(k->state, k->batch, false) : OK;

	if (rc == OK && k->batch != NULL)
		kv_batch_clear(k->batch);
	return rc < 0 ? rc : write_chunks(k);
}

int row_sink_rescue(struct row_sink *k, struct pgen from)
{
	struct buf copy = { 0 };
	struct key old;
	size_t key_bytes = key_body(&old, from, (guid){ 0 }, false, 0).bytes;
	int rc = OK;

	for (size_t at = 0; rc == OK && at < k->lost.bytes; at += key_bytes) {
		struct span key = span_of(k->lost.at + at, key_bytes);

		memcpy(old.at + KEY_GENERATION_BYTES, key.at + KEY_GENERATION_BYTES,
		       key_bytes - KEY_GENERATION_BYTES);
		rc = kv_get(k->state, NULL, KV_BODY, span_of(old.at, key_bytes), &copy);
		if (rc == OK && copy.bytes > 0) {
			kv_bulk_put_repaired(k->batch, key, buf_span(&copy));
			rc = row_sink_write(k);
		} else if (rc != ERR_NO_MEMORY) {
			rc = OK;
		}
	}
	buf_free(&copy);
	return rc;
}

int row_sink_persist(const struct row_sink *k)
{
	return kv_flush_since(k->state, k->epoch);
}

int row_sink_end_file(struct row_sink *k)
{
	return k->mover == NULL ? OK : bulk_mover_commit(k->mover);
}

int row_sink_finish(struct row_sink *k)
{
	if (k->rest.bytes > 0)
		return ERR_CORRUPT;
	assert(g_queue_is_empty(&k->chunks));
	return row_sink_end_file(k);
}

void row_sink_discard(struct row_sink *k)
{
	bulk_mover_free(&k->mover);
	g_queue_clear_full(&k->chunks, (GDestroyNotify)g_bytes_unref);
}

void row_sink_free(struct row_sink *k)
{
	row_sink_discard(k);
	kv_batch_free(&k->batch);
	buf_free(&k->rest);
	buf_free(&k->lost);
	*k = (struct row_sink){ 0 };
}

/* ---- about ---- */

enum { ID_PARTS = 256, US_PER_MS = 1000 };

/* What comes before a table's rows, and its own share. */
static const struct share {
	uint8_t before, own;
} shares[TABLE_LAST + 1] = {
	[TABLE_MESSAGE] = { 3, 0 }, [TABLE_COLD] = { 3, 3 },   [TABLE_FLAGS] = { 6, 0 },
	[TABLE_BODY] = { 10, 85 },  [TABLE_SHAPE] = { 95, 5 },
};

/* Returns the part of the bodies that precede `body`, of ID_PARTS. */
static uint64_t part_of_bodies(struct row_progress *p, guid body)
{
	uint64_t now_ms = clock_real_us() / US_PER_MS, ms = guid_time_ms(body, now_ms);

	if (!p->has_seen_body)
		p->first_ms = ms;
	p->has_seen_body = true;
	if (p->first_ms == 0 || ms < p->first_ms)
		return body.b[0];
	return (ms - p->first_ms) * ID_PARTS / (now_ms - p->first_ms + 1);
}

void row_progress_note(struct row_progress *p, struct span key)
{
	const size_t id_at = KEY_GENERATION_BYTES + 1;
	guid id = { { 0 } };

	if (key.bytes < id_at || (uint8_t)key.at[id_at - 1] > TABLE_LAST)
		return;
	const unsigned table = (uint8_t)key.at[id_at - 1];

	if (key.bytes >= id_at + sizeof(id))
		memcpy(&id, key.at + id_at, sizeof(id));
	uint64_t part = table == TABLE_BODY ? part_of_bodies(p, id) : id.b[0];
	unsigned percent = shares[table].before + (unsigned)(shares[table].own * part / ID_PARTS);

	if (percent > p->percent)
		p->percent = percent;
}
