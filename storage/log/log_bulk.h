/* log_bulk.h: what the log has in bulk/. It puts the chunks of entries there, and says to which
 * files rows of log/ refer, so that these stay (rule BU2).
 *
 * Thread: the log writer. */
#ifndef STORAGE_LOG_LOG_BULK_H
#define STORAGE_LOG_LOG_BULK_H

#include "storage/kv/bulk.h"
#include "storage/kv/kv.h"
#include "storage/log/entry.h"

struct log_bulk; /* opaque */

/* Reads which files the log refers to. `log` and `b` (may be NULL: chunks stand in log/) are the
 * caller's. On 0 *ret owns it. */
int log_bulk_open(struct kv *log, struct bulk *b, unsigned partitions, struct log_bulk **ret);
void log_bulk_close(struct log_bulk **lb); /* accepts NULL, leaves NULL */

/* Put the entry into a batch; its chunk, if it has one, with log_bulk_write(). */
void log_bulk_put(struct log_bulk *lb, struct kv_batch *to, struct log_entry *e);
/* The batch drops the entries of a partition up to this one. */
void log_bulk_drop(struct log_bulk *lb, partition_id p, log_seq up_to);
/* The entries after `last` were discarded. */
void log_bulk_cut(struct log_bulk *lb, partition_id p, log_seq last);
/* Before the batch is written: as bulk_write(). */
int log_bulk_write(struct log_bulk *lb);
/* The batch is on the disk. */
void log_bulk_written(struct log_bulk *lb);

#endif
