/* feed_cache.h: the changed rows that leaders have sent to this loop, from which the answers of all
 * its sessions are completed (W10). The leader's side is remote_feeds.c. The leader still
 * checks each session's rights, and decides from which feed the session is answered.
 *
 *   W10  Changed flags travel once to each loop, as a feed, and each session still sees exactly
 *        what a read of its own would return. The leader computes the session's new and expunged
 *        messages. A user with private flags in a shared mailbox gets a separate feed, and
 *        annotations are not part of any. If the cache has a gap, because an answer was lost or the
 *        session is far behind, the session sends a separate read.
 *
 * Thread: the loop's. */
#ifndef REPLICATION_ROUTER_FEED_CACHE_H
#define REPLICATION_ROUTER_FEED_CACHE_H

#include "proto/read.pb-c.h"
#include "storage/base/arena.h"
#include "storage/base/ids.h"

#include <stdbool.h>

struct feed_cache;

/* Identifies where an answer came from. A feed's id is unique only within one loop of a leader. */
struct feed_source {
	struct peer_address leader;
	uint64_t now_ms;
};

struct feed_cache *feed_cache_new(void);
/* Accepts NULL, leaves NULL. */
void feed_cache_free(struct feed_cache **cache);

/* If `changes` belongs to a feed, stores its rows and replaces them with the rows that the session
 * lacks according to `known`. Those are valid until the next call for this cache, and as long as
 * `a`. Returns false if the cache lacks some of them: the session must then ask without a feed. */
bool feed_cache_complete(struct feed_cache *cache, struct feed_source source,
			 const Tm__Known *known, Tm__Changes *changes, struct arena *a);

/* Drops the feeds that their leaders have forgotten. */
void feed_cache_tick(struct feed_cache *cache, uint64_t now_ms);

#endif
