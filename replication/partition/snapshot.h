/* snapshot.h: snapshots of a partition for a learner (rules S9, S10, R7), as its driver sees them:
 * partition*.c says when, this says how.
 *
 * In the flow, at the leader: MESSAGE_REQUEST -> snapshot_send() -> rows through a RocksDB snapshot
 * -> pieces -> bulk lane. At the learner: pieces -> snapshot_take() -> rows under a new generation
 * that nobody reads -> count and checksum -> partition_on_snapshot() -> replica -> out.install ->
 * snapshot_install() -> pointer, flush, log, old generation -> partition_on_installed().
 *
 * What is lost is sent again from where the learner says that it is; what is not of the learner's
 * present transfer is dropped. Either side holds a few MB in memory, however large the partition.
 * A transfer that breaks off leaves nothing behind, also after a crash: no later than at the next
 * start what it wrote is deleted.
 *
 * These are the driver's, called back here on the partition's loop, never from within a call of
 * this header (partition.h):
 *	partition_on_snapshot()    it has come whole, was verified and lies aside
 *	partition_on_no_snapshot() it will not come any more; what was there of it is gone
 *	partition_on_installed()   it is the state, and the base of the log; or all was dropped
 *
 * Thread: the partition's loop, if nothing else is said. */
#ifndef REPLICATION_PARTITION_SNAPSHOT_H
#define REPLICATION_PARTITION_SNAPSHOT_H

#include "replication/coordinator/coordinator.h"
#include "storage/base/ids.h"
#include "storage/kv/keys.h"

#include <stdint.h>

struct partition;
struct snapshot; /* what a partition has under way; NULL as long as nothing ever was */
struct transport_message;

/* ---- the leader's side ---- */

/* Stream a snapshot to `to` as `transfer`, or go on with it; one of another transfer ends. OK, or
 * ERR_BUSY: not just now, the learner's next request will come. */
int snapshot_send(struct partition *p, node_id to, uint64_t transfer);
/* End it, and what is held. snapshot_tick() does so when the learner is a follower, or none any
 * more, or we do not lead. */
void snapshot_send_end(struct partition *p);
/* The log's entries above it must be kept, from snapshot_send() to snapshot_send_end() (or until
 * the learner has said nothing for SNAPSHOT_SILENCE_SECONDS); UINT64_MAX: as far as a snapshot is
 * concerned, none. */
log_seq snapshot_hold(const struct partition *p);

/* ---- the learner's side ---- */

/* What came as `transfer` becomes the state. It waits until the partition's loads have ended; from
 * here to partition_on_installed() the driver submits nothing to log or flusher for this partition.
 * The flusher is told here: p->flush is registered for the new generation when it is installed, and
 * what was pending is dropped. OK; ERR_NOT_FOUND: no such transfer lies aside (any more), and
 * nothing will be called. A full disk only takes longer; partition_on_installed() gets ERR_IO when
 * the disk failed, ERR_CORRUPT when what was installed cannot be read. */
int snapshot_install(struct partition *p, uint64_t transfer);

/* ---- both ---- */

/* A message of one of the kinds above has come; it stays the caller's. */
void snapshot_take(struct partition *p, const struct transport_message *m);
/* Repeat what was lost, give up what is dead. Every REPLICA_TICK_MILLISECONDS. */
void snapshot_tick(struct partition *p, uint64_t now_ms);
/* Returns true if nothing is being sent, received or installed. */
bool snapshot_is_idle(const struct partition *p);
/* Percent of the transfer that is sent or received, about; -1: there is none. */
int snapshot_progress(const struct partition *p);

/* ---- no replica of this partition is wanted here any more ---- */

/* Delete all of it: rows, log and mark. As for snapshot_install(), the driver submits nothing until
 * partition_on_installed() comes, with position {0, 0} and the empty generation that a next life
 * begins with. ERR_BUSY: something is under way; ask again. */
int snapshot_drop(struct partition *p);

/* ---- life ---- */

/* Loops and workpools have ended: let go of what is the store's. Before db_close(). Thread: main.
 */
void snapshot_stop(struct partition *p);
/* Before partition_free(), and after snapshot_stop() and the inboxes. Accepts NULL, leaves NULL. */
void snapshot_free(struct snapshot **s);

#endif
