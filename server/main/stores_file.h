/* stores_file.h: the file DIR/stores, which shows the backup tools and `tidemarkd --check` where
 * the packed bodies of a data directory are. Backups include it. It contains no secrets:
 *
 *	{"keep_days": 30 or null,
 *	 "options": {"after": "90d", ...},
 *	 "stores": {NAME: {"url", "region", "credentials", "ca", "drain"}},
 *	 "in_use": {NAME: the object with the store's identity, or ""}}
 *
 * `in_use` lists the stores in which this node's rows have live packs, including lost ones. Such a
 * store stays in `stores` when the configuration loses it. Release 0.12.0 wrote neither `options`
 * nor `in_use`.
 *
 * Thread: any that may block. The functions that write log their failures. */
#ifndef SERVER_MAIN_STORES_FILE_H
#define SERVER_MAIN_STORES_FILE_H

#include "server/config/config.h"

#include <jansson.h>

struct db;

/* Records the configuration in the directory `data`. Removes the file if no store remains. */
void stores_file_update(const char *data, const struct config *c);
/* Reads the rows of all packs, and records `in_use`. */
void stores_file_record_use(const char *data, const struct db *db);
/* Returns `in_use`, which is empty if it is unknown. The caller owns it. */
json_t *stores_file_use(const char *data);

#endif
