/* stores_file.h: the file DIR/stores, which shows the backup tools where the packed bodies of a
 * data directory are. Backups include it. It contains no secrets:
 *
 *	{"keep_days": 30 or null, "stores": {NAME: {"url", "region", "credentials", "ca"}}}
 *
 * Thread: main. */
#ifndef SERVER_MAIN_STORES_FILE_H
#define SERVER_MAIN_STORES_FILE_H

#include "server/config/config.h"

/* Writes the file in the directory `data`, or removes it if `c` has no stores. Logs a failure. */
void stores_file_update(const char *data, const struct config *c);

#endif
