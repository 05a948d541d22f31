#include "storage/state/row_stream.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"
#include "storage/state/generation.h"

#include <xxhash.h>

enum { ROW_HEAD_MAX_BYTES = 10 + 10 };

/* ---- from rows to bytes ---- */

/* One piece while it is filled. */
struct filling {
	struct row_place *at;
	uint8_t *out;
	size_t bytes;
};

/* Bytes of a row that are left out (`skip`), or taken as far as there is room. True: all of them.
 */
static bool fill(struct filling *f, size_t *skip, struct span s)
{
	size_t left = *skip < s.bytes ? *skip : s.bytes;
	size_t room = SNAPSHOT_PIECE_BYTES - f->bytes;

	*skip -= left;
	s = span_of(s.at + left, s.bytes - left);
	size_t n = s.bytes < room ? s.bytes : room;
	if (n > 0)
		memcpy(f->out + f->bytes, s.at, n);
	f->bytes += n;
	return n == s.bytes;
}

static struct span row_head(uint8_t out[static ROW_HEAD_MAX_BYTES], struct span key,
			    struct span value)
{
	size_t n = varint_put(out, key.bytes);

	return span_of(out, n + varint_put(out + n, value.bytes));
}

static int stream_row(void *data, struct span key, struct span value)
{
	struct filling *f = data;
	struct row_place *at = f->at;
	uint8_t head[ROW_HEAD_MAX_BYTES];
	struct span rest = span_of(key.at + KEY_GENERATION_BYTES, key.bytes - KEY_GENERATION_BYTES);
	size_t before = f->bytes;
	size_t skip = at->skip;

	if (key.bytes <= KEY_GENERATION_BYTES || key.bytes > KEY_MAX_BYTES ||
	    value.bytes > SNAPSHOT_ROW_MAX_BYTES - KEY_MAX_BYTES)
		return ERR_CORRUPT;
	memcpy(at->key, key.at, key.bytes);
	at->key_bytes = key.bytes;
	if (fill(f, &skip, row_head(head, rest, value)) && fill(f, &skip, rest) &&
	    fill(f, &skip, value)) {
		at->skip = 0;
		at->rows++;
		at->key[at->key_bytes++] = 0; /* the lowest key above it */
	} else {
		at->skip += f->bytes - before;
	}
	return f->bytes == SNAPSHOT_PIECE_BYTES ? 1 : OK;
}

static int stream_family(const struct row_stream *s, struct filling *f)
{
	struct key keys[2];
	struct span lo = key_generation(&keys[0], s->p);
	struct kv_range range = { lo, key_after(&keys[1], lo) };
	struct row_place from = *f->at;

	if (from.key_bytes > 0)
		range.lo = span_of(from.key, from.key_bytes);
	return kv_iterate(s->state, s->snapshot, f->at->family, range, stream_row, f);
}

int row_stream_next(const struct row_stream *s, struct row_place *ret, uint8_t *out, size_t *bytes)
{
	struct row_place at = *ret;
	struct filling f = { .at = &at, .out = out };
	int rc = OK;

	while (rc == OK && f.bytes < SNAPSHOT_PIECE_BYTES && !row_place_is_end(&at)) {
		rc = stream_family(s, &f);
		if (rc == OK && f.bytes < SNAPSHOT_PIECE_BYTES) {
			at.family++;
			at.key_bytes = 0;
		}
	}
	if (rc < 0)
		return rc;
	at.offset += f.bytes;
	at.checksum = XXH64(out, f.bytes, at.checksum); /* RS1 */
	*bytes = f.bytes;
	*ret = at;
	return OK;
}

int row_stream_applied(const struct row_stream *s, struct log_pos *ret)
{
	return generation_applied(s->state, s->snapshot, s->p, ret);
}

/* ---- and back ---- */

/* The row at *at. 1: it is cut, and *at has not moved. */
static int take_row(struct row_sink *k, const uint8_t **from, const uint8_t *end)
{
	const uint8_t *at = *from;
	uint64_t key_bytes, value_bytes;
	struct key_parts parts;

	if (!varint_get(&at, end, &key_bytes) || !varint_get(&at, end, &value_bytes))
		return end - *from >= ROW_HEAD_MAX_BYTES ? ERR_CORRUPT : 1;
	if (key_bytes == 0 || key_bytes > KEY_MAX_BYTES - KEY_GENERATION_BYTES ||
	    value_bytes > SNAPSHOT_ROW_MAX_BYTES - KEY_MAX_BYTES)
		return ERR_CORRUPT;
	if ((uint64_t)(end - at) < key_bytes + value_bytes)
		return 1;
	key_generation(&k->key, k->to);
	memcpy(k->key.at + KEY_GENERATION_BYTES, at, key_bytes);
	k->key.bytes = KEY_GENERATION_BYTES + key_bytes;
	struct span key = span_of(k->key.at, k->key.bytes);
	if (!key_get(key, &parts) || parts.table == TABLE_POINTER)
		return ERR_CORRUPT;
	kv_batch_put(k->batch, table_family(parts.table), key,
		     span_of(at + key_bytes, value_bytes));
	k->rows++;
	*from = at + key_bytes + value_bytes;
	return OK;
}

int row_sink_put(struct row_sink *k, struct span bytes)
{
	if (k->batch == NULL) {
		k->batch = kv_batch_new(k->state);
		k->epoch = kv_epoch(k->state);
	}
	buf_put_span(&k->rest, bytes);

	const uint8_t *at = (const uint8_t *)k->rest.at;
	const uint8_t *end = at + k->rest.bytes;
	int rc = OK;
	while (rc == OK && at < end)
		rc = take_row(k, &at, end);
	if (k->rest.bytes > 0)
		buf_drop_front(&k->rest, (size_t)(at - (const uint8_t *)k->rest.at));
	return rc < 0 ? rc : OK;
}

int row_sink_write(struct row_sink *k)
{
	int rc = k->batch == NULL ? OK : kv_write(k->state, k->batch, false);

	if (rc == OK && k->batch != NULL)
		kv_batch_clear(k->batch);
	return rc;
}

int row_sink_persist(const struct row_sink *k)
{
	return kv_flush_since(k->state, k->epoch);
}

bool row_sink_is_whole(const struct row_sink *k)
{
	return k->rest.bytes == 0;
}

void row_sink_free(struct row_sink *k)
{
	kv_batch_free(&k->batch);
	buf_free(&k->rest);
	*k = (struct row_sink){ 0 };
}

/* ---- about ---- */

/* What comes before a table's rows, and its own share. */
static const struct share {
	uint8_t before, own;
} shares[TABLE_LAST + 1] = {
	[TABLE_MESSAGE] = { 3, 0 }, [TABLE_COLD] = { 3, 3 },   [TABLE_FLAGS] = { 6, 0 },
	[TABLE_BODY] = { 10, 85 },  [TABLE_SHAPE] = { 95, 5 },
};

unsigned row_key_percent(struct span key)
{
	unsigned t = key.bytes == 0 ? 0 : (uint8_t)key.at[0];

	if (t > TABLE_LAST)
		return 0;
	unsigned first = key.bytes < 2 ? 0 : (uint8_t)key.at[1]; /* of a guid */
	return shares[t].before + shares[t].own * first / 256;
}
