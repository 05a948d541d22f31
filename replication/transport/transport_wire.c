#include "replication/transport/transport_wire.h"

#include "storage/base/err.h"

#include <assert.h>

static_assert(ENVELOPE_BYTES == 1 + 1 + 2 + 4, "the layout");

enum { COMPACT = 0x80, COMPACT_TO_LOOP = 0x40, COMPACT_KINDS = 0x40, BODY_MAX_BYTES = 1 << 28 };

void wire_put_envelope(struct buf *out, const struct envelope *e, size_t tail_bytes,
		       bool is_compact)
{
	uint8_t head[ENVELOPE_BYTES];
	size_t used = ENVELOPE_BYTES, bytes = e->body.bytes + tail_bytes;

	assert(bytes < BODY_MAX_BYTES); /* its varint has four bytes at most */
	if (is_compact && e->kind < COMPACT_KINDS) {
		head[0] = (uint8_t)(COMPACT | (e->to_loop ? COMPACT_TO_LOOP : 0) | e->kind);
		used = 1 + varint_put(head + 1, e->to);
		used += varint_put(head + used, bytes);
	} else {
		head[0] = e->to_loop;
		head[1] = e->kind;
		be16_put(head + 2, e->to);
		be32_put(head + 4, (uint32_t)bytes);
	}
	buf_put(out, head, used);
	buf_put_span(out, e->body);
}

/* Reads the envelope at *at, and moves *at to the body, of which *ret gets only the length. */
static bool get_head(const uint8_t **at, const uint8_t *end, struct envelope *ret)
{
	const uint8_t *head = *at;
	uint64_t to, bytes;

	if ((head[0] & COMPACT) == 0) {
		if (end - head < ENVELOPE_BYTES || head[0] > 1)
			return false;
		*ret = (struct envelope){ .to_loop = head[0] == 1,
					  .kind = head[1],
					  .to = be16_get(head + 2),
					  .body.bytes = be32_get(head + 4) };
		*at += ENVELOPE_BYTES;
		return true;
	}
	*at += 1;
	if (!varint_get(at, end, &to) || to > UINT16_MAX || !varint_get(at, end, &bytes))
		return false;
	*ret = (struct envelope){ .to_loop = (head[0] & COMPACT_TO_LOOP) != 0,
				  .kind = head[0] % COMPACT_KINDS,
				  .to = (uint16_t)to,
				  .body.bytes = bytes };
	return true;
}

int wire_get_envelope(struct span *in, struct envelope *ret)
{
	struct envelope e;

	if (in->bytes == 0)
		return ERR_NOT_FOUND;
	const uint8_t *at = (const uint8_t *)in->at, *end = at + in->bytes;

	if (!get_head(&at, end, &e) || e.body.bytes > (size_t)(end - at))
		return ERR_BAD_INPUT;
	e.body.at = (const char *)at;
	*ret = e;
	*in = span_of(at + e.body.bytes, (size_t)(end - at) - e.body.bytes);
	return OK;
}
