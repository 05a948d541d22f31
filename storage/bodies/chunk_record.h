/* chunk_record.h: one chunk as it is stored in a compressed file of bulk/.
 *
 * Such a file consists of records without padding, so `zstd -d` can read it. A record is a
 * skippable zstd frame with the header, followed by an ordinary frame with the chunk:
 *
 *	magic (4) | length of the rest of the header (4)      little-endian, as zstd requires
 *	XXH3 of all following bytes of the record (8)         big-endian from here on
 *	length of the record (4) | length of the chunk (4) | XXH3 of the chunk (8)
 *	the chunk's key in state/
 *
 * The first checksum and the fixed values cover every bit, so zstd never gets damaged input. The
 * second checksum is the same on all replicas, however they store the chunk.
 *
 * In the first chunk of a message, the first zstd block ends after the message's header, so that
 * this can be read without decompressing the rest. Readers do not rely on that.
 *
 * Thread: any. */
#ifndef STORAGE_BODIES_CHUNK_RECORD_H
#define STORAGE_BODIES_CHUNK_RECORD_H

#include "storage/base/buf.h"
#include "storage/base/limits.h"

enum {
	CHUNK_RECORD_FIXED_BYTES = 32, /* precede the key */
	CHUNK_RECORD_KEY_MAX_BYTES = 64,
	CHUNK_RECORD_MAX_BYTES = LOG_ENTRY_MAX_BYTES + 4096,
	CHUNK_RECORD_PREFIX_MAX_BYTES = 32 * 1024, /* a longer header gets no block of its own */
};

struct chunk_header {
	uint32_t record_bytes, chunk_bytes;
	uint64_t chunk_sum;
	struct span key; /* points into the record */
};

/* Replaces *ret with the record of a chunk. `sum` is the chunk's bulk_sum(). */
void chunk_record_encode(struct span key, struct span chunk, uint64_t sum, struct buf *ret);
/* Parses the header from the first bytes of a record, without verifying it. Returns false if they
 * are no header. */
bool chunk_record_header(struct span start, struct chunk_header *ret);
/* Works like chunk_record_header() for exactly one record, and verifies its first checksum. */
bool chunk_record_verify(struct span record, struct chunk_header *ret);
/* Writes the chunk of a verified record to `to`, which has space for header->chunk_bytes. Returns
 * false if the result has the wrong length or checksum. */
bool chunk_record_decode(struct span record, const struct chunk_header *header, void *to);
/* Works like chunk_record_decode(), but may stop at the end of the first block. Returns the number
 * of bytes that it has written, or 0 if it has failed. No second checksum covers a mere prefix. */
size_t chunk_record_decode_prefix(struct span record, const struct chunk_header *header, void *to);
/* Returns true if a record is intact and decodes to this chunk. */
bool chunk_record_yields(struct span record, struct span chunk);

#endif
