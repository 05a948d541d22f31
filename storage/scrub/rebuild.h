/* rebuild.h: builds a new state/ next to a damaged one, while the node keeps running.
 *
 * RocksDB cannot drop a single damaged block: every compaction of its file fails, and so does every
 * read of the keys around it. So all rows are copied into a new store, partition by partition.
 * Readable rows come from the old store, and the others from other replicas (rebuild_rows.c). The
 * log then brings each partition up to date. The old store is replaced only after the new one has
 * been read back. A crash before that leaves the old store as it was.
 *
 * The replicas of the node keep their roles, because their logs do not change.
 *
 * Thread: one that may block. No partition's generation may change meanwhile (SC3). */
#ifndef STORAGE_SCRUB_REBUILD_H
#define STORAGE_SCRUB_REBUILD_H

#include "storage/datadir/db.h"
#include "storage/kv/blob_salvage.h"
#include "storage/kv/kv_file.h"
#include "storage/scrub/repair_peers.h"

/* Allows a rebuild to mark chunks as lost that no reachable replica has. It does so if all other
 * nodes that may have a chunk have responded, and otherwise only if it is overdue. */
struct rebuild_losses {
	bool is_overdue;

	uint64_t chunks;   /* that the new store lacks */
	bool is_postponed; /* the rebuild has failed at a chunk that it may give up when overdue */
};

struct rebuild_options {
	struct db *db;
	const struct repair_peers *peers;     /* NULL: there are no other replicas */
	const struct repair_standby *standby; /* may be NULL */
	struct kv_pacer pacer;
	/* Sleeps, and returns false to cancel the rebuild. Its argument is pacer.data. */
	bool (*sleep)(void *data, unsigned milliseconds);
	/* Verifies the files of the new store, just before it replaces the old one. It may be NULL.
	 * Its argument is pacer.data. */
	int (*verify)(void *data, struct kv *rebuilt);
	const struct blob_salvage *blobs; /* of the old store; may be NULL */
	uint64_t *fetched_rows;           /* counts the rows that other replicas have sent */
	struct rebuild_losses *losses;    /* NULL: no chunk may be lost */
};

/* Returns OK if state/ has been replaced. After an error, state/ is unchanged. ERR_MISSING means
 * that no reachable replica has intact copies of some rows. ERR_CLOSED means cancelled. */
int rebuild_state(const struct rebuild_options *o);

/* For rebuild.c: writes the rows of a partition into `to`, and brings them up to date. The log must
 * be pinned. */
int rebuild_partition(const struct rebuild_options *o, struct kv *to, partition_id p);

#endif
