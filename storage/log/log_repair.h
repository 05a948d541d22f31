/* log_repair.h: what the repair of damaged data needs from the log.
 *
 * A running node can repair its log alone. It has each partition's bounds in memory, and it needs
 * an entry only until the entry's rows are on disk in state/.
 *
 * Thread: one at a time, which is not the log writer. */
#ifndef STORAGE_LOG_LOG_REPAIR_H
#define STORAGE_LOG_LOG_REPAIR_H

#include "storage/log/log.h"

/* Reads the bounds of a partition's log from its files. Returns OK, ERR_CORRUPT or ERR_IO. */
int log_stored_bounds(struct log *l, partition_id p, struct log_bounds *ret);

/* Sets *ret to the version of an entry, without reading its chunk. Errors: as log_read(). */
int log_stored_version(struct log *l, partition_id p, log_seq seq, uint64_t *ret);
/* Works like log_read(), but also delivers entries whose chunk in bulk/ is unreadable. During such
 * a call of `fn`, *is_lost is true, the chunk is zeros, and only its place may be used. */
int log_read_despite_loss(struct log *l, partition_id p, log_seq from, bool *is_lost,
			  int (*fn)(void *data, struct log_entry **e), void *data);

/* Keeps the entries after `seq` in the log: a truncation that goes further is skipped. UINT64_MAX
 * releases them. */
void log_pin(struct log *l, partition_id p, log_seq seq);

/* The next two functions hand a job to the log writer. No earlier job may be in progress. */

/* Writes the bounds of a partition's log again, from memory. */
void log_repair_bounds(struct log *l, partition_id p);
/* Performs one step of kv_renew(). */
void log_repair_segments(struct log *l, uint32_t last);
/* Returns the result of the last job, or ERR_BUSY while the job is in progress. */
int log_repair_result(const struct log *l);

#endif
