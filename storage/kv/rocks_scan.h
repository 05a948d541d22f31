/* rocks_scan.h: an iteration over RocksDB that delivers exactly the rows of its range, or fails.
 * No other file may create an iterator.
 *
 * Before version 8.6, the code in RocksDB's MergingIterator that handles range tombstones loses
 * read errors (RocksDB's pull requests 11782 and 11786). It runs at the end of every table below
 * level 0, and at every row that a tombstone covers. After such an error the iterator continues
 * without the rest of that level, so it omits rows or returns old values, and reports success.
 * Lookups, and the compactions of version 7.8, do not run this code.
 *
 * Neither does an iterator that ignores range tombstones. Where there are none, that iterator
 * delivers the rows. Elsewhere it follows an ordinary iterator, reads the same blocks, and reports
 * their errors before a wrong row is delivered.
 *
 * Thread: any that may block. */
#ifndef STORAGE_KV_ROCKS_SCAN_H
#define STORAGE_KV_ROCKS_SCAN_H

#include "storage/kv/rocks.h"

struct rocks_scan {
	rocksdb_t *db;
	rocksdb_column_family_handle_t *handle; /* NULL: the default family */
	const rocksdb_snapshot_t *snapshot;     /* NULL: the newest state */
	const struct kv_range *range;           /* NULL: all rows */
	struct tombstones *tombstones;          /* NULL: they may be anywhere */
	unsigned family;                        /* for `tombstones` */
	bool fills_cache;
	bool is_descending;
};

/* Calls `fn` for each row until it returns something other than 0, and returns that. If a read
 * fails, it sets *err, which is for rocks_err(). */
int rocks_scan(const struct rocks_scan *s, kv_row_fn fn, void *data, char **err);

#endif
