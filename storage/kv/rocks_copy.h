/* rocks_copy.h: the files of a RocksDB that runs, as a second directory: what it has on the disk,
 * and nothing of what it has in memory. Tables are linked, not copied.
 *
 * Thread: any. */
#ifndef STORAGE_KV_ROCKS_COPY_H
#define STORAGE_KV_ROCKS_COPY_H

#include "storage/kv/rocks.h"

/* What is in `to` is removed first. OK, ERR_NO_SPACE, ERR_IO: again later. */
int rocks_copy(struct rocks *r, const char *to);
/* Lets `r` delete its obsolete files again, which rocks_copy() has stopped. */
void rocks_copy_release(struct rocks *r);
/* Does that, and removes the copy. */
void rocks_copy_undo(struct rocks *r, const char *to);
/* Before `dir` is opened: what a crash during file_exchange() has left is put in order, and what
 * stood beside it is no more. OK, ERR_NO_SPACE, ERR_IO: it must not be opened. */
int rocks_dirs_mend(const char *dir);
/* Returns true if rocks_dirs_mend() would delete `name` next to the store's directory `own`. */
bool rocks_dir_is_leftover(const char *name, const char *own);

#endif
