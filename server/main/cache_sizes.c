#include "server/main/cache_sizes.h"

#include "server/main/process_memory.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"
#include "storage/kv/kv_rocksdb.h"

#include <glib.h>
#include <sys/resource.h>

enum {
	/* Clients' buffers take a quarter and their connections up to a sixth, so about a third
	 * remains for the rest of the process and for the page cache. */
	MEMORY_PARTS = 8,
	INDEX_MEMORY_PARTS = 32,
	CACHE_MIN_BYTES = 32 << 20,
	/* As in connection_limit.py. It includes ROCKS_OPEN_FILES for each of the two stores. */
	RESERVED_FILES = 16384,
	MEMORY_PER_OPEN_FILE = 256 << 10, /* an open table pins up to 50 KB of the block cache */
	MEMORY_PER_INDEX_FILE = 2 << 20,
	INDEX_FILE_PARTS = 4,
	OPEN_FILES_MAX = 1 << 18,
};

/* Returns how many of the limit's files are left after `taken` and the reserve. */
static uint64_t spare_files(uint64_t taken)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur < taken + RESERVED_FILES)
		return 0;
	return MIN(limit.rlim_cur - taken - RESERVED_FILES, (uint64_t)UINT32_MAX);
}

static uint64_t beyond_reserve(unsigned files)
{
	return files > ROCKS_OPEN_FILES ? files - ROCKS_OPEN_FILES : 0;
}

static unsigned automatic_files(uint64_t spare, uint64_t most)
{
	return (unsigned)CLAMP(MIN(ROCKS_OPEN_FILES + spare, most), ROCKS_OPEN_FILES,
			       OPEN_FILES_MAX);
}

struct cache_sizes cache_sizes_of(const struct config *c)
{
	struct cache_sizes s = {
		.pages_bytes = (size_t)c->memory.pages_bytes,
		.block_cache_bytes = (size_t)c->memory.block_cache_bytes,
		.open_files = (unsigned)c->memory.open_files,
		.index = { (size_t)c->search.cache_bytes, (unsigned)c->search.open_files,
			   (unsigned)c->search.compaction_threads },
	};

	if (s.pages_bytes != 0 && s.block_cache_bytes != 0 && s.open_files != 0 &&
	    s.index.cache_bytes != 0 && s.index.open_files != 0)
		return s;
	uint64_t memory_bytes = process_memory_max_bytes(), connections = c->limits.connections;
	size_t part = (size_t)MAX(memory_bytes / MEMORY_PARTS, CACHE_MIN_BYTES);

	if (s.pages_bytes == 0)
		s.pages_bytes = part;
	if (s.block_cache_bytes == 0)
		s.block_cache_bytes = part;
	if (s.index.cache_bytes == 0)
		s.index.cache_bytes =
			(size_t)MAX(memory_bytes / INDEX_MEMORY_PARTS, INDEX_CACHE_BYTES);
	if (s.index.open_files == 0)
		s.index.open_files = automatic_files(
			spare_files(connections + beyond_reserve(s.open_files)) / INDEX_FILE_PARTS,
			memory_bytes / MEMORY_PER_INDEX_FILE);
	if (s.open_files == 0)
		s.open_files = automatic_files(
			spare_files(connections + beyond_reserve(s.index.open_files)),
			memory_bytes / MEMORY_PER_OPEN_FILE);
	log_info("cache sizes chosen", LOG_U64("pages_bytes", s.pages_bytes),
		 LOG_U64("block_cache_bytes", s.block_cache_bytes),
		 LOG_U64("open_files", s.open_files),
		 LOG_U64("index_cache_bytes", s.index.cache_bytes),
		 LOG_U64("index_open_files", s.index.open_files));
	return s;
}
