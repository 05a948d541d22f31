#include "storage/state/cold_rows.h"

#include "storage/base/decode.h"

#include <assert.h>
#include <string.h>
#include <xxhash.h>

/* The rounds of two clusters drift and fail, so several may pass without a new heartbeat. */
enum { SUSPENSION_MIN_ROUNDS = 7 };

bool pack_name_is_valid(const Tm__PackName *name)
{
	return name != NULL && name->id.len == COLD_PACK_ID_BYTES && name->store[0] != '\0' &&
	       strlen(name->store) <= COLD_ROW_STORE_MAX_BYTES;
}

bool pack_name_eq(const Tm__PackName *a, const Tm__PackName *b)
{
	return span_eq(span_of(a->id.data, a->id.len), span_of(b->id.data, b->id.len)) &&
	       strcmp(a->store, b->store) == 0;
}

Tm__PackName *pack_name_of_key(const struct key_parts *k, struct arena *a)
{
	Tm__PackName *name = arena_alloc(a, sizeof(*name));

	assert(k->table == TABLE_PACK);
	tm__pack_name__init(name);
	name->store = arena_strdup(a, k->name);
	name->id = (ProtobufCBinaryData){ COLD_PACK_ID_BYTES, arena_alloc(a, COLD_PACK_ID_BYTES) };
	memcpy(name->id.data, k->guid.b, COLD_PACK_ID_BYTES);
	return name;
}

struct span pack_key(struct key *k, struct pgen p, const Tm__PackName *name)
{
	struct key_parts parts = { .p = p, .table = TABLE_PACK };

	static_assert(sizeof(parts.guid.b) == COLD_PACK_ID_BYTES, "the id fills the key's field");
	assert(pack_name_is_valid(name));
	memcpy(parts.guid.b, name->id.data, COLD_PACK_ID_BYTES);
	parts.name = span_str(name->store);
	return key_put(k, &parts);
}

bool cold_row_is_valid(const Tm__ColdRow *row)
{
	if (row == NULL || row->size > MESSAGE_MAX_BYTES ||
	    row->n_chunk_bytes != (row->size == 0 ? 0 : (row->size - 1) / MESSAGE_CHUNK_BYTES) + 1)
		return false;
	for (size_t i = 0; i < row->n_chunk_bytes; i++)
		if (row->chunk_bytes[i] == 0 || row->chunk_bytes[i] > 2 * MESSAGE_CHUNK_BYTES)
			return false;
	return row->key.len == COLD_KEY_BYTES && row->offset <= INT64_MAX &&
	       row->header_bytes <= COLD_HEADER_MAX_BYTES && row->header_bytes <= row->size;
}

Tm__ColdRow *row_cold(struct span bytes, struct arena *a)
{
	Tm__ColdRow *row = decode_arena(&tm__cold_row__descriptor, a, bytes);

	if (!cold_row_is_valid(row) || !pack_name_is_valid(row->pack))
		return NULL;
	return row->header.len == 0 || row->header.len == row->header_bytes ? row : NULL;
}

Tm__PackRow *row_pack(struct span bytes, struct arena *a)
{
	Tm__PackRow *row = decode_arena(&tm__pack_row__descriptor, a, bytes);

	for (size_t i = 0; row != NULL && row->loss != NULL && i < row->loss->n_bodies; i++)
		if (row->loss->bodies[i]->guid.len != sizeof(guid))
			return NULL;
	return row == NULL || (unsigned)row->state > TM__PACK_STATE__PACK_DEAD ? NULL : row;
}

uint64_t cold_row_packed_bytes(const Tm__ColdRow *row)
{
	uint64_t bytes = 0;

	for (size_t i = 0; i < row->n_chunk_bytes; i++)
		bytes += row->chunk_bytes[i];
	return bytes;
}

void cold_row_describe_header(Tm__ColdRow *row, struct span header)
{
	row->header_bytes = header.bytes < COLD_HEADER_MAX_BYTES ? (uint32_t)header.bytes
								 : COLD_HEADER_MAX_BYTES;
	row->header_checksum = XXH3_64bits(header.at, row->header_bytes);
}

bool cold_row_header_matches(const Tm__ColdRow *row, struct span start)
{
	return start.bytes >= row->header_bytes &&
	       XXH3_64bits(start.at, row->header_bytes) == row->header_checksum;
}

const Tm__LostBody *pack_lost_body(const Tm__PackRow *pack, guid body)
{
	for (size_t i = 0; pack->loss != NULL && i < pack->loss->n_bodies; i++)
		if (memcmp(pack->loss->bodies[i]->guid.data, body.b, sizeof(body.b)) == 0)
			return pack->loss->bodies[i];
	return NULL;
}

bool pack_has_lost(const Tm__PackRow *pack, guid body)
{
	return pack->loss != NULL && (pack->loss->missing || pack_lost_body(pack, body) != NULL);
}

uint64_t pack_suspension_end(uint64_t unknown_round, uint32_t keep_rounds)
{
	if (unknown_round == 0)
		return 0;
	return unknown_round +
	       (keep_rounds > SUSPENSION_MIN_ROUNDS ? keep_rounds : SUSPENSION_MIN_ROUNDS);
}

bool pack_is_expired(const Tm__PackRow *pack, const Tm__PartitionRow *partition,
		     uint32_t keep_rounds)
{
	if (pack->state != TM__PACK_STATE__PACK_DEAD || keep_rounds == 0)
		return false;
	/* The round in which the pack died is not a full round. */
	return partition->cold_round > pack->death_round + keep_rounds &&
	       partition->cold_round >=
		       pack_suspension_end(partition->cold_unknown_round, keep_rounds);
}
