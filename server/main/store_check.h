/* store_check.h: the command of tidemarkd that examines a data directory without serving it. It
 * prints its results on stdout and returns the exit code. */
#ifndef SERVER_MAIN_STORE_CHECK_H
#define SERVER_MAIN_STORE_CHECK_H

#include <stdbool.h>

/* Implements --check-store. It prints one line for each inconsistency, and then the totals. With
 * `digests`, a line "digest PARTITION SEQ VERSION HASH" for each partition that has rows precedes
 * the totals. */
int store_check(const char *dir, bool digests);

#endif
