#include "storage/bodies/chunk_record.h"

#include "storage/base/mem.h"
#include "storage/bodies/bulk.h"
#include "storage/kv/keys.h"

#include <assert.h>
#include <glib.h>
#include <zstd.h>

enum { COMPRESSION_LEVEL = 1, BLOCK_HEADER_BYTES = 3 };
/* The offsets of the header's fields. */
enum { AT_LENGTH = 4, AT_RECORD_SUM = 8, AT_RECORD_BYTES = 16, AT_CHUNK_BYTES = 20, AT_SUM = 24 };

static const uint8_t magic[] = { 0x5d, 0x2a, 0x4d, 0x18 };

static_assert(CHUNK_RECORD_FIXED_BYTES + CHUNK_RECORD_KEY_MAX_BYTES + BLOCK_HEADER_BYTES +
			      ZSTD_COMPRESSBOUND(LOG_ENTRY_MAX_BYTES) <=
		      CHUNK_RECORD_MAX_BYTES,
	      "an incompressible chunk fits a record");

static void free_compressor(void *context)
{
	(void)ZSTD_freeCCtx(context);
}

static void free_decompressor(void *context)
{
	(void)ZSTD_freeDCtx(context);
}

/* A new context for each chunk would cost a tenth of the time. */
static GPrivate compressor = G_PRIVATE_INIT(free_compressor);
static GPrivate decompressor = G_PRIVATE_INIT(free_decompressor);

static uint64_t record_sum(struct span record)
{
	return bulk_sum(span_of(record.at + AT_RECORD_BYTES, record.bytes - AT_RECORD_BYTES));
}

/* Returns the length of the message's header with its empty line, or 0 if it gets no block. */
static size_t message_header_bytes(struct span key, struct span chunk)
{
	struct key_parts parts;

	if (!key_get(key, &parts) || parts.table != TABLE_BODY || parts.chunk != 0)
		return 0;
	size_t limit = MIN(chunk.bytes, CHUNK_RECORD_PREFIX_MAX_BYTES);

	for (size_t line = 0; line < limit;) {
		const char *end = memchr(chunk.at + line, '\n', limit - line);

		if (end == NULL)
			break;
		size_t next = (size_t)(end + 1 - chunk.at);

		if (next == line + 1 || (next == line + 2 && chunk.at[line] == '\r'))
			return next;
		line = next;
	}
	return 0;
}

/* Writes one frame, whose first block ends after `prefix_bytes` unless that is 0. The frame states
 * its size, as chunk_record_verify() of all releases requires. */
static size_t compress_chunk(struct span chunk, size_t prefix_bytes, ZSTD_outBuffer out)
{
	if (g_private_get(&compressor) == NULL)
		g_private_set(&compressor, ZSTD_createCCtx());
	ZSTD_CCtx *context = g_private_get(&compressor);
	ZSTD_inBuffer in = { chunk.at, prefix_bytes, 0 };

	assert(context != NULL);
	size_t left = ZSTD_initCStream(context, COMPRESSION_LEVEL);

	if (left == 0)
		left = ZSTD_CCtx_setPledgedSrcSize(context, chunk.bytes);
	if (left == 0 && prefix_bytes > 0)
		left = ZSTD_compressStream2(context, &out, &in, ZSTD_e_flush);
	in.size = chunk.bytes;
	if (left == 0)
		left = ZSTD_compressStream2(context, &out, &in, ZSTD_e_end);
	assert(left == 0 && in.pos == chunk.bytes);
	return out.pos;
}

void chunk_record_encode(struct span key, struct span chunk, uint64_t sum, struct buf *ret)
{
	size_t header_bytes = CHUNK_RECORD_FIXED_BYTES + key.bytes;

	assert(key.bytes <= CHUNK_RECORD_KEY_MAX_BYTES && chunk.bytes <= LOG_ENTRY_MAX_BYTES);
	buf_reset(ret);
	buf_reserve(ret, CHUNK_RECORD_MAX_BYTES);
	uint8_t *at = (uint8_t *)ret->at;
	ZSTD_outBuffer frame = { at + header_bytes, CHUNK_RECORD_MAX_BYTES - header_bytes, 0 };

	ret->bytes = header_bytes + compress_chunk(chunk, message_header_bytes(key, chunk), frame);
	memcpy(at, magic, sizeof(magic));
	be32_put(at + AT_LENGTH, GUINT32_SWAP_LE_BE((uint32_t)header_bytes - AT_RECORD_SUM));
	be32_put(at + AT_RECORD_BYTES, (uint32_t)ret->bytes);
	be32_put(at + AT_CHUNK_BYTES, (uint32_t)chunk.bytes);
	be64_put(at + AT_SUM, sum);
	memcpy(at + CHUNK_RECORD_FIXED_BYTES, key.at, key.bytes);
	be64_put(at + AT_RECORD_SUM, record_sum(buf_span(ret)));
}

bool chunk_record_header(struct span start, struct chunk_header *ret)
{
	const uint8_t *at = (const uint8_t *)start.at;

	if (start.bytes < CHUNK_RECORD_FIXED_BYTES || memcmp(at, magic, sizeof(magic)) != 0)
		return false;
	uint64_t header_bytes =
		(uint64_t)GUINT32_SWAP_LE_BE(be32_get(at + AT_LENGTH)) + AT_RECORD_SUM;
	struct chunk_header h = { .record_bytes = be32_get(at + AT_RECORD_BYTES),
				  .chunk_bytes = be32_get(at + AT_CHUNK_BYTES),
				  .chunk_sum = be64_get(at + AT_SUM) };

	if (header_bytes <= CHUNK_RECORD_FIXED_BYTES || header_bytes > start.bytes ||
	    header_bytes > CHUNK_RECORD_FIXED_BYTES + CHUNK_RECORD_KEY_MAX_BYTES ||
	    h.record_bytes <= header_bytes || h.record_bytes > CHUNK_RECORD_MAX_BYTES ||
	    h.chunk_bytes > LOG_ENTRY_MAX_BYTES)
		return false;
	h.key = span_of(at + CHUNK_RECORD_FIXED_BYTES, header_bytes - CHUNK_RECORD_FIXED_BYTES);
	*ret = h;
	return true;
}

static struct span frame_of(struct span record, const struct chunk_header *header)
{
	size_t header_bytes = CHUNK_RECORD_FIXED_BYTES + header->key.bytes;

	assert(record.bytes == header->record_bytes);
	return span_of(record.at + header_bytes, record.bytes - header_bytes);
}

/* The checksum does not cover the header's length, but only the right one leads to the frame. */
bool chunk_record_verify(struct span record, struct chunk_header *ret)
{
	if (!chunk_record_header(record, ret) || ret->record_bytes != record.bytes ||
	    be64_get((const uint8_t *)record.at + AT_RECORD_SUM) != record_sum(record))
		return false;
	struct span frame = frame_of(record, ret);

	return ZSTD_getFrameContentSize(frame.at, frame.bytes) == ret->chunk_bytes;
}

static ZSTD_DCtx *thread_decompressor(void)
{
	if (g_private_get(&decompressor) == NULL)
		g_private_set(&decompressor, ZSTD_createDCtx());
	ZSTD_DCtx *context = g_private_get(&decompressor);

	assert(context != NULL);
	return context;
}

static bool has_chunk_sum(const struct chunk_header *header, const void *chunk)
{
	return bulk_sum(span_of(chunk, header->chunk_bytes)) == header->chunk_sum;
}

bool chunk_record_decode(struct span record, const struct chunk_header *header, void *to)
{
	struct span frame = frame_of(record, header);

	return ZSTD_decompressDCtx(thread_decompressor(), to, header->chunk_bytes, frame.at,
				   frame.bytes) == header->chunk_bytes &&
	       has_chunk_sum(header, to);
}

/* zstd decodes all the input that it has, so it gets only what it asks for: one block at a time. */
size_t chunk_record_decode_prefix(struct span record, const struct chunk_header *header, void *to)
{
	struct span frame = frame_of(record, header);
	ZSTD_DCtx *context = thread_decompressor();
	ZSTD_inBuffer in = { frame.at, 0, 0 };
	ZSTD_outBuffer out = { to, header->chunk_bytes, 0 };
	size_t wanted = ZSTD_initDStream(context);

	while (out.pos == 0 && wanted > 0 && !ZSTD_isError(wanted) &&
	       wanted <= frame.bytes - in.size) {
		in.size += wanted;
		wanted = ZSTD_decompressStream(context, &out, &in);
	}
	if (ZSTD_isError(wanted) || (out.pos == header->chunk_bytes && !has_chunk_sum(header, to)))
		return 0;
	return out.pos;
}

bool chunk_record_yields(struct span record, struct span chunk)
{
	struct chunk_header header;

	if (!chunk_record_verify(record, &header) || header.chunk_bytes != chunk.bytes)
		return false;
	char *decoded = mem_alloc(chunk.bytes);
	bool yields = chunk_record_decode(record, &header, decoded) &&
		      span_eq(span_of(decoded, chunk.bytes), chunk);

	free(decoded);
	return yields;
}
