/* changes.h: what came between two copies of a data directory, so that it can be brought to any
 * moment between them: the entries of all logs behind those that the earlier copy has.
 *
 * A file: the line "tidemark-changes 1", then for each entry, by partition and place
 * (big-endian): partition (2) | place (8) | bytes (4) | the entry as it stands in log/ (log_row.h).
 * Large chunks stand in bulk/: the files that the later copy has there are needed as well. */
#ifndef STORAGE_BACKUP_CHANGES_H
#define STORAGE_BACKUP_CHANGES_H

#include "storage/datadir/db.h"

/* The entries behind from[p], up to to[p], of each partition p. ERR_NOT_FOUND: the log has not kept
 * them all, and there is no file. Thread: any. */
int changes_write(struct db *db, const struct log_pos *from, const struct log_pos *to,
		  const char *path);

struct replay_limit {
	int64_t until;            /* unix seconds, by the clocks of the leaders; inclusive */
	const partition_id *only; /* NULL: all partitions */
	uint64_t last_entry;      /* of the partition `only`; inclusive. 0: no limit */
};

/* Applies to a database that is not started what such a file has behind C, up to the limit. It
 * becomes rows, so that it can be verified without a start. On failure `why` has a line for people,
 * and the data directory is of no use. Thread: main. */
int changes_replay(struct db *db, const char *path, struct replay_limit limit, struct buf *why);
/* What was replayed becomes rows at once, for who reads them without a start. Thread: main. */
int changes_settle(struct db *db, partition_id p, struct db_partition *ret);
/* Settles all partitions and empties their logs, so that a new replica gets the rows instead of the
 * entries. Thread: main. */
int changes_forget_log(struct db *db);

typedef int changes_entry_fn(partition_id p, struct log_pos at, const Tm__LogEntry *entry);
/* Calls `fn` for each entry of such a file, and stops at its first error. It needs no data
 * directory, so large chunks consist of zeros. Thread: any. */
int changes_each(const char *path, changes_entry_fn *fn);

#endif
