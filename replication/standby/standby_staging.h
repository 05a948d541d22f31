/* standby_staging.h: a snapshot that a standby receives under a generation of its own (S9), and
 * then advances with the entries that follow it, until it can be installed (SB4).
 *
 * Entries that arrive during the transfer wait in memory, so the leader need not retain them.
 *
 * Thread: the puller's. */
#ifndef REPLICATION_STANDBY_STANDBY_STAGING_H
#define REPLICATION_STANDBY_STANDBY_STAGING_H

#include "proto/read.pb-c.h"
#include "storage/datadir/db.h"
#include "storage/log/entries.h"
#include "storage/state/row_stream.h"

struct staging {
	struct db *db;
	struct row_sink sink;
	uint64_t stream, offset;
	log_seq first_seq; /* of the snapshot, once `offset` is above 0 */
	bool has_last_piece;
	uint64_t checksum; /* of the stream, once that piece has arrived */
	struct row_place verified;
	bool is_received;         /* and verified */
	struct entries queued;    /* not yet in its rows */
	group_set deleted_groups; /* of the accounts that those entries have deleted */
};

/* The caller has drawn the generation, and owns the result. */
struct staging *staging_new(struct db *db, struct pgen to);
/* Leaves the rows in the store. Accepts NULL, leaves NULL. */
void staging_free(struct staging **s);

/* These take the next answer to a ROWS read, or the next entries, which they remove from the list.
 * After an error, the snapshot is useless. */
int staging_take_rows(struct staging *s, const Tm__StandbyAnswer *answer);
int staging_take_entries(struct staging *s, struct entries *entries);
/* Compares the next part of the rows with the stream. During one call for a whole large partition,
 * the main site would release its other snapshots. An error means the same as above. */
int staging_verify(struct staging *s);
/* Ends the current file of bodies, for which an erasure would wait. The transfer can continue. */
int staging_pause(struct staging *s);

static inline bool staging_is_verifying(const struct staging *s)
{
	return s->has_last_piece && !s->is_received;
}

/* Returns true if the rows include everything that was taken. */
static inline bool staging_is_ready(const struct staging *s)
{
	return s->is_received && s->queued.count == 0;
}

#endif
