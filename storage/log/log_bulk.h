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

/* Reads which files the log refers to. `log` and `b` (may be NULL: chunks stand in log/) are the
 * caller's. On 0 *ret owns it. */
int log_bulk_open(struct kv *log, struct bulk *b, unsigned partitions, struct log_bulk **ret);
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

#endif
