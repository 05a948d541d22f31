/* bulk_ledger.h: which file numbers of bulk/ have been used (BU3).
 *
 * The rows are the authority: a start reads all places. One more row covers the files that no
 * place names any more, and tells the files of older releases from the others. Those releases
 * reused the number of a missing file, so a place in one of their files may point into the chunk of
 * another message.
 *
 * `state` is the store below kv_bulk.h.
 *
 * A start that opens the store for writing reads the places in the log and in state/, which also
 * reveals missing and truncated files. The first erasure verifies the chunks of a file from before
 * 0.13.0, and keeps no damaged bytes of it.
 *
 * Thread: any that may block. */
#ifndef STORAGE_BODIES_BULK_LEDGER_H
#define STORAGE_BODIES_BULK_LEDGER_H

#include "storage/bodies/bulk.h"
#include "storage/kv/kv.h"

struct bulk_ledger {
	_Atomic uint32_t last_ambiguous; /* files up to this number may have replaced others */
	_Atomic uint64_t saved;          /* the value of the row; 0: it has to be written */
	bool lacks_chunks; /* at the start, a chunk was lost or its file was missing or too short */
};

/* Returns the range of all places. The rows that are not places follow it. */
struct kv_range bulk_ledger_places(void);
/* Reserves all numbers that the rows name. It writes nothing. Call it before bulk_add(). */
void bulk_ledger_load(struct bulk_ledger *l, struct kv *state, struct bulk *b);
/* Writes the row if it has changed. After an error, the next call tries again. */
void bulk_ledger_save(struct bulk_ledger *l, struct kv *state, struct bulk *b);

#endif
