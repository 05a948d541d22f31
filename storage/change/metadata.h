/* metadata.h: an account's annotations (RFC 5464), in memory like its names: all together they are
 * at most METADATA_ACCOUNT_MAX_BYTES, and METADATA_SCRIPTS_MAX_BYTES for Sieve scripts. Those of mailbox 0 are the account's own ("server
 * annotations"); a mailbox's special use stands in its row and not here.
 * Thread: the partition's loop. */
#ifndef STORAGE_CHANGE_METADATA_H
#define STORAGE_CHANGE_METADATA_H

#include "storage/base/bytes.h"
#include "storage/base/entry_name.h"

#include <glib.h>

enum { READER_OWNER = 0 }; /* whose are the owner's /private values, and all of /shared */

struct metadata_entry {
	uint64_t mailbox, reader;
	char *name; /* lower case */
	struct span value;
	uint64_t changed; /* the account's listseq after the op that set it */
	int64_t time;     /* as in MetadataRow */
};

struct metadata; /* opaque; NULL: none, which all functions take */

void metadata_free(struct metadata **m);
/* `entry` is copied; it takes the place of the one of the same name. */
void metadata_put(struct metadata **m, const struct metadata_entry *entry);
void metadata_remove(struct metadata *m, uint64_t mailbox, uint64_t reader, const char *name);
void metadata_remove_mailbox(struct metadata *m, uint64_t mailbox);

const struct metadata_entry *metadata_find(const struct metadata *m, uint64_t mailbox,
					   uint64_t reader, const char *name);
/* What one weighs, and all together in one room, as METADATA_ACCOUNT_MAX_BYTES counts. */
size_t metadata_weight(const char *name, size_t value_bytes);
size_t metadata_bytes(const struct metadata *m, enum entry_room room);
/* Where an annotation of this mailbox counts. */
enum entry_room metadata_room(uint64_t mailbox, const char *name);

/* A walk: by mailbox, reader, name. Nothing may change meanwhile. */
struct metadata_walk {
	GTreeNode *at;
};
struct metadata_walk metadata_from(const struct metadata *m, uint64_t mailbox);
/* NULL: that was the last. */
const struct metadata_entry *metadata_next(struct metadata_walk *w);

#endif
