/* rank_sort.h: a stable sort by numbers, in linear time (radix sort). Pure. */
#ifndef STORAGE_BASE_RANK_SORT_H
#define STORAGE_BASE_RANK_SORT_H

#include <stdint.h>

struct ranked {
	uint64_t rank;
	uint32_t item; /* the caller's */
};

/* Ascending; equal ranks keep their order. `spare` has room for `count`, and is overwritten. */
void rank_sort(struct ranked *at, struct ranked *spare, uint32_t count);

#endif
