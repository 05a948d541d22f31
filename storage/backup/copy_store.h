/* copy_store.h: reads the rows and bodies of a copy of a data directory (data_copy.h) that no
 * process has open. No file is changed, so the files may be links into a backup.
 *
 * Thread: any that may block. */
#ifndef STORAGE_BACKUP_COPY_STORE_H
#define STORAGE_BACKUP_COPY_STORE_H

#include "storage/kv/kv_file.h"
#include "storage/state/store.h"

struct copy_store {
	const char *dir;
	struct bulk *bulk;
	struct kv *state; /* from kv_bulk_new() */
	struct store *store;
};

/* `dir` outlives the result. On OK, the caller must call copy_store_close(). */
int copy_store_open(const char *dir, struct copy_store *ret);
/* Accepts {0}, and leaves that. */
void copy_store_close(struct copy_store *c);

/* Reads all chunks of a body and of its MIME structure, except for those in a pack. On OK, *ret is
 * the pack's id, or 0 if the body is local. Returns ERR_NOT_FOUND if no message has the body,
 * ERR_MISSING if a chunk is unreadable, or the error that has prevented a verdict. */
int copy_store_read_body(const struct copy_store *c, partition_id p, guid body,
			 struct kv_pacer pacer, guid *ret_pack);

#endif
