/* disk_probe.h: proves that the node's disks work, also while no client writes. Every two seconds,
 * a thread of its own overwrites and syncs one block on each file system of the data directory. The
 * block belongs to a file without a name, so the directory's contents do not change.
 *
 * Thread: any, except for start and stop. All functions accept NULL, whose state is unknown. */
#ifndef REPLICATION_PARTITION_DISK_PROBE_H
#define REPLICATION_PARTITION_DISK_PROBE_H

#include <stdint.h>

enum {
	DISK_PROBE_MILLISECONDS = 2000,
	DISK_PROBE_HANG_MILLISECONDS = 6000, /* a sync may wait long for a backup's writes */
	DISK_PROBE_FAILURES_MIN = 2,         /* in a row */
};

enum disk_health {
	DISK_UNKNOWN, /* there is no result, for example for lack of file descriptors */
	DISK_WORKING,
	DISK_UNWRITABLE, /* full or read-only */
	DISK_FAILING,
	DISK_HANGING,
};

struct disk_probe;

/* Returns NULL if there is no thread to be had. Thread: main, as for the next. */
struct disk_probe *disk_probe_start(const char *dir);
/* Does not wait long for a disk that hangs. Leaves NULL. */
void disk_probe_stop(struct disk_probe **p);

enum disk_health disk_probe_health(const struct disk_probe *p);
/* Returns since when the disk is known to fail or hang, in ms of CLOCK_BOOTTIME, or 0. */
uint64_t disk_probe_broken_since_ms(const struct disk_probe *p);
/* Adds the number of syncs that have ended since the start, and their total time. */
void disk_probe_count_syncs(const struct disk_probe *p, uint64_t *count, uint64_t *us);

#endif
