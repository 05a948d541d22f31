/* kv_bulk.h: state/ whose large chunks of bodies stand in bulk/.
 *
 * In the flow: flusher -> [places into KV_PLACES, the rest as it is] -> RocksDB; readers <-
 * [bodies, wherever they are]. Whoever asks for KV_BODY gets bytes and sees nothing of places; a
 * chunk that is put with its bytes is stored in KV_BODY itself. If it is large, bulk_convert.h
 * moves it to bulk/ later. Chunks thus move in both directions, and between files (bulk_sweep.h).
 *
 * A chunk is *lost* if its place is unreadable, or is BULK_PLACE_LOST. It reads as ERR_CORRUPT and
 * counts for kv_has(). Any later put replaces it, because a row in KV_BODY hides the place.
 *
 * KV_BODY has kv_get(), kv_get_tier(), kv_iterate() and batches. */
#ifndef STORAGE_BODIES_KV_BULK_H
#define STORAGE_BODIES_KV_BULK_H

#include "storage/bodies/bulk.h"
#include "storage/kv/keys.h"
#include "storage/kv/kv.h"

#include <glib.h>

/* Takes over `state`; `b` outlives it. It loads bulk_ledger.h, and writes nothing. Never NULL. */
struct kv *kv_bulk_new(struct kv *state, struct bulk *b);
/* Works like kv_bulk_new() without the ledger. The result must not be written. */
struct kv *kv_bulk_new_read_only(struct kv *state, struct bulk *b);
/* Returns true if `kv` comes from kv_bulk_new(). The stores of simulations do not. */
bool kv_has_bulk(const struct kv *kv);
/* Returns the files of such a store, and NULL for any other. */
struct bulk *kv_bulk_files(struct kv *kv);

/* ---- lost chunks; `kv` comes from kv_bulk_new() ---- */

/* Looks up the place of a chunk. Returns ERR_NOT_FOUND if it has none. */
int kv_bulk_place(struct kv *kv, const struct kv_snapshot *s, struct span key,
		  struct bulk_place *ret);
/* Returns OK if the chunk is in state/, or within a file of bulk/, which is not read. Returns
 * ERR_NOT_FOUND if it has no row, and otherwise ERR_CORRUPT or the error of a read. */
int kv_bulk_is_present(struct kv *kv, const struct kv_snapshot *s, struct span key);
/* Records that a chunk which has no row is lost. */
void kv_bulk_put_lost(struct kv_batch *b, struct span key);
/* Puts the chunk into state/ itself, and deletes its place. */
void kv_bulk_put_repaired(struct kv_batch *b, struct span key, struct span chunk);
/* Returns false if kv_bulk_new() has ruled out lost chunks, and missing or truncated files. */
bool kv_bulk_may_lack_chunks(struct kv *kv);

/* ---- groups (bulk_groups.h); `kv` comes from kv_bulk_new() ---- */

/* Records that the body with this first chunk gets a second owner, so it is everyone's (BG1). */
void kv_bulk_put_shared(struct kv_batch *b, struct span key);
/* Returns true if the chunk has no row, or is in a landing file that no mover has read yet. */
bool kv_bulk_is_fresh(struct kv *kv, struct span key);
/* Implements bulk_groups_copy() for a rebuild. Returns the error of the write. */
int kv_bulk_copy_groups(struct kv *kv, const struct kv_snapshot *s, struct pgen p, bool with_labels,
			struct kv *to);

/* ---- after bodies were packed; `kv` comes from kv_bulk_new() ---- */

/* Implements bulk_sweep_expect_deletions(). Thread: any. */
void kv_bulk_expect_deletions(struct kv *kv, bool expects);
/* Takes a step of kv_rocksdb_reclaim(). Unless it is thorough, it also has bulk/ swept soon. */
int kv_bulk_reclaim(struct kv *kv, struct kv_erasure *e, bool is_thorough);

/* ---- for the scrubber; `kv` comes from kv_bulk_new() ---- */

/* Receives a chunk that is in bulk/. Its result has the same meaning as that of a kv_row_fn. */
typedef int (*kv_place_fn)(void *data, struct span key, const struct bulk_place *place);

/* From now on, `fn` receives the key of each chunk that a read finds damaged, on the reader's
 * thread. Call it while nothing reads. */
void kv_bulk_watch(struct kv *kv, void (*fn)(void *data, struct span key), void *data);
/* Likewise for each chunk that is put into a batch. Call it while nothing writes. */
void kv_bulk_watch_puts(struct kv *kv, void (*fn)(void *data, struct span key), void *data);
/* Suspends the sweep and the conversion for damage that no read has met yet. Thread: any. */
void kv_bulk_set_doubt(struct kv *kv, bool has_doubt);
/* Returns true if an erasure waits for a rebuild of state/. */
bool kv_bulk_delays_erasure(struct kv *kv);
/* Implements kv_rocks_protect_replaced(). */
void kv_bulk_protect_replaced(struct kv *rebuilt);
/* Makes the next reads use the files, because a cached block can hide damage in its file. */
void kv_bulk_drop_cache(struct kv *kv);
/* Iterates over the chunks in bulk/ without reading them. Their files stay until it returns. */
int kv_bulk_places(struct kv *kv, struct kv_range range, kv_place_fn fn, void *data);
/* Works like kv_bulk_places() for at least the chunks that are lost, outside of their file, or in
 * one of `files`, in any order. The keys of that table are the files; it may be NULL. */
int kv_bulk_doubtful_places(struct kv *kv, GHashTable *files, kv_place_fn fn, void *data);
/* Works like kv_iterate() over KV_BODY, but passes the chunks in bulk/ to `place_fn` unread. */
int kv_bulk_stored(struct kv *kv, const struct kv_snapshot *s, struct kv_range range, kv_row_fn fn,
		   kv_place_fn place_fn, void *data);

#endif
