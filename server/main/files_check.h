/* files_check.h: --check: certificates and keys that the configuration names are read as the server
 * will read them. Thread: main. */
#ifndef SERVER_MAIN_FILES_CHECK_H
#define SERVER_MAIN_FILES_CHECK_H

#include "server/config/config.h"

/* `name`: the configuration's file. ERR_BAD_INPUT: `errors` has a line for each file that keeps the
 * server from starting, "NAME:LINE:COLUMN: KEY: which file, and why". `warnings` gets such lines
 * for what clients will refuse. */
int files_check(const struct config *c, const char *name, struct buf *errors, struct buf *warnings);

#endif
