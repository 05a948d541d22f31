/* disk_report.h: what a node tells all others about its disk (PEER_DISK), and how much of that
 * disk placement leaves free (G14). Older releases neither send nor get it. Pure. */
#ifndef REPLICATION_PLACEMENT_DISK_REPORT_H
#define REPLICATION_PLACEMENT_DISK_REPORT_H

#include "storage/base/buf.h"
#include "storage/base/bytes.h"
#include "storage/base/ids.h"

struct disk_copy {
	partition_id partition;
	uint64_t usage; /* of its accounts, which is the same in all current copies */
	uint64_t bytes; /* set by disk_report_divide() */
};

/* One allocation: free() it. */
struct disk_report {
	uint64_t total_bytes;
	uint64_t free_bytes;    /* excluding the reserve */
	uint64_t log_bytes;     /* which a nearly full node gives up */
	uint64_t data_bytes;    /* state/, bulk/ and the search index */
	uint64_t state_bytes;   /* the part of that which a repair copies */
	uint64_t freeing_bytes; /* the part that deleted copies still occupy */
	bool was_short;         /* lately, so it gets no replicas that can wait */
	unsigned count;
	struct disk_copy copies[]; /* on the disk, including unused ones; by rising partition */
};

/* Returns a zeroed report with space for `capacity` copies. */
struct disk_report *disk_report_new(unsigned capacity);
/* Estimates the copies' bytes, by dividing the live data in proportion to their usage. */
void disk_report_divide(struct disk_report *r);
/* Accepts NULL. */
struct disk_report *disk_report_clone(const struct disk_report *r);
/* Returns NULL if the disk has no copy of `p`. */
const struct disk_copy *disk_report_find(const struct disk_report *r, partition_id p);

/* The wire format consists of varints: the six sizes, flags, a unit and the count. Each copy
 * follows with the distance of its partition as a varint, and its usage in units (2, big-endian).
 * Further bytes are ignored. */
void disk_report_put(struct buf *out, const struct disk_report *r);
/* Returns OK or ERR_BAD_INPUT. */
int disk_report_take(struct span bytes, unsigned partitions, struct disk_report **ret);

/* The distance between these margins keeps replicas from moving back and forth. */
enum disk_margin {
	MARGIN_SHORT,   /* with less, a node is short of space; remains after any move */
	MARGIN_NEEDED,  /* remains after a necessary move, in addition to space for a repair */
	MARGIN_BALANCE, /* the same for a move that only improves the balance */
};
uint64_t disk_margin_bytes(const struct disk_report *r, enum disk_margin m);
/* Returns what the node could use if it stored nothing. Other programs may share its disk. */
uint64_t disk_usable_bytes(const struct disk_report *r);
bool disk_report_is_short(const struct disk_report *r);

#endif
