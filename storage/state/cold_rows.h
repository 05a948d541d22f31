/* cold_rows.h: the rows of the tables `cold` and `pack` (proto/cold.proto), and the rule by which
 * packs expire. Pure; any thread. */
#ifndef STORAGE_STATE_COLD_ROWS_H
#define STORAGE_STATE_COLD_ROWS_H

#include "proto/cold.pb-c.h"
#include "proto/row.pb-c.h"
#include "storage/base/arena.h"
#include "storage/kv/keys.h"

/* Returns false for NULL. */
bool pack_name_is_valid(const Tm__PackName *name);
bool pack_name_eq(const Tm__PackName *a, const Tm__PackName *b);
/* Copies the name in a key of the table `pack` into `a`. */
Tm__PackName *pack_name_of_key(const struct key_parts *k, struct arena *a);
/* Returns the key of the pack's row. The name must be valid. */
struct span pack_key(struct key *k, struct pgen p, const Tm__PackName *name);

/* These decode and validate a row, and return NULL if it is malformed. The result lives in `a`. */
Tm__ColdRow *row_cold(struct span bytes, struct arena *a);
Tm__PackRow *row_pack(struct span bytes, struct arena *a);

/* Returns true if all fields except `pack` and `header` are consistent. */
bool cold_row_is_valid(const Tm__ColdRow *row);
/* Returns the number of bytes that the body occupies in its pack. */
uint64_t cold_row_packed_bytes(const Tm__ColdRow *row);
/* Sets `header_bytes` and `header_checksum` for a record. `header` is the start of the body, of
 * which the first COLD_HEADER_MAX_BYTES count. */
void cold_row_describe_header(Tm__ColdRow *row, struct span header);
/* Returns true if `start` begins with the header that the row describes. */
bool cold_row_header_matches(const Tm__ColdRow *row, struct span start);

/* Returns the body's entry among the damaged bodies of the pack, or NULL. */
const Tm__LostBody *pack_lost_body(const Tm__PackRow *pack, guid body);
/* Returns true if the pack is recorded as missing, or this body of it as damaged. */
bool pack_has_lost(const Tm__PackRow *pack, guid body);

/* Returns the first round in which packs may expire again after `unknown_round` has found an
 * unknown object. That is `keep_rounds` later, but at least a week. Returns 0 for round 0. */
uint64_t pack_suspension_end(uint64_t unknown_round, uint32_t keep_rounds);
/* Returns true if the object may be deleted: the pack has been dead for `keep_rounds` full rounds,
 * and no unknown object suspends expiry. With 0 rounds, no pack expires. */
bool pack_is_expired(const Tm__PackRow *pack, const Tm__PartitionRow *partition,
		     uint32_t keep_rounds);

#endif
