/* copy_verify.h: verifies a copy of a data directory (data_copy.h) by the checksums that were
 * computed when the data was first written, and against its rows. A hash that a backup computes
 * while it copies a file reveals neither damage that the file already had, nor a missing file.
 *
 * An incremental backup cannot read all its mail again. It is complete if the following hold:
 *
 *   CV1  Each file that the manifest lists exists, and has passed a verification, now or earlier.
 *   CV2  Each place that a message needs lies within a file of bulk/, and has passed one too.
 *   CV3  The rows of each partition reach the position that the running node has put into `marks`.
 *   CV4  The row of no pack records a lost body. The object stores are not asked.
 *
 * For CV2, it reads the places of the new files, and compares the sizes of the others with their
 * counts (bulk_index.h). Only if one of these fails are the messages walked, in order to name the
 * unreadable ones.
 *
 * Thread: any that may block. */
#ifndef STORAGE_BACKUP_COPY_VERIFY_H
#define STORAGE_BACKUP_COPY_VERIFY_H

#include "storage/backup/copy_store.h"

#include <glib.h>
#include <jansson.h>

enum copy_verdict {
	COPY_UNVERIFIED, /* The file that holds its checksums is damaged. */
	COPY_INTACT,
	COPY_DAMAGED,
	COPY_ABSENT, /* The rows need it. */
};

struct copy_file {
	char name[KV_FILE_NAME_BYTES]; /* for example "state/000012.sst" */
	uint64_t from;                 /* In bulk/, chunks before this offset are not read. */
	enum copy_verdict verdict;
};

struct copy_verification {
	const struct copy_store *copy; /* only `dir` is set if the store cannot be opened */
	struct kv_pacer pacer;
	bool reads_all; /* each message is read, whatever the files' verdicts are */
	GArray *files;  /* struct copy_file */
	GArray *gaps;   /* receives the bulk_place of each unreadable chunk that a message needs */
};

/* Sets the verdict of each file, and appends the files that are absent or too short. A file of a
 * kind that has no checksums counts as intact. In bulk/, only the chunks that messages need are
 * verified. *ret_missing lists the unreadable messages as body_survey_run() does, and belongs to
 * the caller; it is NULL if the rows could not all be examined. Returns OK, ERR_CLOSED if the pacer
 * has cancelled the work, or ERR_NO_MEMORY. */
int copy_verify(const struct copy_verification *v, json_t **ret_missing);

#endif
