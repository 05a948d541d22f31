/* disk_reserve.h: the size of the space that a node reserves on its disk (storage/kv/room.h). */
#ifndef STORAGE_BASE_DISK_RESERVE_H
#define STORAGE_BASE_DISK_RESERVE_H

#include "storage/base/limits.h"

#include <stdint.h>

/* Returns the size of the reserve on a disk of `total_bytes`. */
static inline uint64_t disk_reserve_bytes(uint64_t total_bytes)
{
	uint64_t part = total_bytes / ROOM_RESERVE_PART;

	return part < ROOM_RESERVE_MAX_BYTES ? part : ROOM_RESERVE_MAX_BYTES;
}

#endif
