/* eraser.h: removes deleted accounts, and optionally deleted messages, from all files of this node
 * before a deadline.
 *
 * In the flow: flusher -> deletions.h -> [pending deletions -> round] -> files without them. Each
 * node works on its own. A round starts when the oldest pending deletion has used half of its
 * deadline, or on request, and serves all pending deletions:
 *
 *   1  Collection. The leader of each partition that has rows here deletes the remaining rows of
 *      deleted accounts (server/jobs/erase_sweep.h), and this node applies those deletions.
 *   2  The pass, if a deletion is pending: erase_pass.h rewrites the files.
 *
 * Invariants:
 *   ER1  A deletion stays pending until a pass that started after its collection has ended.
 *   ER2  A deletion whose time is unknown is due immediately. Each start compares the partitions'
 *        numbers of deleted accounts with erasure_file.h, so a crash, a restore or an earlier
 *        release cannot hide a deletion.
 *   ER3  A copy of a partition that is replaced or no longer updated counts as a deletion at the
 *        time when it was last in sync, because it may have missed one.
 *   ER4  A copy that arrives or is deleted, and the removal of a guest, count as a deletion
 *        DELETION_LAG_SECONDS ago, unless their rows are newer than a known collection. After a
 *        request, the collection therefore also includes the partitions that are elsewhere, so that
 *        later moves do not reopen the request.
 *   ER5  A leader's search index may still contain an account that its rows no longer do, so an
 *        imported index always reopens a recent request. While an operator waits for an erasure, a
 *        learner therefore builds its own.
 *   ER6  A collection that starts late for a request, as after a restart or on a new node, covers
 *        only the deletions up to that request. It would otherwise wait again for uploads and
 *        results that began since. The time of the request then stays pending, for later deletions.
 *
 * Thread: any, unless stated otherwise. The eraser has a thread of its own, and owns that of
 * sweeper.h. */
#ifndef STORAGE_ERASE_ERASER_H
#define STORAGE_ERASE_ERASER_H

#include "storage/base/ids.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct aside_keeper;
struct data_copy;
struct db;
struct eraser; /* opaque */
struct scrubber;

struct erasure_settings {
	int64_t deadline_seconds; /* 0: rounds start only on request */
	bool includes_messages;
	uint64_t bytes_per_second;
};

/* Returns for how long the account history, which quotes messages, may be kept. 0: no limit. */
int64_t erasure_history_seconds(const struct erasure_settings *s);

/* ---- life; thread: main ---- */

/* The arguments stay valid until eraser_stop(), and the last two until db_close(). `protocol` is
 * the version for which the cluster is finalized. Never NULL. */
struct eraser *eraser_new(struct db *db, struct data_copy *copy, struct scrubber *scrubber,
			  const char *dir, const _Atomic unsigned *protocol);
void eraser_configure(struct eraser *e, const struct erasure_settings *s);
/* Starts the thread, after db_start(). OK or ERR_IO. */
int eraser_start(struct eraser *e);
/* Ends the thread, before db_close(). Accepts NULL. */
void eraser_stop(struct eraser *e);
/* After db_close(). Accepts NULL, leaves NULL. */
void eraser_free(struct eraser **ret);

/* ---- collection ---- */

/* Returns the number of the round that waits for the partition's leader, or 0. */
uint64_t eraser_awaits_leader(struct eraser *e, partition_id p);
/* The leader has deleted the rows in the log entries up to `seq`. */
void eraser_leader_is_done(struct eraser *e, partition_id p, uint64_t round, log_seq seq);
/* The leader did not answer. The round may then stop waiting for partitions that are elsewhere. */
void eraser_leader_is_silent(struct eraser *e, partition_id p);
/* Returns the age of the newest deletions that the current collection must cover. */
uint32_t eraser_collection_seconds(const struct eraser *e);

/* ---- for the partitions; these accept NULL ---- */

/* This node's replica is in sync at this moment (ER3). */
void eraser_note_in_sync(struct eraser *e, partition_id p);
/* Returns whether a round waits for this node's copy of the partition to catch up or be dropped. */
bool eraser_awaits_replica(const struct eraser *e, partition_id p);
/* Returns the last log entry that must no longer be retained for absent replicas, or 0. */
log_seq eraser_log_limit(const struct eraser *e, partition_id p);
/* Returns whether that limit also applies to the log that is retained for a standby. */
bool eraser_is_urgent(const struct eraser *e);
/* Implements sweeper_log_releases(). */
uint64_t eraser_log_releases(const struct eraser *e);

/* ---- for operators ---- */

/* Returns the keeper of DIR/aside, which runs on the eraser's thread. */
struct aside_keeper *eraser_aside_keeper(const struct eraser *e);

struct erasure_answer {
	bool is_done;
	const char *activity; /* a constant text for people */
};
/* Requests the erasure of everything that was deleted before this id was made (erasure_id.h), and
 * returns its progress. A restart does not forget the request. */
struct erasure_answer eraser_request(struct eraser *e, uint64_t id);
/* Stores the ids of up to `max` finished requests, the newest first, and returns their number. */
size_t eraser_list_done(struct eraser *e, uint64_t *ret, size_t max);

struct eraser_figures {
	int64_t oldest_deletion; /* that is not erased, in unix seconds; 0: none */
	int64_t deadline_seconds;
	bool is_running;
	unsigned blocking_items; /* in DIR/aside; see erase_aside.h */
	uint64_t passes, written_bytes;
};
struct eraser_figures eraser_figures(struct eraser *e);

#endif
