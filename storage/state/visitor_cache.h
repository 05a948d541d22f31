/* visitor_cache.h: decoded rows of table visitor, of one partition. The history copies a client's
 * row into each of its events, so without the cache every flush batch would read the row again.
 *
 * Thread: the one that writes the partition's flush batch. */
#ifndef STORAGE_STATE_VISITOR_CACHE_H
#define STORAGE_STATE_VISITOR_CACHE_H

#include "proto/row.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/ids.h"

#include <glib.h>

struct visitor_cache {
	GHashTable *clients;
	struct arena arena;
};

void visitor_cache_init(struct visitor_cache *v);
void visitor_cache_free(struct visitor_cache *v);
void visitor_cache_clear(struct visitor_cache *v);
/* Clears the cache if it has grown beyond its limit. */
void visitor_cache_trim(struct visitor_cache *v);

/* Returns false if the client is not cached. *ret is NULL if the client has no row, and is valid
 * until the cache is cleared or trimmed. */
bool visitor_cache_get(const struct visitor_cache *v, client_id client, Tm__Visitor **ret);
/* Decodes and caches the client's row, which is NULL if there is none. OK or ERR_CORRUPT. */
int visitor_cache_put(struct visitor_cache *v, client_id client, const struct span *row,
		      Tm__Visitor **ret);
void visitor_cache_remove(struct visitor_cache *v, client_id client);

/* After cut_begin(), makes this flush batch use a cache that outlives it. All batches of the
 * partition must use that cache, and the caller clears it if a batch is not written. */
struct cut;
void cut_use_visitors(struct cut *c, struct visitor_cache *visitors);

#endif
