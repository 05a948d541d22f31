/* bulk_convert.h: moves large chunks out of state/ into compressed files of bulk/.
 *
 * Releases before 0.15.0 have stored any number of such chunks, so one scan reads all bodies in
 * state/. Later, only repairs, bodies that fit into a log entry and a cluster that is not finalized
 * put them there. Each of those puts also writes a *mark*, so that no further scan is needed. Both
 * kinds of rows follow the places in KV_PLACES, beyond the keys that any release checks:
 *
 *	ff (8 times) 01 KEY   a mark; its value is empty
 *	ff (8 times) fc       the key at which the scan continues, or ff ff after its end
 *
 * A rebuilt store lacks the second row, and is therefore scanned again.
 *
 * Invariant BC1: the second row never passes a large chunk that has not moved and has no mark.
 *
 * Thread: one that may block, except for the marks. */
#ifndef STORAGE_BODIES_BULK_CONVERT_H
#define STORAGE_BODIES_BULK_CONVERT_H

#include "storage/kv/kv.h"

struct bulk_convert; /* opaque */

/* `kv` comes from kv_bulk_new(), and outlives the result. Never NULL. */
struct bulk_convert *bulk_convert_new(struct kv *kv);
void bulk_convert_free(struct bulk_convert **c); /* accepts NULL, leaves NULL */

struct convert_step {
	uint64_t read_bytes;
	uint64_t moved_bytes; /* which are now garbage in state/ */
	/* The scan has reached its end, and may have left much garbage, also before a restart. */
	bool has_scanned;
	bool is_blocked;  /* by a chunk that it was not allowed to move */
	bool is_scanning; /* so an earlier process may have left garbage */
};

/* Converts a few megabytes. Unless it `may_move`, it only looks for the next large chunk.
 * bulk_compresses() must be true. Returns 1 if there is more to do, 0 if there is not or it is
 * blocked, or an error, after which it can be called again. */
int bulk_convert_step(struct bulk_convert *c, bool may_move, struct convert_step *ret);
/* Ends the current file, for which an erasure would otherwise wait. */
int bulk_convert_pause(struct bulk_convert *c);
/* Records that the scan's garbage is reclaimed. Until then, each start reports `has_scanned`. */
int bulk_convert_end_scan(struct bulk_convert *c);

/* `batch` belongs to the store below kv_bulk.h. Returns false if the chunk needs no mark. */
bool bulk_convert_mark(struct kv_batch *batch, struct span key, size_t chunk_bytes);
void bulk_convert_unmark(struct kv_batch *batch, struct span key);

#endif
