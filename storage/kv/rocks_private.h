/* rocks_private.h: what rocks.c and rocks_open.c share. */
#ifndef STORAGE_KV_ROCKS_PRIVATE_H
#define STORAGE_KV_ROCKS_PRIVATE_H

#include "storage/kv/rocks.h"

/* Tables are small, so that a nearly full disk has space to rewrite one. */
enum { BODY_TABLE_BYTES = 8 << 20 };

/* Frees an instance whose database is closed, or was never opened. */
void rocks_free(struct rocks *r);
/* Gives up the instance's share of the process's flush threads. */
void rocks_release_threads(const struct rocks *r);
/* Returns the value of the flush counter that is on the disk. */
uint64_t rocks_flushes_found(struct rocks *r);

#endif
