/* bulk_sweep.h: takes back the room of chunks in bulk/ that nobody refers to any more.
 *
 * Bodies are deleted as rows of state/; a pass over the places that are left shows how much of each
 * file still counts. Where that is little, the next pass moves it into state/ itself. A file
 * without any is removed when that is on the disk (rule BU2).
 *
 * A chunk that cannot be read keeps its place and its damaged bytes, and the rest of its file is
 * cut out. Nothing is deleted while state/ has unresolved damage.
 *
 * Thread: the flusher, which alone writes state/. */
#ifndef STORAGE_BODIES_BULK_SWEEP_H
#define STORAGE_BODIES_BULK_SWEEP_H

#include "storage/bodies/bulk_ledger.h"

struct bulk_sweep; /* opaque */

/* `state` (without kv_bulk.h), `b` and `ledger` are the caller's. */
struct bulk_sweep *bulk_sweep_new(struct kv *state, struct bulk *b, struct bulk_ledger *ledger);
void bulk_sweep_free(struct bulk_sweep **s); /* accepts NULL, leaves NULL */
/* Bodies were deleted: a pass may be worth it. */
void bulk_sweep_hint(struct bulk_sweep *s);
/* Makes the next pass begin soon. Thread: any. */
void bulk_sweep_request(struct bulk_sweep *s);
/* While many more deletions are expected, only files that are nearly empty are emptied, because the
 * chunks of the others would be copied just before they are deleted. Thread: any. */
void bulk_sweep_expect_deletions(struct bulk_sweep *s, bool expects);
/* Suspends the sweep for damage that no read of `state` has met yet. Thread: any. */
void bulk_sweep_set_doubt(struct bulk_sweep *s, bool has_doubt);
/* What was written to `state` and was not on the disk may be gone: begin anew. */
void bulk_sweep_again(struct bulk_sweep *s);
/* Room is short: the next pass begins soon, if anything was deleted. */
void bulk_sweep_hurry(struct bulk_sweep *s);
/* What lives in old files finds no place elsewhere, and would with the reserve (room.h). */
bool bulk_sweep_lacks_room(const struct bulk_sweep *s);
/* A small piece of the work; every second or so. OK, or what the disk said: the pass is given up,
 * another begins later. */
int bulk_sweep_step(struct bulk_sweep *s);
/* Implements kv_erase_bulk(): a file that contains any deleted chunk is emptied and removed.
 * Returns ERR_CORRUPT while the sweep is suspended. */
int bulk_sweep_erase(struct bulk_sweep *s, struct kv_erasure *e);

#endif
