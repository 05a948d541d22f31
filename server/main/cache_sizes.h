/* cache_sizes.h: the sizes of the caches, which a configuration may leave to the machine.
 * Thread: main. */
#ifndef SERVER_MAIN_CACHE_SIZES_H
#define SERVER_MAIN_CACHE_SIZES_H

#include "server/config/config.h"
#include "storage/index/text_index.h"

struct cache_sizes {
	size_t pages_bytes, block_cache_bytes;
	unsigned open_files;
	struct index_sizes index; /* db_open() chooses `auto` compaction threads */
};

/* Returns the configured sizes, with `auto` replaced according to the limits of this process.
 * Logs them in that case. The limit of open files must have been raised. */
struct cache_sizes cache_sizes_of(const struct config *c);

#endif
