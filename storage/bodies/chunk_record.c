#include "storage/bodies/chunk_record.h"

#include "storage/bodies/bulk.h"

#include <assert.h>
#include <glib.h>
#include <zstd.h>

enum { COMPRESSION_LEVEL = 1 };
/* The offsets of the header's fields. */
enum { AT_LENGTH = 4, AT_RECORD_SUM = 8, AT_RECORD_BYTES = 16, AT_CHUNK_BYTES = 20, AT_SUM = 24 };

static const uint8_t magic[] = { 0x5d, 0x2a, 0x4d, 0x18 };

static_assert(CHUNK_RECORD_FIXED_BYTES + CHUNK_RECORD_KEY_MAX_BYTES +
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

void chunk_record_encode(struct span key, struct span chunk, uint64_t sum, struct buf *ret)
{
	size_t header_bytes = CHUNK_RECORD_FIXED_BYTES + key.bytes;

	assert(key.bytes <= CHUNK_RECORD_KEY_MAX_BYTES && chunk.bytes <= LOG_ENTRY_MAX_BYTES);
	if (g_private_get(&compressor) == NULL)
		g_private_set(&compressor, ZSTD_createCCtx());
	ZSTD_CCtx *context = g_private_get(&compressor);

	assert(context != NULL);
	buf_reset(ret);
	buf_reserve(ret, CHUNK_RECORD_MAX_BYTES);
	uint8_t *at = (uint8_t *)ret->at;
	size_t frame_bytes =
		ZSTD_compressCCtx(context, at + header_bytes, CHUNK_RECORD_MAX_BYTES - header_bytes,
				  chunk.at, chunk.bytes, COMPRESSION_LEVEL);

	assert(!ZSTD_isError(frame_bytes));
	ret->bytes = header_bytes + frame_bytes;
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

bool chunk_record_decode(struct span record, const struct chunk_header *header, void *to)
{
	struct span frame = frame_of(record, header);

	if (g_private_get(&decompressor) == NULL)
		g_private_set(&decompressor, ZSTD_createDCtx());
	ZSTD_DCtx *context = g_private_get(&decompressor);

	assert(context != NULL);
	return ZSTD_decompressDCtx(context, to, header->chunk_bytes, frame.at, frame.bytes) ==
		       header->chunk_bytes &&
	       bulk_sum(span_of(to, header->chunk_bytes)) == header->chunk_sum;
}
