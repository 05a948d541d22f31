/* scrubber.h: a thread that verifies all data of a node, remembers the damage that it or a read has
 * found, and repairs it.
 *
 *	bulk/   a damaged chunk is replaced by another replica's copy, and is lost until one exists
 *	log/    the rows that are still needed move to new segments
 *	state/  is rebuilt from its readable rows and other replicas (rebuild.h)
 *	words/  is deleted and built again
 *	node    is written again from memory
 *
 * Invariants:
 *   SC1  Damaged data is replaced only by data that has been verified.
 *   SC2  Damage stays in the file DIR/scrub until it is repaired, or its data is no longer needed.
 *   SC3  No partition's rows are replaced by a snapshot while state/ is rebuilt.
 *   SC4  Damage counts as repaired only if its data has been read back, or was not needed.
 *   SC5  Only a routine pass verifies chunks without decompressing them. A requested one may be the
 *        reason why other data is deleted.
 *
 * scrub_pace.h decides how fast a routine pass is. Its position is saved every minute. It drops
 * each file from the page cache and reads the file itself (kv_file.h); RocksDB's C API cannot
 * verify one, so rocks_verify.c parses them. A file is damaged only if it fails twice and its store
 * still needs it, and a chunk only if a message needs it. If damage hides some rows, the report is
 * not `complete`.
 *
 * The replacement of a chunk goes into RocksDB, unless this process has written the file and the
 * log still refers to it. Until the repair ends, a leader fetches each unreadable chunk that a
 * client requests from another replica, with one round trip each. A replica that has not responded
 * is asked last.
 *
 * Thread: any, unless a function states otherwise. */
#ifndef STORAGE_SCRUB_SCRUBBER_H
#define STORAGE_SCRUB_SCRUBBER_H

#include "storage/datadir/db.h"
#include "storage/scrub/repair_peers.h"
#include "storage/scrub/scrub_pace.h"

#include <jansson.h>

struct scrubber; /* opaque */

struct scrubber_options {
	struct db *db;
	const char *dir;
	const struct repair_peers *peers; /* NULL on a standalone node */
	/* Asks the partition's owner to truncate the log as far as state/ allows. */
	void (*truncate_log)(void *data, partition_id p);
	void *data;
	const _Atomic unsigned *stopped_partitions; /* for the report */
	const _Atomic unsigned *protocol; /* for which the cluster is finalized; may be NULL */
};

/* Reads the file DIR/scrub. The caller owns the result, and everything in `o` outlives it.
 * Thread: main, before anything reads from the database. */
struct scrubber *scrubber_new(const struct scrubber_options *o);
/* `standby` outlives the thread. Thread: main, before scrubber_start(). */
void scrubber_set_standby(struct scrubber *s, const struct repair_standby *standby);
int scrubber_start(struct scrubber *s);
/* Tells the thread to end, so that it does not take the node's shutdown for failed repairs. Accepts
 * NULL. */
void scrubber_cancel(struct scrubber *s);
/* Waits for the end of the thread. Call it before db_close(). Accepts NULL. Thread: main. */
void scrubber_stop(struct scrubber *s);
/* Call it after db_close(). Accepts NULL, leaves NULL. Thread: main. */
void scrubber_free(struct scrubber **ss);

void scrubber_set_limits(struct scrubber *s, const struct scrub_limits *limits);
/* Starts a pass over all data from the beginning, without the limits, and retries all repairs. */
void scrubber_run_now(struct scrubber *s);
/* Retries the repairs of bodies, because a source of copies has returned. */
void scrubber_retry_bodies(struct scrubber *s);

/* Returns true if the replicas that damage has stopped can be expected to start again. */
bool scrubber_is_repairing(struct scrubber *s);

/* Returns the report that GET /scrub shows for this node. The caller owns it. */
json_t *scrubber_report(struct scrubber *s);

struct scrub_figures {
	uint64_t verified_bytes, found, repaired; /* since the start of the process */
	uint64_t damaged;                         /* files and chunks that are not repaired yet */
	uint64_t affected_messages;
	int64_t finished; /* when the last complete pass ended, in unix seconds; 0: never */
	int64_t due;      /* when the next pass should have ended; 0: there is no period */
	bool is_behind;   /* the pass in progress will probably end after that */
};
void scrubber_figures(struct scrubber *s, struct scrub_figures *ret);

/* ---- for partitions; these accept NULL ---- */

/* SC3: returns true if the caller may replace the rows of a partition. The caller must then call
 * scrubber_leave_rows() when it has finished. */
bool scrubber_enter_rows(struct scrubber *s);
void scrubber_leave_rows(struct scrubber *s);
/* Returns true while a rebuild of state/ runs, or waits for scrubber_leave_rows(). */
bool scrubber_is_rebuilding(const struct scrubber *s);
/* Returns a number that rises with each repair of state/ or bulk/, or 0 while state/ is damaged. A
 * replica that has stopped may succeed if it starts again after a repair. */
uint64_t scrubber_repairs(struct scrubber *s);

#endif
