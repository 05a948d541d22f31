/* direct_write.h: long runs of bytes go to a file past the page cache (O_DIRECT).
 *
 * Through the cache the kernel needs a new page for every 4 KiB, copies into it, and frees it again
 * later. That takes five times the processor time, and the disk begins only at the sync. Here the
 * disk takes the bytes from where they are, if each part of a run begins at a page of memory. A run
 * is durable after file_sync(), like any other write.
 *
 * Thread: one at a time for each `struct direct_write`. */
#ifndef STORAGE_BASE_DIRECT_WRITE_H
#define STORAGE_BASE_DIRECT_WRITE_H

#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { DIRECT_PAGE_BYTES = 4096 };

struct direct_write { /* {0} at first; direct_write_free() */
	uint8_t *pages;
	bool refused; /* the file system cannot: all goes through the cache */
};

/* From an offset or an address up to the next page; 0 if it begins one. */
static inline size_t direct_gap(uint64_t at)
{
	return (size_t)(-at % DIRECT_PAGE_BYTES);
}

/* Write the parts behind each other from `offset` on, which begins a page. So does each part: zeros
 * fill the gaps, and perhaps the last page. Results as of file_write(). */
int direct_write(struct direct_write *d, int fd, uint64_t offset, const struct span *parts,
		 size_t count);
void direct_write_free(struct direct_write *d);

#endif
