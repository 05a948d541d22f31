/* huge_pool.h: blocks of memory of one size, which is that of a log entry with a whole chunk. They
 * are cut from huge pages, and used again.
 *
 * A disk takes bytes from memory by a list of physical addresses (direct_write.h), and that list is
 * bounded. A block from malloc() has 34 addresses in it, a block from here has one. So the disk
 * gets more at a time: a virtual one writes 1.6 times as fast. If the system gives no huge pages,
 * only that speed is lost.
 *
 * Thread: any. A process has one pool. */
#ifndef STORAGE_BASE_HUGE_POOL_H
#define STORAGE_BASE_HUGE_POOL_H

#include "storage/base/direct_write.h"
#include "storage/base/limits.h"

enum {
	HUGE_BLOCK_BYTES = MESSAGE_CHUNK_BYTES + 2 * DIRECT_PAGE_BYTES,
	HUGE_PAGE_BYTES = 2 << 20,
	HUGE_KEEP_MILLISECONDS = 5000,
};

/* Not cleared; it begins at a page. Like mem.h it does not fail. */
void *huge_take(void);
void huge_give(void *block);

/* Call it now and then. Huge pages that were unused for HUGE_KEEP_MILLISECONDS go back to the
 * system, but for the first. `now_ms` is of clock_boot_ms(). Returns how many are left. */
size_t huge_trim(uint64_t now_ms);

#endif
