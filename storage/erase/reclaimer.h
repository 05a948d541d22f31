/* reclaimer.h: frees the disk space of bodies that have moved into packs.
 *
 * RocksDB frees a deleted body only when compactions happen to reach it, which on a quiet node is
 * never. When packing pauses, the reclaimer therefore flushes state/, which also lets the log
 * release its files in bulk/, and rewrites the bodies' files if enough of them is garbage.
 *
 * It runs when packing has paused for 30 seconds, and at least once an hour during packing. After
 * the flush, it takes these steps:
 *
 *   1  It compacts the bodies' SST files at erasure.rate, unless that would write more than 8 KiB
 *      for each deleted chunk.
 *   2  It rewrites the blob files if more than a quarter of their bytes is garbage.
 *   3  It deletes the files in bulk/ of which more than a third is garbage, after moving their live
 *      chunks into RocksDB.
 *
 * This was measured with 814 messages that average 99 KB with headers of 1.9 KB: 414 from the
 * SpamAssassin corpus, and 400 more with a random attachment. Without the log, each took 98 KB.
 * Packing all of them wrote 4 KB locally for each and left 3.4 KB, including 1.8 KB of search
 * index. Packing four of five, mixed in the same files, wrote 30 KB and left 22 KB.
 *
 * Thread: the eraser's, between its rounds. */
#ifndef STORAGE_ERASE_RECLAIMER_H
#define STORAGE_ERASE_RECLAIMER_H

#include "storage/datadir/db.h"

/* The owner sets the first three fields and zeroes the others, which only reclaimer.c uses. */
struct reclaimer {
	struct db *db;
	const char *dir;
	const _Atomic bool *cancel; /* ends a step early */

	bool has_seen_packs; /* since the process started */
	uint64_t first_ms;   /* when the oldest unserved packing was seen; 0: there is none */
	uint64_t last_ms;    /* when the newest one was seen */
	bool is_running;
	struct kv_erasure progress;
	uint64_t written_bytes; /* by the current run */
};

/* Takes the next step, if any is due, and returns the bytes that it has written. Call it about once
 * a second. */
uint64_t reclaimer_step(struct reclaimer *r);
void reclaimer_free(struct reclaimer *r);

#endif
