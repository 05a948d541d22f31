#include "server/main/cache_sizes.h"

#include "server/main/process_memory.h"
#include "storage/base/logfmt.h"
#include "storage/kv/kv_rocksdb.h"

#include <glib.h>
#include <sys/resource.h>

enum {
	/* Clients' buffers take a quarter and their connections up to a sixth, so a third remains
	 * for the rest of the process and for the page cache. */
	MEMORY_PARTS = 8,
	CACHE_MIN_BYTES = 32 << 20,
	RESERVED_FILES = 16384, /* as in connection_limit.py; it includes ROCKS_OPEN_FILES */
	MEMORY_PER_OPEN_FILE = 256 << 10, /* an open table pins up to 50 KB of the block cache */
	OPEN_FILES_MAX = 1 << 18,
};

static uint64_t automatic_open_files(uint64_t connections, uint64_t memory_bytes)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur < connections + RESERVED_FILES)
		return ROCKS_OPEN_FILES;
	uint64_t files = MIN(limit.rlim_cur - connections - RESERVED_FILES + ROCKS_OPEN_FILES,
			     memory_bytes / MEMORY_PER_OPEN_FILE);

	return CLAMP(files, ROCKS_OPEN_FILES, OPEN_FILES_MAX);
}

struct cache_sizes cache_sizes_of(const struct config *c)
{
	struct cache_sizes s = { (size_t)c->memory.pages_bytes, (size_t)c->memory.block_cache_bytes,
				 (unsigned)c->memory.open_files };

	if (s.pages_bytes != 0 && s.block_cache_bytes != 0 && s.open_files != 0)
		return s;
	uint64_t memory_bytes = process_memory_max_bytes();
	size_t part = (size_t)MAX(memory_bytes / MEMORY_PARTS, CACHE_MIN_BYTES);

	if (s.pages_bytes == 0)
		s.pages_bytes = part;
	if (s.block_cache_bytes == 0)
		s.block_cache_bytes = part;
	if (s.open_files == 0)
		s.open_files = (unsigned)automatic_open_files(c->limits.connections, memory_bytes);
	log_info("cache sizes chosen", LOG_U64("pages_bytes", s.pages_bytes),
		 LOG_U64("block_cache_bytes", s.block_cache_bytes),
		 LOG_U64("open_files", s.open_files));
	return s;
}
