/* log_bulk.h: what the log has in bulk/. It puts the chunks of entries there, and says to which
 * files rows of log/ refer, so that these stay (rule BU2).
 *
 * Thread: the log writer, unless a function names another. */
#ifndef STORAGE_LOG_LOG_BULK_H
#define STORAGE_LOG_LOG_BULK_H

#include "storage/bodies/bulk.h"
#include "storage/kv/kv.h"
#include "storage/log/entry.h"

struct log_bulk; /* opaque */

/* `b` is the caller's; with NULL, chunks are stored in log/. Never NULL. */
struct log_bulk *log_bulk_new(struct bulk *b, unsigned partitions);
/* Takes note of a row that the log had at the start. Call it in the order of the entries. */
void log_bulk_found(struct log_bulk *lb, partition_id p, log_seq seq, struct span row);
void log_bulk_close(struct log_bulk **lb); /* accepts NULL, leaves NULL */

/* Returns true if the entry has a chunk that belongs in bulk/. */
bool log_bulk_takes(const struct log_bulk *lb, const struct log_entry *e);
/* Chooses the entry's `place`, if it has such a chunk. The file stays until log_bulk_put(). */
void log_bulk_place(struct log_bulk *lb, struct log_entry *e);
/* Writes the chunks that were placed, as bulk_write() does. Thread: the body writer. */
int log_bulk_write(struct log_bulk *lb);
/* Put the entry into a batch; its chunk, if it has one, was placed and written. */
void log_bulk_put(struct log_bulk *lb, struct kv_batch *to, struct log_entry *e);
/* The batch drops the entries of a partition up to this one. */
void log_bulk_drop(struct log_bulk *lb, partition_id p, log_seq up_to);
/* The entries after `last` were discarded. */
void log_bulk_cut(struct log_bulk *lb, partition_id p, log_seq last);
/* The batch is on the disk. */
void log_bulk_written(struct log_bulk *lb);

/* ---- for log_budget.h ---- */

/* Returns the oldest file that the entries after `seq` need, or UINT32_MAX. */
uint32_t log_bulk_file_after(const struct log_bulk *lb, partition_id p, log_seq seq);
/* Returns the last entry that needs one of the files up to this one, or 0. */
log_seq log_bulk_last_in(const struct log_bulk *lb, partition_id p, uint32_t file);
/* These implement bulk_log_bytes_from() and bulk_log_excess_file(). */
uint64_t log_bulk_bytes_from(const struct log_bulk *lb, uint32_t file);
uint32_t log_bulk_excess_file(const struct log_bulk *lb, uint64_t bytes);

#endif
