/* check.h: `ops/check`: reads everything that a stopped node has stored and says what does not fit.
 *
 * Because of rule S1 state/ is exactly the state after C of each partition, so it must be
 * consistent by itself; the log after C must be decodable, without gaps, and join it (S8).
 *
 * Per partition: counters (exists, unseen, deleted, bytes, deleted bytes, uidnext, highestmodseq,
 * horizon, vanished rows) against flags, message and vanished rows; each message has its flags row
 * and the other way round, with the same size; sets of keywords name named slots; bodyrefs against
 * message rows; every body and shape that is referred to is complete or packed, every other one
 * is a candidate; live bytes of packs against locations; usage against mailboxes; nothing above an
 * account's number; ids below the partition's counters; no row that cannot be decoded or belongs to
 * no account; log and marks.
 *
 * A user's private data in a shared mailbox must refer only to existing messages, and no row may
 * belong to a mailbox that no longer exists. Object stores are not read. */
#ifndef STORAGE_CHECK_CHECK_H
#define STORAGE_CHECK_CHECK_H

#include "storage/datadir/db.h"

struct check_result {
	uint64_t findings;
	uint64_t accounts, mailboxes, messages, bodies, log_entries;
	uint64_t message_bytes;
};

/* Replicas of a partition that have the same `applied` position must have the same digest. */
struct partition_digest {
	struct log_pos applied; /* C; the seq is 0 if the partition is empty or unreadable. */
	uint64_t digest;        /* A hash of all rows, including the message bodies. */
};

/* `finding` is called with one line for people for each inconsistency. Negative only if it could
 * not be read at all. No thread of `db` may run. `digests` has one element for each partition. */
int check_db_digests(struct db *db, void (*finding)(void *data, const char *text), void *data,
		     struct check_result *ret, struct partition_digest *digests);
/* Does the same without returning the digests. For tests. */
int check_db(struct db *db, void (*finding)(void *data, const char *text), void *data,
	     struct check_result *ret);

#endif
