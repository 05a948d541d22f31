/* standby_copy.h: the standby's copy of all partitions, which moves from point to point (SB4).
 *
 * In the flow: puller -> [log or staged snapshot -> DIR/standby-point] -> flusher.
 *
 *   SBC1  While the state has a point, each partition's rows end at or before it, and its log
 *        reaches it. A start verifies this, and truncates the logs there.
 *   SBC2  The snapshots of a point are installed in one write. Meanwhile the state has both points,
 *        and a start chooses the one that the rows belong to.
 *
 * Thread: the puller's. All functions may block. */
#ifndef REPLICATION_STANDBY_STANDBY_COPY_H
#define REPLICATION_STANDBY_STANDBY_COPY_H

#include "replication/standby/standby_epochs.h"
#include "replication/standby/standby_rules.h"
#include "replication/standby/standby_staging.h"

#include <semaphore.h>

struct scrubber;

struct copied_partition {
	struct log_write write; /* first */
	struct standby_copy *copy;
	struct entries writing;
	struct flush_partition flush;
	log_seq applied; /* the last entry that the flusher has got */
	uint64_t adopted;
	bool needs_snapshot;
	enum { ROWS_INTACT, ROWS_DAMAGED, ROWS_ABANDONED } rows;
	struct staging *staging; /* NULL unless that snapshot has been requested */
};

struct standby_copy {
	struct db *db;
	const char *dir;
	struct scrubber *scrubber; /* may be NULL */
	unsigned count;
	struct copied_partition *partitions;
	/* The last entry that each partition has received, in its log or its snapshot. Both are 0
	 * while it waits for a snapshot. */
	struct log_pos *held;
	uint64_t *sums;

	const Tm__StandbyState *state; /* as on the disk; in `arena` */
	struct arena arena;
	sem_t written;
	unsigned writes; /* in flight */
};

/* Starts `db`, and brings it to the stored point. The caller has set the first three fields of the
 * zeroed struct. Even after an error, it calls standby_copy_stop(), db_close() and
 * standby_copy_free(), in this order. */
int standby_copy_start(struct standby_copy *c);
void standby_copy_stop(struct standby_copy *c);
void standby_copy_free(struct standby_copy *c);

/* SB5: finds the last entry of each partition after a start. It leaves out those whose rows are
 * unreadable, and all during a resync. */
int standby_copy_find_epochs(struct standby_copy *c, struct epoch_pos *ret);

/* Replaces c->state durably. `next` may point into it. */
int standby_copy_save(struct standby_copy *c, const Tm__StandbyState *next);

/* Takes the entries that follow c->held. The caller then calls standby_copy_sync(), before it
 * passes more for the same partition. */
int standby_copy_take_entries(struct standby_copy *c, const Tm__StandbyAnswer *answer);
int standby_copy_sync(struct standby_copy *c);

/* Makes the partition wait for a new snapshot. */
void standby_copy_need_snapshot(struct standby_copy *c, unsigned partition);
/* Creates the partition's staging. Returns ERR_BUSY if a rebuild must come first. */
int standby_copy_stage(struct standby_copy *c, unsigned partition);
int standby_copy_take_rows(struct standby_copy *c, const Tm__StandbyAnswer *answer);

/* Moves to the point if everything for it has arrived, and otherwise returns ERR_MISSING. */
int standby_copy_advance(struct standby_copy *c, Tm__SyncPoint *point, int64_t asked_ms);
/* Requests snapshots of the partitions that the flusher has given up and, if `reads_rows`, of
 * those with unreadable rows. It abandons their data, so the main site must have just responded. */
void standby_copy_find_damage(struct standby_copy *c, bool reads_rows);
/* Writes the point into the rows, durably. Returns ERR_MISSING if the copy is incomplete. */
int standby_copy_settle(struct standby_copy *c);

#endif
