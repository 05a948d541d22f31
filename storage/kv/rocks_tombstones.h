/* rocks_tombstones.h: the key ranges in which one RocksDB may have range tombstones. Elsewhere an
 * iteration can take the faster of its two ways (rocks_scan.h).
 *
 * Invariant:
 *   RT1  Every range tombstone in a memtable or a live table is inside these ranges. They may
 *        include more, which only costs time.
 *
 * A table that exists at the start is read when the first iteration needs it.
 *
 * Thread: any that may block may ask. Only the holder of the turn (RK1) adds or reloads. */
#ifndef STORAGE_KV_ROCKS_TOMBSTONES_H
#define STORAGE_KV_ROCKS_TOMBSTONES_H

#include "storage/kv/rocks.h"

/* Appends a range to a list for tombstones_add(). */
void tombstone_list_put(struct buf *list, unsigned family, struct kv_range range);

/* Lists the tables of a RocksDB whose memtables are empty. Never NULL. */
struct tombstones *tombstones_new(const struct rocks *r);
void tombstones_free(struct tombstones *t); /* accepts NULL */
/* Must be called before the tombstones are written. */
void tombstones_add(struct tombstones *t, struct span list);
/* Forgets the tombstones that compactions have removed. The memtables must be empty. */
void tombstones_reload(struct tombstones *t, const struct rocks *r);

bool tombstones_overlap(struct tombstones *t, unsigned family, struct kv_range range);
/* Changes whenever tombstones are added. */
uint64_t tombstones_version(const struct tombstones *t);

#endif
