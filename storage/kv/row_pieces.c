#include "storage/kv/row_pieces.h"

#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <xxhash.h>

enum { ROW_HEAD_MAX_BYTES = 10 + 10 };

/* ---- encoding ---- */

/* A piece that is being filled. */
struct filling {
	struct row_format format;
	row_iterate_fn iterate;
	const void *how;
	struct row_place *at;
	uint8_t *out;
	size_t bytes;
};

/* Appends as much of `s` as fits, without its first *skip bytes. Returns whether all of it fit. */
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
	size_t omitted = f->format.omitted_bytes;
	size_t before = f->bytes;
	size_t skip = at->skip;

	if (key.bytes <= omitted || key.bytes > KEY_MAX_BYTES ||
	    value.bytes > f->format.value_max_bytes)
		return ERR_CORRUPT;
	struct span rest = span_of(key.at + omitted, key.bytes - omitted);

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

static int stream_range(const struct row_source *s, struct filling *f)
{
	const struct row_range *r = &s->ranges[f->at->range];
	struct key end;
	struct kv_range range = { r->prefix, key_after(&end, r->prefix) };
	struct row_place from = *f->at;

	if (from.key_bytes > 0)
		range.lo = span_of(from.key, from.key_bytes);
	return f->iterate(f->how, r->family, range, stream_row, f);
}

static int iterate_source(const void *source, enum kv_family f, struct kv_range range, kv_row_fn fn,
			  void *data)
{
	const struct row_source *s = source;

	return kv_iterate(s->kv, s->snapshot, f, range, fn, data);
}

int row_pieces_next(const struct row_source *s, struct row_place *at, uint8_t *out, size_t *ret)
{
	return row_pieces_next_with(s, iterate_source, s, at, out, ret);
}

int row_pieces_next_with(const struct row_source *s, row_iterate_fn iterate, const void *how,
			 struct row_place *at, uint8_t *out, size_t *ret)
{
	struct row_place next = *at;
	struct filling f = { .format = s->format, .iterate = iterate, .how = how, .at = &next };
	int rc = OK;

	f.out = out;
	while (rc == OK && f.bytes < SNAPSHOT_PIECE_BYTES && !next.is_end) {
		rc = stream_range(s, &f);
		if (rc == OK && f.bytes < SNAPSHOT_PIECE_BYTES) {
			next.is_end = ++next.range == s->range_count;
			next.key_bytes = 0;
		}
	}
	if (rc < 0)
		return rc;
	next.offset += f.bytes;
	next.checksum = XXH64(out, f.bytes, next.checksum); /* RS1 */
	*ret = f.bytes;
	*at = next;
	return OK;
}

/* ---- decoding ---- */

/* Decodes the row at *from and advances *from. Returns 1 if the row is incomplete. */
static int decode_row(struct row_format f, const uint8_t **from, const uint8_t *end, kv_row_fn fn,
		      void *data)
{
	const uint8_t *at = *from;
	uint64_t key_bytes, value_bytes;

	if (!varint_get(&at, end, &key_bytes) || !varint_get(&at, end, &value_bytes))
		return end - *from >= ROW_HEAD_MAX_BYTES ? ERR_CORRUPT : 1;
	if (key_bytes == 0 || key_bytes > KEY_MAX_BYTES - f.omitted_bytes ||
	    value_bytes > f.value_max_bytes)
		return ERR_CORRUPT;
	if ((uint64_t)(end - at) < key_bytes + value_bytes)
		return 1;
	int rc = fn(data, span_of(at, key_bytes), span_of(at + key_bytes, value_bytes));

	if (rc == OK)
		*from = at + key_bytes + value_bytes;
	return rc;
}

int row_pieces_decode(struct row_format f, struct buf *rest, struct span bytes, kv_row_fn fn,
		      void *data)
{
	buf_put_span(rest, bytes);
	if (rest->bytes == 0)
		return OK;
	const uint8_t *at = (const uint8_t *)rest->at, *end = at + rest->bytes;
	int rc = OK;

	while (rc == OK && at < end)
		rc = decode_row(f, &at, end, fn, data);
	buf_drop_front(rest, (size_t)(at - (const uint8_t *)rest->at));
	return rc < 0 ? rc : OK;
}
