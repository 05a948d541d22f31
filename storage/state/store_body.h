/* store_body.h: what readers need in addition to store_body() because a body may be cold, that is,
 * packed in an object store.
 *
 * A *view* is the store as one reader uses it. It keeps the ranges that it has fetched, even with
 * no cache, and it can prefetch. All functions of store.h accept a view.
 *
 * store_body() tries the local chunk first. After a miss it looks for the cold row and the chunk in
 * one snapshot, because a drain may move the body in between. After a failure it reads the location
 * again, in case the body was repacked. Headers and previews come from the row, or from the pack if
 * this replica's first chunk was damaged when the body was packed.
 *
 * Before FETCH or a JMAP download sends the first frame of a long message, it authenticates all
 * requested chunks, so that a damaged object does not break off a literal.
 *
 * Thread: any; a view is one thread's at a time. */
#ifndef STORAGE_STATE_STORE_BODY_H
#define STORAGE_STATE_STORE_BODY_H

#include "storage/state/store.h"

struct cold_cache;

/* Without a cache, only the local parts of cold bodies are readable. Call these while nothing
 * reads. The cache outlives the store. */
void store_set_cold_cache(struct store *s, struct cold_cache *cache);
void store_share_cold_cache(struct store *s, const struct store *from);
/* Returns true if an object store is configured, so that a view is of use. */
bool store_has_object_stores(const struct store *s);

/* `account` and `stop` are as for cold_cursor_new(). The store outlives the view. */
struct store *store_view_open(struct store *s, const char *account, const _Atomic bool *stop);
/* Accepts NULL, leaves NULL. */
void store_view_close(struct store **view);
bool store_is_view(const struct store *s);

/* As store_body(), from local chunks only. ERR_NOT_FOUND: the body is cold or was collected. */
int store_body_local(struct store *s, partition_id p, guid g, uint64_t offset, size_t length,
		     struct buf *out);
/* As store_body(), but instead of waiting for an object store it starts the request and returns
 * ERR_WOULD_WAIT. */
int store_body_try(struct store *view, partition_id p, guid g, uint64_t offset, size_t length,
		   struct buf *out);
/* Returns the checksum (XXH3) that a chunk had when it was put into bulk/, even if it is
 * unreadable now. Returns false if there is none. */
bool store_chunk_sum(struct store *s, partition_id p, guid g, bool shape, uint32_t n,
		     uint64_t *ret);
/* Returns 1 if the body has a location in an object store, 0 if not, or an error. */
int store_body_is_cold(struct store *s, partition_id p, guid g);
/* Appends the preview that was stored when the body was packed. ERR_NOT_FOUND: it is not cold. */
int store_preview(struct store *s, partition_id p, guid g, struct buf *out);

/* ---- lost bodies ---- */

/* `fn` receives the data of store_set_fallback(), and returns true if known damage may affect the
 * body. Call it while nothing reads. */
void store_set_suspects(struct store *s, bool (*fn)(void *data, guid body));
/* Returns true if a read of the body is likely to fail midway. */
bool store_body_is_suspect(const struct store *s, guid g);
/* Asks the other replicas for a chunk, as a store_fetch_fn does. */
int store_fetch_copy(const struct store *s, struct span key, struct buf *ret);

/* ---- prefetching ---- */

/* Adds a range of a body to the next store_prefetch(), unless the range is local. The range may
 * extend beyond the body. Returns false if the prefetch is full, which an empty one never is. */
bool store_plan_read(struct store *view, partition_id p, guid g, uint64_t offset, uint64_t length);
/* Starts the requests for the planned ranges and does not wait for them. */
void store_prefetch(struct store *view);

#endif
