/* flusher_replace.h: the flusher's part in rebuilding state/. Only the flusher knows how far each
 * partition's rows go when the partition row itself is unreadable.
 *
 * Thread: any that may block. */
#ifndef STORAGE_STATE_FLUSHER_REPLACE_H
#define STORAGE_STATE_FLUSHER_REPLACE_H

#include "storage/state/flusher.h"

/* Sets *ret to the last entry of the partition that is in state/. Returns false if the flusher
 * does not write this partition, or has given it up. */
bool flusher_position(struct flusher *fl, partition_id p, log_seq *ret);

/* Takes a snapshot of state/ and sets *ret_seq to the last entry of the partition that it includes.
 * The caller releases the snapshot. Returns ERR_CORRUPT or ERR_IO if that entry is not known. */
int flusher_snapshot(struct flusher *fl, struct pgen p, struct kv_snapshot **ret, log_seq *ret_seq);

/* Brings *next, which holds the rows of all partitions, up to date from the log, and makes it
 * state/ (see kv_replace()). A partition that is further in *next than in state/ is given up, so
 * that its owner starts it again from the disk. After an error nothing has changed. ERR_BUSY means
 * that a backup is holding the flusher. */
int flusher_replace(struct flusher *fl, struct kv **next);

#endif
