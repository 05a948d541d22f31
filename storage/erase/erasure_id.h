/* erasure_id.h: the id of an operator's request for an erasure. It has 53 bits, so that every JSON
 * library reads it exactly: the time of the request in unix seconds, and 21 random bits. A node or
 * standby that gets the id late thus knows which deletions it concerns. Releases before 0.15.0 draw
 * all bits at random.
 *
 * Thread: any. */
#ifndef STORAGE_ERASE_ERASURE_ID_H
#define STORAGE_ERASE_ERASURE_ID_H

#include <stdint.h>

#define ERASURE_ID_MAX ((UINT64_C(1) << 53) - 1)
enum { ERASURE_ID_RANDOM_BITS = 21 };

/* Never returns 0. */
static inline uint64_t erasure_id_make(int64_t now, uint32_t random)
{
	uint32_t low = random % ((1u << ERASURE_ID_RANDOM_BITS) - 1) + 1;

	return (uint64_t)(uint32_t)now << ERASURE_ID_RANDOM_BITS | low;
}

static inline int64_t erasure_id_time(uint64_t id)
{
	return (int64_t)(id >> ERASURE_ID_RANDOM_BITS);
}

#endif
