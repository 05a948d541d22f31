/* bulk_adopt.h: finds the chunks that state/ lacks in a compressed file, before it is deleted.
 *
 * The log does not repeat the moves of bulk_mover.h. An old copy of state/, or a manifest that has
 * lost its end, therefore has places in files that were since removed, and none in the files that
 * replaced them. The headers of the records (chunk_record.h) lead back to the rows.
 *
 * Thread: the sweep's. */
#ifndef STORAGE_BODIES_BULK_ADOPT_H
#define STORAGE_BODIES_BULK_ADOPT_H

#include "storage/bodies/bulk.h"

struct kv;

/* Gives each chunk whose place is lost or outside of all files its intact record in `file`, if
 * there is one. Flushes the changes, and returns how many there were, or an error. `kv` comes from
 * kv_bulk_new(). */
int bulk_adopt(struct kv *kv, const struct bulk_file *file);

#endif
