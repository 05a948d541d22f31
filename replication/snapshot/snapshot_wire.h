/* snapshot_wire.h: the two messages of a snapshot transfer, from bytes and to bytes. Big-endian.
 *
 *	piece:  transfer 8 | stream 8 | offset 8 | seq 8 | version 8 | rows 8 | checksum 8 | flags 1
 *		| bytes of row_stream.h
 *	credit: transfer 8 | stream 8 | have 8 | until 8 | flags 1
 *
 * Since FEATURE_INDEX_COPY, pieces of the search index (index_copy.h) may precede those of the
 * rows. Each of them advances the offset by SNAPSHOT_PIECE_BYTES, even if it is shorter.
 *
 * Pure; any thread. */
#ifndef REPLICATION_SNAPSHOT_SNAPSHOT_WIRE_H
#define REPLICATION_SNAPSHOT_SNAPSHOT_WIRE_H

#include "storage/base/bytes.h"
#include "storage/log/log.h"

enum { SNAPSHOT_PIECE_HEAD_BYTES = 7 * 8 + 1, SNAPSHOT_CREDIT_BYTES = 4 * 8 + 1 };

/* transport_message.kind; all go TO_PARTITION. */
enum snapshot_kind {
	PEER_SNAPSHOT_PIECE = 33,  /* bulk lane, to the learner */
	PEER_SNAPSHOT_CREDIT = 34, /* control lane, to the leader */
};

/* One RocksDB snapshot that is sent is one stream; a transfer may need several. */
struct snapshot_id {
	uint64_t transfer; /* drawn by the learner (R7) */
	uint64_t stream;   /* drawn by the leader */
};

static inline bool snapshot_id_eq(struct snapshot_id a, struct snapshot_id b)
{
	return a.transfer == b.transfer && a.stream == b.stream;
}

struct snapshot_piece {
	struct snapshot_id id;
	uint64_t offset;    /* of its first byte in the stream */
	struct log_pos pos; /* as of which the rows are */
	uint64_t rows;      /* of the whole stream, in the last piece only */
	uint64_t checksum;  /* the same */
	bool last;
	bool is_index;
	struct span bytes;
};

struct snapshot_credit {
	struct snapshot_id id;
	uint64_t have;  /* all before it is written down */
	uint64_t until; /* what begins before it may be sent */
	bool gap;       /* something came that is not next: from `have` on it must be sent again */
	bool done;      /* it is whole */
	bool gone;      /* nobody wants this stream (any more) */
};

/* The head only; the bytes follow it. */
void snapshot_piece_put(uint8_t out[static SNAPSHOT_PIECE_HEAD_BYTES],
			const struct snapshot_piece *p);
/* False: it is none. ret->bytes points into `in`. */
bool snapshot_piece_get(struct span in, struct snapshot_piece *ret);
void snapshot_credit_put(uint8_t out[static SNAPSHOT_CREDIT_BYTES],
			 const struct snapshot_credit *c);
bool snapshot_credit_get(struct span in, struct snapshot_credit *ret);

#endif
