/* reclaimer.h: frees the disk space of bodies that have moved into packs, or from state/ into
 * bulk/.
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
 *   3  It has bulk/ swept.
 *
 * On request, it takes the first two steps whatever the amount of garbage, but not during a backup.
 *
 * This was measured with 814 messages that average 99 KB with headers of 1.9 KB: 414 from the
 * SpamAssassin corpus, and 400 more with a random attachment. Without the log, each took 98 KB.
 * Packing all of them wrote 4 KB locally for each and left 3.4 KB, including 1.8 KB of search
 * index. Packing four of five, mixed in the same files, wrote 30 KB and left 22 KB.
 *
 * Thread: the eraser's, between its rounds and while one waits for the log. */
#ifndef STORAGE_ERASE_RECLAIMER_H
#define STORAGE_ERASE_RECLAIMER_H

#include "storage/backup/data_copy.h"

/* The owner sets the first four fields and zeroes the others, which only reclaimer.c uses. */
struct reclaimer {
	struct db *db;
	const char *dir;
	struct data_copy *copy;
	const _Atomic bool *cancel; /* ends a step early */

	_Atomic bool is_requested;
	_Atomic bool lacks_space; /* the last run for the request has failed for that reason */
	uint64_t next_attempt_ms; /* at serving the request */
	bool serves_request;      /* the current run does */
	bool has_seen_packs;      /* since the process started */
	uint64_t first_ms;        /* when the oldest unserved packing was seen; 0: there is none */
	uint64_t last_ms;         /* when the newest one was seen */
	bool is_running;
	struct kv_erasure progress;
	uint64_t written_bytes; /* by the current run */
};

/* Takes the next step, if any is due, and returns the bytes that it has written. Call it about once
 * a second. */
uint64_t reclaimer_step(struct reclaimer *r);
void reclaimer_free(struct reclaimer *r);

/* Requests a run for all bodies that are deleted so far. The request stays until one succeeds, and
 * the next one must wait for that. Thread: any. */
void reclaimer_request(struct reclaimer *r);
bool reclaimer_is_requested(const struct reclaimer *r);
bool reclaimer_lacks_space(const struct reclaimer *r);

#endif
