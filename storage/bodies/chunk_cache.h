/* chunk_cache.h: the chunks that were decompressed last. Readers take a body in slices that do not
 * end where its chunks do, so they ask for each chunk several times in a row.
 *
 * A chunk is found only by its whole place. Its checksum alone would not do, because a sender can
 * construct a chunk with the checksum of another one.
 *
 * Thread: any. */
#ifndef STORAGE_BODIES_CHUNK_CACHE_H
#define STORAGE_BODIES_CHUNK_CACHE_H

#include "storage/bodies/bulk.h"

struct chunk_cache;

/* Never NULL. It grows to a few megabytes. */
struct chunk_cache *chunk_cache_new(void);
/* Leaves NULL. */
void chunk_cache_free(struct chunk_cache **c);

/* Copies the p->bytes of the chunk to `to`, or returns false. */
bool chunk_cache_get(struct chunk_cache *c, const struct bulk_place *p, void *to);
void chunk_cache_put(struct chunk_cache *c, const struct bulk_place *p, const void *chunk);

#endif
