/* rocks_read_only.h: reads a copy of state/ that no process has open, without changing any file.
 *
 * Thread: any that may block. */
#ifndef STORAGE_KV_ROCKS_READ_ONLY_H
#define STORAGE_KV_ROCKS_READ_ONLY_H

#include "storage/kv/kv.h"

struct rocks_read_only; /* opaque */

/* Opens the store in `dir`. On OK, the caller must call rocks_read_only_close(). */
int rocks_read_only_open(const char *dir, struct rocks_read_only **ret);
/* Accepts NULL, and leaves NULL. */
void rocks_read_only_close(struct rocks_read_only **r);

/* Returns the id of the column family that owns the blob files (struct kv_file). */
uint32_t rocks_read_only_blob_family(const struct rocks_read_only *r);
/* Calls `fn` for each row that locates a chunk in bulk/, as kv_iterate() does. */
int rocks_read_only_places(const struct rocks_read_only *r, kv_row_fn fn, void *data);

#endif
