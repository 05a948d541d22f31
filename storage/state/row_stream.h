/* row_stream.h: all rows of one generation of a partition as a stream of bytes, and back.
 *
 * In the flow: state/ of one node -> row_stream_next() -> bytes -> row_sink_put() -> state/ of
 * another, under a generation of its own.
 *
 * The format is that of row_pieces.h, family by family. Keys start at their table, without
 * partition and generation. The same rows make the same bytes on every node, so what was written
 * can be compared with what was sent by streaming it once more. A chunk with an empty value
 * is lost (FEATURE_LOST_BODIES); other chunks are never empty.
 *
 * Rows are written as batches, not ingested as files: what is under a generation that no pointer
 * names is seen by nobody, so nothing else has to be atomic; memory is that of the store's write
 * buffers; a crash leaves rows that the next start deletes; and a full disk is met here as
 * everywhere. Large chunks go into compressed files of bulk/, if those are allowed.
 *
 * Thread: any that may block; one at a time. */
#ifndef STORAGE_STATE_ROW_STREAM_H
#define STORAGE_STATE_ROW_STREAM_H

#include "storage/base/buf.h"
#include "storage/kv/row_pieces.h"
#include "storage/log/log.h"
#include "storage/state/body_inventory.h"

#include <glib.h>
#include <stdbool.h>

/* ---- from rows to bytes ---- */

struct row_stream {
	struct kv *state;
	const struct kv_snapshot *snapshot; /* NULL: of the newest state, if nobody writes there */
	struct pgen p;
};

/* Works like row_pieces_next(). For tests. */
int row_stream_next(const struct row_stream *s, struct row_place *at, uint8_t *out, size_t *ret);
/* Works like row_stream_next(), but an unreadable chunk gets its value from `substitute`. Without a
 * function, it is streamed as lost. */
int row_stream_next_whole(const struct row_stream *s, struct chunk_substitute substitute,
			  struct row_place *at, uint8_t *out, size_t *ret);
/* Advances *at by about `bytes` without keeping them, so that its checksum can be compared. */
int row_stream_skip(const struct row_stream *s, struct row_place *at, uint64_t bytes);
/* C of a generation: the seq and version in its partition row; {0, 0}: it has none. */
int row_stream_applied(const struct row_stream *s, struct log_pos *ret);

/* ---- and back ---- */

/* {0} and then `state` and `to`. */
struct row_sink {
	struct kv *state;
	struct pgen to;
	struct kv_batch *batch;
	struct buf rest; /* the beginning of a row */
	struct key key;  /* of the newest row; without partition and generation */
	uint64_t rows;
	struct buf lost;          /* the keys of the lost chunks, which all have the same length */
	uint32_t epoch;           /* kv_epoch() when it began */
	struct bulk_mover *mover; /* NULL: all chunks become rows */
	GQueue chunks; /* GBytes: the key and the value of each chunk that awaits the mover */
};

/* The next bytes of the stream become rows of the sink's batch. ERR_CORRUPT: they are none. */
int row_sink_put(struct row_sink *k, struct span bytes);
/* Write what was put. ERR_NO_SPACE: the same call may succeed later. */
int row_sink_write(struct row_sink *k);
/* Commits the current files of chunks, if there are any. The stream can continue. ERR_NO_SPACE: the
 * same call may succeed later. */
int row_sink_end_file(struct row_sink *k);
/* Call it after the last row_sink_write(), and before the rows are read. ERR_CORRUPT: the stream
 * ends within a row. ERR_NO_SPACE: the same call may succeed later. */
int row_sink_finish(struct row_sink *k);
/* Replaces lost chunks with the copies that the generation `from` has. Call it after the rows have
 * been compared with the stream. ERR_NO_SPACE: the same call may succeed later. */
int row_sink_rescue(struct row_sink *k, struct pgen from);
/* Bring all of it to the disk. ERR_MISSING: state/ was opened again meanwhile, and some may be
 * gone: begin anew. ERR_NO_SPACE: later. */
int row_sink_persist(const struct row_sink *k);
/* Deletes a file that is not finished, so that row_sink_free() need not block. */
void row_sink_discard(struct row_sink *k);
void row_sink_free(struct row_sink *k); /* leaves {0} */

/* An estimate of how far a stream is; {0} at first. Most of a partition is bodies, whose ids
 * (guid.h) show how many came before: a random one by its value, and an ordered one by its time. In
 * a partition that begins with random ids, the estimate rests during the ordered ones. */
struct row_progress {
	unsigned percent;
	bool has_seen_body;
	uint64_t first_ms; /* of the first body that it has seen; 0: its id was random */
};
/* `key` is that of the stream's newest row, or the lowest key above it. */
void row_progress_note(struct row_progress *p, struct span key);

#endif
