/* aside.h: data that the node no longer uses, but that may hold the only copy of a message.
 *
 *	DIR/aside/SECONDS-REASON[-pPARTITION]/   one item: a directory with any files
 *
 * Code that replaces or discards data on the word of something unverified moves that data here
 * instead of deleting it. The node never reads an item; the operator does.
 *
 * Invariants:
 *   AS1  An item is deleted only if its replacement was verified, if its space is needed, or by the
 *        operator. A protected item gives up its space only for its replacement, so discarded
 *        changes never do.
 *   AS2  An erasure does not end while an item may contain data of the erased account.
 *
 * The functions return OK, ERR_NO_SPACE or ERR_IO. Thread: any that may block. */
#ifndef STORAGE_KV_ASIDE_H
#define STORAGE_KV_ASIDE_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum aside_reason {
	ASIDE_REPLACED,  /* files of a damaged store, until its replacement is verified */
	ASIDE_DISCARDED, /* committed changes that the partition's leader does not have */
};
enum { ASIDE_REASONS = ASIDE_DISCARDED + 1 };

/* The partition of an item that may contain data of any partition. */
enum { ASIDE_ALL_PARTITIONS = -1 };

struct aside_item {
	char path[PATH_MAX];
	enum aside_reason reason;
	int32_t partition;
	int64_t created; /* in unix seconds */
};

/* Returns the word that is used in an item's name and in metrics. */
const char *aside_reason_name(enum aside_reason reason);

/* Creates an empty item in the data directory `dir`, durably. The caller writes or renames files
 * into ret->path and syncs them before it gives up the originals. */
int aside_create(const char *dir, enum aside_reason reason, int32_t partition,
		 struct aside_item *ret);
/* Gives the item the file or directory DIR/NAME under the same name, durably. Files are
 * hard-linked if possible, so their owner must not overwrite them afterwards. A name that does not
 * exist is no error. */
int aside_link(const struct aside_item *item, const char *dir, const char *name);
/* Records durably that the item may have acknowledged mail which the node's store lacks. */
int aside_protect(const struct aside_item *item);
/* Returns true after aside_protect(), for all discarded changes, and in case of doubt. */
bool aside_is_protected(const struct aside_item *item);
/* Lists all items, the oldest first. The caller frees *ret. */
int aside_list(const char *dir, struct aside_item **ret, size_t *ret_count);
/* Returns the total size of the item's files, as far as they can be listed. */
uint64_t aside_size(const struct aside_item *item);
/* Deletes an item, durably. An item that no longer exists is no error. */
int aside_remove(const struct aside_item *item);

#endif
