/* kv_bulk.h: state/ whose large chunks of bodies stand in bulk/.
 *
 * In the flow: flusher -> [places into KV_PLACES, the rest as it is] -> RocksDB; readers <-
 * [bodies, wherever they are]. Whoever asks for KV_BODY gets bytes and sees nothing of places; a
 * body that is put with its bytes (a snapshot's) stands in KV_BODY itself. kv_tidy() is the
 * flusher's, and takes back room in bulk/ (bulk_sweep.h).
 *
 * KV_BODY has kv_get(), kv_get_tier(), kv_iterate() and batches. */
#ifndef STORAGE_KV_KV_BULK_H
#define STORAGE_KV_KV_BULK_H

#include "storage/kv/bulk.h"
#include "storage/kv/kv.h"

/* Takes over `state`; `b` outlives it. Never NULL. */
struct kv *kv_bulk_new(struct kv *state, struct bulk *b);

/* ---- after bodies were packed; `kv` comes from kv_bulk_new() ---- */

/* Implements bulk_sweep_expect_deletions(). Thread: any. */
void kv_bulk_expect_deletions(struct kv *kv, bool expects);
/* Takes a step of kv_rocksdb_reclaim(), and has bulk/ swept soon. */
int kv_bulk_reclaim(struct kv *kv, struct kv_erasure *e);

/* ---- for the scrubber; `kv` comes from kv_bulk_new() ---- */

/* Receives a chunk that is in bulk/. Its result has the same meaning as that of a kv_row_fn. */
typedef int (*kv_place_fn)(void *data, struct span key, const struct bulk_place *place);

/* From now on, `fn` receives the key of each chunk that a read finds damaged, on the reader's
 * thread. Call it while nothing reads. */
void kv_bulk_watch(struct kv *kv, void (*fn)(void *data, struct span key), void *data);
/* Makes the next reads use the files, because a cached block can hide damage in its file. */
void kv_bulk_drop_cache(struct kv *kv);
/* Iterates over the chunks in bulk/ without reading them. Their files stay until it returns. */
int kv_bulk_places(struct kv *kv, struct kv_range range, kv_place_fn fn, void *data);
/* Works like kv_iterate() over KV_BODY, but passes the chunks in bulk/ to `place_fn` unread. */
int kv_bulk_stored(struct kv *kv, const struct kv_snapshot *s, struct kv_range range, kv_row_fn fn,
		   kv_place_fn place_fn, void *data);

#endif
