/* cold_cache.h: byte ranges of packs in memory, and the threads that fetch them.
 *
 * In the flow: store_body() -> cold_cursor.h -> [cold_cache] -> object_store.h.
 *
 * An *extent* is the result of one ranged GET. It stays encrypted, so the cache holds nothing
 * readable of a body whose key has been deleted. A read *claims* the extents that it needs.
 *
 *   CC1  Unclaimed extents are evicted when the cache exceeds cold.cache, which may be 0.
 *   CC2  Claimed extents are evicted when it exceeds cold.cache by COLD_WORKING_BYTES, so clients
 *        that stop reading cannot hold memory. Beyond that size, only single chunks are fetched.
 *   CC3  Prefetches occupy at most COLD_PREFETCHES_MAX of the COLD_FETCH_THREADS.
 *   CC4  At most COLD_WAITING_MAX reads wait, and COLD_WAITING_PER_ACCOUNT for one account. The
 *        pool of a waiting thread starts a substitute (workpool.h).
 *
 * Thread: any. Only cold_cache_await() blocks. */
#ifndef STORAGE_COLD_COLD_CACHE_H
#define STORAGE_COLD_COLD_CACHE_H

#include "storage/objects/object_stores.h"
#include "storage/pack/pack_format.h"

enum {
	COLD_FETCH_THREADS = 64,
	COLD_PREFETCHES_MAX = 48,
	COLD_WAITING_MAX = 256,
	COLD_WAITING_PER_ACCOUNT = 32,
	COLD_EXTENT_MAX_BYTES = 8 * 1024 * 1024,
	COLD_WORKING_BYTES = 128 * 1024 * 1024,
};

struct cold_cache;
struct cold_extent;
struct metrics;

struct cold_object {
	struct object_store *store;
	char name[PACK_OBJECT_NAME_BYTES];
};

struct cold_range {
	struct cold_object object;
	uint64_t offset, end;
};

struct cold_fetch {
	struct cold_range range;
	uint64_t needed_end;   /* the range is shortened to this if memory is short */
	uint64_t object_bytes; /* the limit of the read-ahead; 0: no read-ahead */
	bool is_prefetch;
};

/* `objects` outlives the cache. `cluster` is the cluster's UUID. Without threads, a fetch runs on
 * the thread that starts it, as a simulation requires. ERR_IO: a thread could not be started. */
int cold_cache_open(struct object_stores *objects, const char *cluster, bool has_threads,
		    struct cold_cache **ret);
/* All claims must have been released. Accepts NULL, leaves NULL. */
void cold_cache_close(struct cold_cache **c);
/* Registers the metrics of reads. Call it before the first read. */
void cold_cache_measure(struct cold_cache *c, struct metrics *m);
/* Returns true if a store is configured. Accepts NULL. */
bool cold_cache_has_stores(const struct cold_cache *c);

/* Receives a chunk that a read has found missing or damaged, or readable although it is recorded as
 * lost. It runs under the cache's lock. */
typedef void cold_suspect_fn(void *data, partition_id p, guid body, uint32_t chunk);
/* Replaces the observer, which may be NULL. Accepts a NULL cache. */
void cold_cache_observe(struct cold_cache *c, cold_suspect_fn *fn, void *data);

/* ---- for cold_cursor.c ---- */

void cold_cache_suspect(struct cold_cache *c, partition_id p, guid body, uint32_t chunk);

/* Returns false if the store is not configured. */
bool cold_cache_locate(const struct cold_cache *c, const char *store, partition_id p, pack_id id,
		       struct cold_object *ret);
bool cold_object_equals(const struct cold_object *a, const struct cold_object *b);

/* Claims an extent that contains the range or will contain it. Returns NULL if there is none. */
struct cold_extent *cold_cache_find(struct cold_cache *c, const struct cold_range *r);
/* Starts a request and claims its extent. A range that adjoins a cached extent is extended to
 * twice that extent's size. Returns NULL if a limit does not allow the request. */
struct cold_extent *cold_cache_fetch(struct cold_cache *c, const struct cold_fetch *f);
void cold_cache_release(struct cold_cache *c, struct cold_extent *e);
size_t cold_extent_bytes(const struct cold_extent *e);

struct cold_wait {
	const char *account;      /* NULL: do not wait */
	const _Atomic bool *stop; /* may be NULL */
	char why[OBJECT_WHY_BYTES];
};

/* Appends a range of the claimed extent to `out`, waiting for up to cold.timeout. Returns an error
 * of object_store.h with the reason in w->why, ERR_WOULD_WAIT, ERR_TOO_BIG if too many reads wait
 * (CC4), or ERR_MISSING if the extent was evicted. */
int cold_cache_await(struct cold_cache *c, struct cold_extent *e, const struct cold_range *r,
		     struct cold_wait *w, struct buf *out);
/* Evicts a claimed extent whose bytes are wrong. */
void cold_cache_discard(struct cold_cache *c, struct cold_extent *e);

/* Counts and logs a body that could not be read. `object` may be empty. */
void cold_cache_report(struct cold_cache *c, const char *store, const char *object,
		       const char *why);
uint64_t cold_cache_timeout_ms(const struct cold_cache *c);

#endif
