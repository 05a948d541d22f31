/* kv_file_private.h: what kv_file.c shares with the code that knows each file format. */
#ifndef STORAGE_KV_KV_FILE_PRIVATE_H
#define STORAGE_KV_KV_FILE_PRIVATE_H

#include "storage/base/buf.h"
#include "storage/kv/kv.h"
#include "storage/kv/kv_file.h"

struct file_scan {
	const struct kv_file *file;
	int fd;
	struct kv_pacer pacer;
	struct buf data;
};

/* Sets *ret to a range of the file, which is valid until the next call. Returns ERR_CORRUPT if the
 * range is unreadable or not inside the file, and ERR_CLOSED if the pacer cancels the scan. */
int file_scan_read(struct file_scan *s, uint64_t offset, uint64_t bytes, const uint8_t **ret);

/* These are in rocks_verify.c. */
int rocks_verify_table(struct file_scan *s);
int rocks_verify_blobs(struct file_scan *s);
int rocks_verify_manifest(struct file_scan *s);
/* Verifies only the header and the footer, without which RocksDB reads none of the blobs. */
int rocks_verify_blob_ends(struct file_scan *s);
typedef int (*blob_record_fn)(void *data, struct span key, uint64_t offset);
/* Calls `fn` for each record of a blob file, which may be truncated, and returns its first result
 * that is not 0. Returns ERR_CORRUPT if damage hides the remaining records. */
int rocks_blob_records(struct file_scan *s, blob_record_fn fn, void *data);
/* Works like rocks_blob_records(), but returns ERR_CORRUPT for a file that is not complete. */
int rocks_blob_keys(struct file_scan *s, blob_record_fn fn, void *data);
/* Verifies the record at `offset`, which must have this key, and decompresses its value. */
int rocks_blob_value(struct file_scan *s, uint64_t offset, struct span key, struct buf *ret);
/* Returns true if a partition of the table's filter includes that offset. */
bool rocks_table_has_filter_at(struct file_scan *s, uint64_t offset);
/* Calls `fn` with the start and the end of each range tombstone of a table. */
int rocks_table_tombstones(struct file_scan *s, kv_row_fn fn, void *data);

#endif
