/* bulk_ledger.h: which file numbers of bulk/ have been used (BU3), and whether bulk_index.h is
 * complete.
 *
 * The rows are the authority: a start reads the summaries of the index, or all places while that is
 * incomplete. One more row covers the files that no place names any more, and tells the files of
 * releases before 0.13.0 from the others. Those reused the number of a missing file, so a place in
 * one of their files may point into the chunk of another message. The first erasure verifies the
 * chunks of such a file, and keeps no damaged bytes of it.
 *
 * The row is one byte longer if the index is complete. A program that does not know the index
 * rejects that length, and overwrites the row before it writes a place.
 *
 * `state` is the store below kv_bulk.h.
 *
 * Thread: any that may block. */
#ifndef STORAGE_BODIES_BULK_LEDGER_H
#define STORAGE_BODIES_BULK_LEDGER_H

#include "storage/bodies/bulk.h"
#include "storage/kv/kv.h"

struct bulk_ledger {
	_Atomic uint32_t last_ambiguous; /* files up to this number may have replaced others */
	_Atomic bool is_indexed;
	_Atomic uint64_t saved; /* stands for the value of the row; 0: it has to be written */
	bool may_lack_chunks; /* at the start, a chunk may have been lost or outside of its file */
};

/* Returns the range of all places. The rows that are not places follow it. */
struct kv_range bulk_ledger_places(void);
/* Reserves all numbers that the rows name. It writes nothing. Call it before bulk_add(). */
void bulk_ledger_load(struct bulk_ledger *l, struct kv *state, struct bulk *b);
/* Returns true if the row records a complete index. It needs no bulk_ledger_load(). */
bool bulk_ledger_has_index(struct kv *state);
/* Writes the row if it has changed. After an error, the next call tries again. */
void bulk_ledger_save(struct bulk_ledger *l, struct kv *state, struct bulk *b);

#endif
