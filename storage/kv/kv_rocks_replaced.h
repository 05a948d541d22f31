/* kv_rocks_replaced.h: a damaged store may have rows that its rebuild lacks, so kv_replace() keeps
 * it aside (aside.h).
 *
 * Thread: the rebuild's. */
#ifndef STORAGE_KV_KV_ROCKS_REPLACED_H
#define STORAGE_KV_KV_ROCKS_REPLACED_H

struct kv;

/* Makes kv_replace() protect that item, and add bulk/ to it, whose chunks only the old store may
 * refer to. `rebuilt` comes from kv_create_beside() on a store of kv_rocksdb.h. */
void kv_rocks_protect_replaced(struct kv *rebuilt);

#endif
