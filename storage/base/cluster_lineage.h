/* cluster_lineage.h: the part of a cluster's UUID that survives a restore. A restored cluster gets
 * a new UUID, so that no node mistakes it for the original, but must still find the original's
 * packs.
 *
 * That part is the last two groups of the UUID, with which the names of objects begin.
 *
 * Pure. */
#ifndef STORAGE_BASE_CLUSTER_LINEAGE_H
#define STORAGE_BASE_CLUSTER_LINEAGE_H

#include <string.h>

/* Returns the offset of the UUID's last two groups, which have 62 random bits. */
static inline size_t cluster_lineage_offset(const char *uuid)
{
	size_t length = strlen(uuid), lineage = strlen("8xxx-xxxxxxxxxxxx");

	return length > lineage ? length - lineage : 0;
}

#endif
