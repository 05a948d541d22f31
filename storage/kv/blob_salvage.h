/* blob_salvage.h: reads the intact values of the blob files that RocksDB rejects as a whole,
 * because their header or footer is damaged or cut off.
 *
 * Thread: one that may block. */
#ifndef STORAGE_KV_BLOB_SALVAGE_H
#define STORAGE_KV_BLOB_SALVAGE_H

#include "storage/base/buf.h"
#include "storage/kv/kv_file.h"

struct blob_salvage; /* opaque */

/* Finds such files among `files` in `dir`, and lists their keys. Returns OK, ERR_CLOSED or
 * ERR_NO_MEMORY. */
int blob_salvage_open(const char *dir, const struct kv_file *files, size_t count,
		      struct kv_pacer pacer, struct blob_salvage **ret);
/* Accepts NULL, leaves NULL. */
void blob_salvage_close(struct blob_salvage **s);

/* Returns OK, ERR_NOT_FOUND if there is no intact value, ERR_CLOSED or ERR_NO_MEMORY. */
int blob_salvage_get(const struct blob_salvage *s, struct span key, struct buf *ret);
/* Returns false if further damage in such a file hides values that may be intact. */
bool blob_salvage_is_complete(const struct blob_salvage *s);

#endif
