#include "replication/snapshot/snapshot_wire.h"

#include "storage/base/limits.h"

enum { FLAG_LAST = 1, FLAG_INDEX = 2 };
enum { FLAG_GAP = 1, FLAG_DONE = 2, FLAG_GONE = 4 };

void snapshot_piece_put(uint8_t out[static SNAPSHOT_PIECE_HEAD_BYTES],
			const struct snapshot_piece *p)
{
	be64_put(out, p->id.transfer);
	be64_put(out + 8, p->id.stream);
	be64_put(out + 16, p->offset);
	be64_put(out + 24, p->pos.seq.v);
	be64_put(out + 32, p->pos.version);
	be64_put(out + 40, p->rows);
	be64_put(out + 48, p->checksum);
	out[56] = (uint8_t)((p->last ? FLAG_LAST : 0) | (p->is_index ? FLAG_INDEX : 0));
}

bool snapshot_piece_get(struct span in, struct snapshot_piece *ret)
{
	const uint8_t *at = (const uint8_t *)in.at;

	if (in.bytes < SNAPSHOT_PIECE_HEAD_BYTES ||
	    in.bytes > SNAPSHOT_PIECE_HEAD_BYTES + SNAPSHOT_PIECE_BYTES)
		return false;
	*ret = (struct snapshot_piece){
		.id = { be64_get(at), be64_get(at + 8) },
		.offset = be64_get(at + 16),
		.pos = { { be64_get(at + 24) }, be64_get(at + 32) },
		.rows = be64_get(at + 40),
		.checksum = be64_get(at + 48),
		.last = at[56] & FLAG_LAST,
		.is_index = at[56] & FLAG_INDEX,
		.bytes = span_of(in.at + SNAPSHOT_PIECE_HEAD_BYTES,
				 in.bytes - SNAPSHOT_PIECE_HEAD_BYTES),
	};
	if (ret->is_index)
		return !ret->last;
	return ret->last || ret->bytes.bytes == SNAPSHOT_PIECE_BYTES;
}

void snapshot_credit_put(uint8_t out[static SNAPSHOT_CREDIT_BYTES], const struct snapshot_credit *c)
{
	be64_put(out, c->id.transfer);
	be64_put(out + 8, c->id.stream);
	be64_put(out + 16, c->have);
	be64_put(out + 24, c->until);
	out[32] = (uint8_t)((c->gap ? FLAG_GAP : 0) | (c->done ? FLAG_DONE : 0) |
			    (c->gone ? FLAG_GONE : 0));
}

bool snapshot_credit_get(struct span in, struct snapshot_credit *ret)
{
	const uint8_t *at = (const uint8_t *)in.at;

	if (in.bytes != SNAPSHOT_CREDIT_BYTES)
		return false;
	*ret = (struct snapshot_credit){
		.id = { be64_get(at), be64_get(at + 8) },
		.have = be64_get(at + 16),
		.until = be64_get(at + 24),
		.gap = at[32] & FLAG_GAP,
		.done = at[32] & FLAG_DONE,
		.gone = at[32] & FLAG_GONE,
	};
	return true;
}
