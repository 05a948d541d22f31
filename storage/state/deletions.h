/* deletions.h: when data was deleted from state/. The flusher collects these times for the eraser
 * (storage/erase/eraser.h), which computes its deadlines from them. They are only in memory.
 *
 * Thread: any; a short mutex. */
#ifndef STORAGE_STATE_DELETIONS_H
#define STORAGE_STATE_DELETIONS_H

#include "proto/record.pb-c.h"
#include "storage/base/account_group.h"
#include "storage/base/ids.h"
#include "storage/base/limits.h"

#include <stdbool.h>
#include <stdint.h>

/* The rows of a deleted account outlive it by up to this time, so a copy of a partition or the
 * removal of a guest's rows may concern an account that was deleted this much earlier. */
enum { DELETION_LAG_SECONDS = GUEST_SWEEP_SECONDS + BODY_COLLECT_SECONDS };
/* An erasure deletes the history only this long after its retention, since it is stored by
 * hours. */
enum { HISTORY_ERASURE_LAG_SECONDS = 2 * 3600 };

/* What the flusher has applied of the records of packs (proto/cold.proto). */
struct packing_news {
	bool has_packs;
	bool has_packed_bodies; /* whose local chunks were deleted */
};

/* In unix seconds; 0 means that there was no such deletion. */
struct deletion_times {
	int64_t oldest_account; /* or push subscription */
	int64_t oldest_message, newest_message;
	int64_t oldest_guest; /* the removal of a deleted guest's rows; see deletions_add() */
	bool has_unknown_partitions; /* deletions_add_copy() */
	struct packing_news packing;
	group_set groups; /* of the deleted accounts; see deletions_announce() */
};

/* Returns the earlier of two times, of which 0 means none. */
static inline int64_t deletion_earlier(int64_t a, int64_t b)
{
	return a == 0 || (b != 0 && b < a) ? b : a;
}

/* Includes the record, which has the time `when`, if it deletes something. */
void deletion_times_add(struct deletion_times *t, const Tm__Record *r, int64_t when);

/* Rows that have left a partition, and may have belonged to an account that was deleted at `since`
 * or later. */
struct suspect_rows {
	int64_t since; /* 0: there are none */
	log_seq seq;   /* they were part of the state after this entry */
};

struct deletions; /* opaque */

struct deletions *deletions_new(unsigned partitions); /* never NULL */
void deletions_free(struct deletions **d);            /* accepts NULL, leaves NULL */

/* Records the groups of the accounts whose deletion is about to be written. Whoever has read its
 * rows thus finds the groups afterward. `d` may be NULL. */
void deletions_announce(struct deletions *d, partition_id p, group_set groups);
/* Records deletions that were written to a partition's rows by the entries that follow `after`.
 * Those of guests become suspect rows. `d` may be NULL. */
void deletions_add(struct deletions *d, partition_id p, log_seq after,
		   const struct deletion_times *t);
/* Records that a copy of a partition as of `seq` arrives or is deleted. 0: it has no rows. */
void deletions_add_copy_at(struct deletions *d, partition_id p, log_seq seq);
/* Records that rows of any partition and age were deleted. */
void deletions_add_copy(struct deletions *d);
/* Does the same for words of the search index. */
void deletions_add_index_copy(struct deletions *d);

/* Records that an operator has asked for the progress of an erasure. */
void deletions_note_poll(struct deletions *d);
/* Returns whether that was so recent that the operator may still be waiting. */
bool deletions_are_awaited(const struct deletions *d);

/* Returns and forgets the recorded times. Sets lost_account[p] for each partition in which an
 * account may have been deleted, and leaves the other elements unchanged. */
struct deletion_times deletions_take(struct deletions *d, bool *lost_account);
/* Returns and forgets the partition's suspect rows. */
struct suspect_rows deletions_take_suspects(struct deletions *d, partition_id p);
/* Returns and forgets the partition's announced groups. */
group_set deletions_take_groups(struct deletions *d, partition_id p);
/* Returns and forgets the news of packs. */
struct packing_news deletions_take_packing(struct deletions *d);

#endif
