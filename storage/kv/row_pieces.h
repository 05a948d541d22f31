/* row_pieces.h: encodes key ranges of a store as a stream of pieces, and decodes the pieces again.
 *
 * For each row, range by range and ascending by key, the stream has the varint length of the key,
 * the varint length of the value, the key and the value.
 *
 *   RS1  All pieces except the last have SNAPSHOT_PIECE_BYTES. The checksum of a piece is seeded
 *        with that of the previous piece.
 *   RS2  A position is enough to continue from or to return to. It holds nothing of the store.
 *
 * Thread: any that may block. */
#ifndef STORAGE_KV_ROW_PIECES_H
#define STORAGE_KV_ROW_PIECES_H

#include "storage/kv/keys.h"
#include "storage/kv/kv.h"

/* All rows of a family whose keys start with the prefix. */
struct row_range {
	enum kv_family family;
	struct span prefix;
};

/* Both ends of a stream use the same format. */
struct row_format {
	size_t omitted_bytes; /* at the start of each key */
	size_t value_max_bytes;
};

struct row_source {
	struct kv *kv;
	const struct kv_snapshot *snapshot; /* NULL: the newest state */
	const struct row_range *ranges;
	unsigned range_count;
	struct row_format format;
};

/* A position in a stream. Every stream starts at {0}. */
struct row_place {
	unsigned range;
	bool is_end;
	uint8_t key[KEY_MAX_BYTES + 1]; /* the next row is at or after it; empty: the first */
	size_t key_bytes;
	size_t skip;       /* bytes of that row that earlier pieces contain */
	uint64_t offset;   /* bytes so far */
	uint64_t rows;     /* complete rows so far */
	uint64_t checksum; /* of the pieces so far */
};

static inline bool row_place_is_end(const struct row_place *at)
{
	return at->is_end;
}

/* Writes the next piece to `out`, which has SNAPSHOT_PIECE_BYTES, and its length to *ret. Advances
 * *at on success only. */
int row_pieces_next(const struct row_source *s, struct row_place *at, uint8_t *out, size_t *ret);
/* Works like kv_iterate() over the source. */
typedef int (*row_iterate_fn)(const void *how, enum kv_family f, struct kv_range range,
			      kv_row_fn fn, void *data);
/* Works like row_pieces_next(), but gets the rows from `iterate`. */
int row_pieces_next_with(const struct row_source *s, row_iterate_fn iterate, const void *how,
			 struct row_place *at, uint8_t *out, size_t *ret);
/* Calls `fn` for each row that the bytes complete, and keeps an incomplete row in `rest`. `fn`
 * returns OK or an error. Returns ERR_CORRUPT if the bytes are not rows of this format. */
int row_pieces_decode(struct row_format f, struct buf *rest, struct span bytes, kv_row_fn fn,
		      void *data);

#endif
