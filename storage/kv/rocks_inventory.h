/* rocks_inventory.h: compares the tables and blob files that a store's manifest lists with those in
 * its directory.
 *
 * A crash leaves unlisted files, but never missing ones. A manifest that has lost records leaves
 * unlisted files, and may list files that a later compaction has deleted.
 *
 * Thread: any that may block. */
#ifndef STORAGE_KV_ROCKS_INVENTORY_H
#define STORAGE_KV_ROCKS_INVENTORY_H

#include "storage/kv/kv.h"
#include "storage/kv/kv_file.h"

/* A file's number is 0 if there is no such file. */
struct rocks_inventory {
	struct kv_file manifest;
	uint64_t newest_listed;
	size_t missing_count;
	struct kv_file oldest_missing_table;
	struct kv_file newest_unlisted;
};

/* `kv` comes from kv_rocksdb_open(). Returns OK, ERR_IO or ERR_NO_MEMORY (no free descriptor). */
int rocks_inventory_take(struct kv *kv, struct rocks_inventory *ret);
/* Calls `fn` with the keys in the unlisted blob files, until it returns a positive number. Files
 * that are incomplete or damaged are skipped. */
void rocks_inventory_unlisted_keys(struct kv *kv, kv_row_fn fn, void *data);

/* Reads the name of the manifest from DIR/CURRENT. Returns ERR_NOT_FOUND if there is no CURRENT,
 * ERR_CORRUPT if it contains no such name, or ERR_IO. */
int rocks_manifest_name(const char *dir, char ret[static KV_FILE_NAME_BYTES]);
/* Returns true if the file has rows, judging by its name. */
bool rocks_file_has_rows(const char *name);

#endif
