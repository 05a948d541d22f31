/* prefetch.h: asks the processor to load memory that will be needed soon.
 *
 * A thread that serves hundreds of partitions in turn finds none of them in its cache. Loads that
 * are requested together overlap, whereas the code itself would wait for one after the other. */
#ifndef STORAGE_BASE_PREFETCH_H
#define STORAGE_BASE_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

enum { CACHE_LINE_BYTES = 64 };

/* The range need not be valid memory. */
static inline void prefetch(const void *at, size_t bytes)
{
	uintptr_t end = (uintptr_t)at + bytes;

	for (uintptr_t line = (uintptr_t)at & ~(uintptr_t)(CACHE_LINE_BYTES - 1); line < end;
	     line += CACHE_LINE_BYTES)
		__builtin_prefetch((const void *)line);
}

#endif
