/* sweeper.h: the thread that compresses large bodies and frees their space. It decides when
 * bulk_sweep.h and bulk_convert.h work, and throttles them.
 *
 *   - It ends a landing file that has not grown for a minute, and compresses the landing files a
 *     minute after the log has released them. Both wait until 1/BULK_SWEEP_PART of bulk/ is due.
 *   - The conversion leaves garbage in all blob files, which only a rewrite frees. It therefore
 *     uses half of the free space at a time, and then waits for reclaimer.h. It always leaves
 *     enough for the rewrite of one blob file, and logs once if it therefore cannot continue.
 *   - A backup's copy has links to all files, so that a move would free nothing. All work pauses
 *     meanwhile, except for sweeps on a disk that is nearly full.
 *   - The conversion also pauses for an erasure's pass, unless that waits for the log. Compression
 *     pauses only for an urgent one.
 *
 * Thread: main, unless stated otherwise. */
#ifndef STORAGE_ERASE_SWEEPER_H
#define STORAGE_ERASE_SWEEPER_H

#include "storage/erase/reclaimer.h"

struct sweeper; /* opaque */

/* All of these stay valid until sweeper_stop(), and `dir` and `protocol` until db_close(). */
struct sweeper_options {
	struct db *db;
	const char *dir;
	struct data_copy *copy;
	struct reclaimer *reclaimer;
	const _Atomic unsigned *protocol; /* for which the cluster is finalized */
};

struct sweeper *sweeper_new(const struct sweeper_options *o); /* never NULL */
/* After db_start() and sweeper_set_rate(). Returns OK or ERR_IO. */
int sweeper_start(struct sweeper *s);
/* Before db_close(). It may be stopped already, or never have started. */
void sweeper_stop(struct sweeper *s);
/* After db_close(). */
void sweeper_free(struct sweeper *s);

enum sweeper_erasure { ERASURE_NONE, ERASURE_ROUTINE, ERASURE_URGENT };

/* Thread: any. */
void sweeper_set_rate(struct sweeper *s, uint64_t bytes_per_second);
void sweeper_note_erasure(struct sweeper *s, enum sweeper_erasure erasure);
/* Counts how often it has asked the partitions to drop the log that they keep just in case, because
 * that log keeps landing files from being compressed. */
uint64_t sweeper_log_releases(const struct sweeper *s);

#endif
