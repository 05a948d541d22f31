/* store_check.h: the commands of tidemarkd that examine a data directory without serving it. Each
 * prints its results on stdout and returns the exit code. */
#ifndef SERVER_MAIN_STORE_CHECK_H
#define SERVER_MAIN_STORE_CHECK_H

#include <stdbool.h>

/* Implements --check-store. It prints one line for each inconsistency, and then the totals. With
 * `digests`, a line "digest PARTITION SEQ VERSION HASH" for each partition that has rows precedes
 * the totals. */
int store_check(const char *dir, bool digests);

/* Implements --verify-copy (storage/backup/copy_verify.h). It reads lines "OFFSET NAME" from stdin,
 * up to an empty line. During the work it prints lines "read BYTES", and waits for an empty line
 * after each, so that the caller can limit the speed. At the end it prints "intact NAME", "damaged
 * NAME" or "unverified NAME" for each file. */
int store_verify_copy(const char *dir);

#endif
