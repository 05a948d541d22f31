/* reclaimer.h: frees the disk space of bodies that have moved into packs.
 *
 * RocksDB frees a deleted body only when compactions happen to reach it, which on a quiet node is
 * never. When packing pauses, the reclaimer therefore flushes state/, which also lets the log
 * release its files in bulk/, and rewrites the bodies' files if enough of them is garbage.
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
