/* fuzz_chunk.c: the records of compressed files in bulk/. The input is a line of changes, each an
 * offset (2) and a new byte, followed by a chunk. The changes are made to the chunk's record. */
#include "tests/fuzz/parts.h"

#include "storage/bodies/bulk.h"
#include "storage/bodies/chunk_record.h"
#include "storage/kv/keys.h"

#include <assert.h>
#include <glib.h>

enum { CHANGE_BYTES = 3, AT_RECORD_SUM = 8, AT_SUMMED = 16 };

/* A record that is accepted has the original chunk, unless its header names another one. */
static bool yields_chunk(struct span record, struct span chunk)
{
	struct chunk_header header;

	if (!chunk_record_verify(record, &header))
		return false;
	char *decoded = g_malloc(MAX(header.chunk_bytes, 1));
	size_t prefix_bytes = chunk_record_decode_prefix(record, &header, decoded);
	uint64_t prefix_sum = bulk_sum(span_of(decoded, prefix_bytes));
	bool is_decoded = chunk_record_decode(record, &header, decoded);

	assert(!is_decoded || prefix_sum == bulk_sum(span_of(decoded, prefix_bytes)));
	assert(!is_decoded || header.chunk_sum != bulk_sum(chunk) ||
	       span_eq(span_of(decoded, header.chunk_bytes), chunk));
	g_free(decoded);
	return is_decoded;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
	struct span chunk = span_of(data, bytes), changes = take_input_line(&chunk);
	struct buf intact = { 0 };
	struct key k;

	chunk_record_encode(key_body(&k, (struct pgen){ { 0 }, 1 }, (guid){ { 1 } }, false, 0),
			    chunk, bulk_sum(chunk), &intact);
	/* The copy has no spare bytes, so ASan detects a read beyond its end. */
	uint8_t *copy = g_memdup2(intact.at, intact.bytes);
	struct span changed = span_of(copy, intact.bytes);

	for (size_t i = 0; i + CHANGE_BYTES <= changes.bytes; i += CHANGE_BYTES) {
		const uint8_t *change = (const uint8_t *)changes.at + i;

		copy[be16_get(change) % changed.bytes] = change[2];
	}
	assert(yields_chunk(changed, chunk) == span_eq(changed, buf_span(&intact)));

	/* With a matching checksum, the damage reaches zstd. */
	be64_put(copy + AT_RECORD_SUM,
		 bulk_sum(span_of(copy + AT_SUMMED, changed.bytes - AT_SUMMED)));
	(void)yields_chunk(changed, chunk);
	g_free(copy);
	buf_free(&intact);
	return 0;
}
