/* merge.h: one data directory of what several nodes of a cluster had. With more nodes than copies
 * none has every partition, so that all are lost comes back only from the copies of several.
 *
 * In the flow: data_copy.h of each node -> ops/backup -> ops/restore -> [merge], one after the
 * other -> server/main/restored.h -> a node that is alone, or the first of a new cluster.
 *
 * Of each partition the state that is furthest counts: by C, which says more than the time of a
 * backup. What the logs have behind it counts as committed, as in copies that were brought to a
 * later moment (changes.h). It is written under a generation of its own (rule S9); what no pointer
 * names any more goes at the next start. Rows are not read back: what a failure leaves is not used.
 *
 * Thread: main; neither of the two is started. */
#ifndef STORAGE_BACKUP_MERGE_H
#define STORAGE_BACKUP_MERGE_H

#include "storage/datadir/db.h"

enum merged_what {
	MERGED_KEPT,       /* `from` has no later state of it */
	MERGED_TAKEN,      /* it is that of `from` now */
	MERGED_UNREADABLE, /* `from` has a later one, but it is damaged: what there was stays */
	MERGED_EMPTY,      /* neither has anything: there was nothing, or another node has it */
};
const char *merged_name(enum merged_what m);

struct merged {
	partition_id partition;
	enum merged_what what;
	struct log_pos here;  /* C in `to` now */
	struct log_pos there; /* C in `from`; {0, 0} if that cannot be read */
};

/* `told` of each partition, one after the other. Errors are those of `to`, or ERR_BAD_INPUT: they
 * are not of one cluster; then `why` has a line for people. */
int merge_all(struct db *to, struct db *from, void (*told)(const struct merged *m),
	      struct buf *why);

/* Copies the rows of one partition into `to`, which lacks it, durably. `from` may be
 * started, but nothing may write to that partition. `check` is called between the pieces, and ends
 * the copy with its error. ERR_CORRUPT: a row is unreadable. Thread: any that may block. */
int merge_partition(struct db *to, struct db *from, partition_id p, int (*check)(void *data),
		    void *data);

#endif
