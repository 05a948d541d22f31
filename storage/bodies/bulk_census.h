/* bulk_census.h: decides which places a pass of bulk_sweep.h reads, and keeps bulk_index.h up to
 * date with what it has found.
 *
 * A pass reads the places of the files that the sweep selects, and of those that are missing. It
 * gets them one generation after the other, so that a mover can fill its files (BM1).
 *
 * While the index is incomplete, a pass reads all places. It completes the index once a compressed
 * file has locked out the releases that would not maintain it.
 *
 * Bookkeeping never fails a pass, which may have to free space on a full disk.
 *
 * Thread: the sweep's. */
#ifndef STORAGE_BODIES_BULK_CENSUS_H
#define STORAGE_BODIES_BULK_CENSUS_H

#include "storage/bodies/bulk_choice.h"
#include "storage/bodies/kv_bulk.h"

struct bulk_census; /* opaque */

/* `kv` comes from kv_bulk_new(), and outlives the result. Never NULL. */
struct bulk_census *bulk_census_new(struct kv *kv);
void bulk_census_free(struct bulk_census **ret); /* leaves NULL */

enum census_scope {
	CENSUS_SELECTED, /* the index must be complete */
	CENSUS_ALL,
	CENSUS_INDEXING, /* like CENSUS_ALL, and the index is complete afterwards */
};

/* Begins a pass, before the files are listed. Returns OK or the error of a read. */
int bulk_census_begin(struct bulk_census *c, enum census_scope scope);
/* Call it for each listed file, whose group it sets. Returns true if the pass reads its places,
 * which it always does if `is_selected` or if the file may be empty. Otherwise it sets the
 * estimates in `u`. */
bool bulk_census_add(struct bulk_census *c, struct file_usage *u, bool is_selected);
/* Passes the next places to `fn`. Returns 0 after the last one, 1 if `fn` has stopped it or the
 * step is long enough, or an error. */
int bulk_census_step(struct bulk_census *c, kv_place_fn fn, void *data);
/* Records the count of a settled file, all of whose places the pass has found within it. */
void bulk_census_record(struct bulk_census *c, const struct file_usage *u);
/* Ends a pass that has read all its places in this epoch of state/. Returns true if it has written
 * rows that a restart should find, and that the caller should therefore flush. */
bool bulk_census_end(struct bulk_census *c, uint32_t epoch);

#endif
