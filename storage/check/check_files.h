/* check_files.h: verifies the files of a stopped node themselves. The rows that check.h reads do
 * not cover the manifest, the marks, overwritten rows or the search index.
 *
 * Thread: main. */
#ifndef STORAGE_CHECK_CHECK_FILES_H
#define STORAGE_CHECK_CHECK_FILES_H

#include "storage/datadir/db.h"

/* `db` is the directory `dir`, opened read-only. Calls `finding` with a line for each problem, and
 * returns their number. */
uint64_t check_files(struct db *db, const char *dir, void (*finding)(void *data, const char *text),
		     void *data);

#endif
