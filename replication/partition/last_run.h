/* last_run.h: what a data directory knows about the node's previous run (R20, D2).
 *
 * The file DIR/verified has three lines:
 *
 *	BOOT-ID HASH   the run that stopped cleanly, and the XXH64 of DIR/boots at that time; or "-"
 *	..?.!          a character for each partition: verified, unverified, or outdated
 *	CHECKSUM       the XXH64 of the other lines
 *
 * A clean stop applies only if the coordinator has registered no later run. Every start changes
 * DIR/boots, also that of an earlier release, and so revokes it. A partition stays outdated across
 * restarts until its replica has rejoined. A missing or damaged file means a crash.
 *
 * Thread: any, unless stated otherwise. */
#ifndef REPLICATION_PARTITION_LAST_RUN_H
#define REPLICATION_PARTITION_LAST_RUN_H

#include "replication/replica/replica.h"

struct last_run; /* opaque */
struct workpool;

/* Reads the file; call it before identity_begin(). Never returns NULL. `dir` and `pool`, which
 * writes the file for the loops, outlive the result. */
struct last_run *last_run_open(const char *dir, unsigned partitions, struct workpool *pool);
/* Call it after the pool is closed. Accepts NULL, leaves NULL. */
void last_run_free(struct last_run **l);

/* Compares the directory with the boot id that the coordinator has, which is empty if the node
 * never ran. Call it before that id is replaced. Only the first call has an effect. It may
 * block. */
void last_run_judge(struct last_run *l, const char *registered_boot);
bool last_run_is_judged(const struct last_run *l);
enum replica_origin last_run_origin(const struct last_run *l, partition_id p);
/* The partition is no longer outdated. This does not block. */
void last_run_note_rejoined(struct last_run *l, partition_id p);

/* Records that the run `boot` stops cleanly, and for each partition whether its replica is
 * verified. The replicas must acknowledge nothing afterwards. It may block. */
void last_run_stop(struct last_run *l, const char *boot, const bool *is_verified);

#endif
