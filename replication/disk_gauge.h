/* disk_gauge.h: measures this node's disk for its report (placement/disk_report.h).
 *
 * Partitions share their files, so the size of a copy is an estimate: the stored bytes are divided
 * in proportion to the usage of the partitions' accounts. A thread reads that usage after changes,
 * with at most half a percent of a core. */
#ifndef REPLICATION_DISK_GAUGE_H
#define REPLICATION_DISK_GAUGE_H

#include "replication/placement/disk_report.h"

struct db;
struct disk_gauge;

/* Thread: main, for these three. Stop it before `db` closes. Both accept NULL. */
struct disk_gauge *disk_gauge_start(struct db *db);
void disk_gauge_stop(struct disk_gauge *g);
void disk_gauge_free(struct disk_gauge **g);

/* Returns the newest report for the caller to free, or NULL if it was taken. Thread: any. */
struct disk_report *disk_gauge_take(struct disk_gauge *g);

#endif
