#include "storage/kv/journal_row.h"

#include <assert.h>
#include <xxhash.h>

enum { STAMP_AT = 8, VALUE_AT = 12, KIND_AT = 16, KEY_AT = 17, SECOND_AT = 18, LAST_AT = 19 };

void journal_row_put(struct buf *to, enum journal_kind kind, struct span key, struct span second,
		     struct span head, struct span tail)
{
	uint8_t h[JOURNAL_ROW_HEAD_BYTES] = { 0 };

	assert(key.bytes <= UINT8_MAX && second.bytes <= UINT8_MAX);
	be32_put(h + VALUE_AT, (uint32_t)(head.bytes + tail.bytes));
	h[KIND_AT] = (uint8_t)kind;
	h[KEY_AT] = (uint8_t)key.bytes;
	h[SECOND_AT] = (uint8_t)second.bytes;
	buf_put(to, h, sizeof(h));
	buf_put_span(to, key);
	buf_put_span(to, second);
	buf_put_span(to, head);
	buf_put_span(to, tail);
}

size_t journal_row_length(const uint8_t *at, size_t bytes)
{
	return bytes < JOURNAL_ROW_HEAD_BYTES ? 0
					      : JOURNAL_ROW_HEAD_BYTES + (size_t)at[KEY_AT] +
							at[SECOND_AT] + be32_get(at + VALUE_AT);
}

static uint64_t sum_of(const uint8_t *at, size_t bytes, uint32_t segment, uint32_t offset)
{
	return XXH3_64bits_withSeed(at + STAMP_AT, bytes - STAMP_AT,
				    (uint64_t)segment << 32 | offset);
}

void journal_rows_seal(uint8_t *rows, size_t bytes, uint32_t segment, uint32_t at, uint32_t stamp)
{
	for (size_t done = 0, n; done < bytes; done += n) {
		uint8_t *row = rows + done;

		n = journal_row_length(row, bytes - done);
		be32_put(row + STAMP_AT, stamp);
		row[LAST_AT] = done + n == bytes;
		be64_put(row, sum_of(row, n, segment, at + (uint32_t)done));
	}
}

bool journal_row_get(const uint8_t *at, size_t bytes, uint32_t segment, uint32_t offset,
		     struct journal_row *ret)
{
	size_t n = journal_row_length(at, bytes);

	if (n == 0 || n > bytes || be64_get(at) != sum_of(at, n, segment, offset))
		return false;
	journal_row_parse(at, ret);
	return true;
}

void journal_row_parse(const uint8_t *at, struct journal_row *ret)
{
	const uint8_t *key = at + JOURNAL_ROW_HEAD_BYTES, *second = key + at[KEY_AT];

	*ret = (struct journal_row){
		.kind = (enum journal_kind)at[KIND_AT],
		.stamp = be32_get(at + STAMP_AT),
		.last = at[LAST_AT] != 0,
		.key = span_of(key, at[KEY_AT]),
		.second = span_of(second, at[SECOND_AT]),
		.value = span_of(second + at[SECOND_AT], be32_get(at + VALUE_AT)),
		.bytes = journal_row_length(at, JOURNAL_ROW_HEAD_BYTES),
	};
}
