/* standby_reader.h: answers the reads of a standby that need the leader's disk: ENTRIES, ROWS and
 * CHUNK. Each has one frame. For a CHUNK that is GONE, `in_flight` means that an unreachable node
 * may still have it.
 *
 * Thread: the partition's loop; the reader runs on a read thread. */
#ifndef REPLICATION_STANDBY_STANDBY_READER_H
#define REPLICATION_STANDBY_STANDBY_READER_H

#include "proto/read.pb-c.h"
#include "storage/datadir/db.h"
#include "storage/state/row_stream.h"

#include <pthread.h>

struct reader;
struct repair_peers;

/* The snapshot that a standby is reading from a partition. Its owner zeroes it, and
 * initializes the lock. */
struct offered_snapshot {
	pthread_mutex_t lock;
	struct kv_snapshot *snapshot;
	struct pgen rows;
	struct log_pos position;
	uint64_t epoch, stream, used_ms;
	struct row_place previous, next; /* the last answer may have been lost */
};

/* Releases the snapshot if it has been unused for this long. It does not block. */
void offered_snapshot_expire(struct offered_snapshot *s, struct db *db, uint64_t idle_ms);

struct standby_reader_options {
	struct db *db;
	const struct repair_peers *peers; /* NULL on a standalone server */
	partition_id partition;
	const Tm__ReadStandby *read;       /* is copied */
	struct offered_snapshot *snapshot; /* outlives the reader */
	log_seq offered;                   /* SB1 */
	uint64_t epoch;                    /* of that entry */
	uint64_t version;                  /* of the entry read->seq; 0: not known in memory */
};

/* The caller owns the result (storage/read/reader.h). */
struct reader *standby_reader_new(const struct standby_reader_options *o);

/* Reads and verifies a chunk for the other site. `suffix` is its key without the generation.
 * `peers` are the other nodes of this site, or NULL. Returns ERR_UNAVAILABLE if one that may have
 * the only copy has not responded. Thread: any that may block. */
int standby_read_chunk(struct db *db, const struct repair_peers *peers, partition_id p,
		       ProtobufCBinaryData suffix, struct buf *ret);

#endif
