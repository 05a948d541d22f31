/* account_group.h: the groups of a partition's accounts. A compressed file has the bodies of one
 * group, so that an erasure need not rewrite the files of the others. The numbers are stored. Pure.
 */
#ifndef STORAGE_BASE_ACCOUNT_GROUP_H
#define STORAGE_BASE_ACCOUNT_GROUP_H

#include "storage/base/ids.h"

enum {
	GROUP_EVERYONE = 0, /* of shared and ownerless bodies, and whenever it is in doubt */
	/* Numbered from 1. With eight, a pass for two accounts would rewrite a quarter. */
	ACCOUNT_GROUPS = 16,
	GROUPS = 1 + ACCOUNT_GROUPS,
};

typedef uint32_t group_set; /* a bit for each group */
enum { ALL_GROUPS = (1 << GROUPS) - 1 };

/* Ids are consecutive, so the remainder spreads them evenly. */
static inline unsigned account_group(account_id a)
{
	return 1 + (unsigned)(a.v % ACCOUNT_GROUPS);
}

static inline group_set group_bit(unsigned group)
{
	return (group_set)1 << group;
}

#endif
