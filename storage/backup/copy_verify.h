/* copy_verify.h: verifies files of a copy of a data directory (data_copy.h) by the checksums that
 * were computed when the data was first written. A hash that a backup computes while it copies a
 * file cannot reveal damage that the file already had.
 *
 * The copy is not changed, so its files may be links into a backup. Thread: any that may block. */
#ifndef STORAGE_BACKUP_COPY_VERIFY_H
#define STORAGE_BACKUP_COPY_VERIFY_H

#include "storage/kv/kv_file.h"

enum copy_verdict {
	COPY_UNVERIFIED, /* The file that holds its checksums is damaged. */
	COPY_INTACT,
	COPY_DAMAGED,
};

struct copy_file {
	char name[KV_FILE_NAME_BYTES]; /* for example "state/000012.sst" */
	uint64_t from;                 /* In bulk/, chunks before this offset are skipped. */
	enum copy_verdict verdict;
};

/* Sets the verdict of each file. A file of a kind that has no checksums counts as intact. In bulk/,
 * only the chunks that the copy's rows refer to are verified. Returns OK, ERR_CLOSED if the pacer
 * has cancelled the work, or ERR_NO_MEMORY. */
int copy_verify(const char *dir, struct copy_file *files, size_t count, struct kv_pacer pacer);

#endif
