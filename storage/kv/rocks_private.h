/* rocks_private.h: what the files that wrap RocksDB share. */
#ifndef STORAGE_KV_ROCKS_PRIVATE_H
#define STORAGE_KV_ROCKS_PRIVATE_H

#include "storage/kv/rocks.h"

#include <time.h>

/* Tables are small, so that a nearly full disk has space to rewrite one. From the third level
 * on, each level's are larger by TABLE_GROWTH, so that a large store has fewer files. */
enum { BODY_TABLE_BYTES = 8 << 20, TABLE_GROWTH = 2 };
/* The keys of each flush span all partitions, so a compaction of level 0 rewrites the whole next
 * level. That level must be small. Under sustained load, RocksDB lets it grow by the ratio of level
 * 0's tables to their trigger, and writes wait while it is rewritten. */
enum { BASE_LEVEL_BYTES = 64 << 20, BODY_LEVEL0_TRIGGER = 10 };
/* The families take turns at the compaction threads, and a turn can last a minute or two. Level 0
 * must hold what an import flushes meanwhile. RocksDB's defaults stop all writes at 36 tables. */
enum { LEVEL0_SLOWDOWN_TABLES = 64, LEVEL0_STOP_TABLES = 256 };

/* Frees an instance whose database is closed, or was never opened. */
void rocks_free(struct rocks *r);
/* Gives up the instance's share of the process's flush threads. */
void rocks_release_threads(const struct rocks *r);
/* Returns the value of the flush counter that is on the disk. */
uint64_t rocks_flushes_found(struct rocks *r);

static inline void wait_some(unsigned milliseconds)
{
	nanosleep(&(struct timespec){ .tv_nsec = milliseconds * 1000000L }, NULL);
}

#endif
