/* cold_cursor.h: one reader's access to packed bodies. The cursor decides which ranges to request,
 * claims their extents (cold_cache.h), and decrypts chunks.
 *
 *   CR1  Every failure of a store, including a missing object and a wrong tag, is ERR_UNAVAILABLE.
 *        It is never ERR_NOT_FOUND, which readers take for an expunged message.
 *   CR2  After a failure, the cursor sends no request to that store for cold.timeout, so a read
 *        does not wait for each message. A missing, archived or denied object blocks only itself.
 *   CR3  A body that is recorded as lost is requested like any other, so a good copy serves it
 *        immediately. Only its failures differ: they are ERR_MISSING, as for a lost local body.
 *
 * The size of a request depends on the situation:
 *
 *   - A miss requests the rest of the body, up to 8 MiB.
 *   - A miss next to a cached range requests twice that range's size, from 512 KiB to 8 MiB.
 *   - FETCH, COPY and JMAP prefetch the next 16 MiB in up to 32 requests, which neighbors share.
 *   - SEARCH prefetches the next 32 bodies that the index and the other criteria leave undecided.
 *
 * Thread: one at a time, and not an event loop, except for cold_cursor_new() and _free(). */
#ifndef STORAGE_COLD_COLD_CURSOR_H
#define STORAGE_COLD_COLD_CURSOR_H

#include "storage/cold/cold_cache.h"

struct cold_cursor;

/* Where a body is packed. */
struct cold_location {
	struct pack_body body;
	const char *store;
	partition_id partition;
	pack_id pack;
	uint64_t pack_bytes; /* 0: unknown */
	uint64_t offset;
	const uint32_t *chunks; /* the stored length of each of the body's chunks */
	bool is_lost;
	uint32_t lost_chunk; /* of a lost body: one that was unreadable */
};

/* Waits count towards the limit of `account`. A wait ends with ERR_CLOSED when *stop becomes true.
 * `stop` may be NULL, and otherwise outlives the cursor. */
struct cold_cursor *cold_cursor_new(struct cold_cache *cache, const char *account,
				    const _Atomic bool *stop);
/* Accepts NULL, leaves NULL. */
void cold_cursor_free(struct cold_cursor **c);

/* Sets *ret to the plain bytes of chunk `n`, which are valid until the next call. A miss requests
 * the rest of the body. Unless `may_wait` is set, it then returns ERR_WOULD_WAIT. */
int cold_cursor_read(struct cold_cursor *c, const struct cold_location *l, uint32_t n,
		     bool may_wait, struct span *ret);

/* Adds chunks [first, last] to the next prefetch, merging neighbours into one request. Returns
 * false if the prefetch is full; the first call after a prefetch always returns true. */
bool cold_cursor_plan(struct cold_cursor *c, const struct cold_location *l, uint32_t first,
		      uint32_t last);
/* Starts the planned requests, as far as the cache's limits allow. */
void cold_cursor_prefetch(struct cold_cursor *c);

#endif
