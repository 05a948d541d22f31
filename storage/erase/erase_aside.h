/* erase_aside.h: the part of an erasure pass that covers the items of aside.h (AS2).
 *
 * Passes also follow snapshots and rebuilds, so a pass concerns an item only if one of the item's
 * partitions
 *   - has had a deletion that no pass has erased yet, or
 *   - has no copy on this node any more, so that the node does not learn of its deletions (ER3).
 *     A node also has no copy while it fetches the one that replaces discarded changes, so those
 *     stay until a request or the deadline covers the time when they were set aside.
 *
 * A pass does not verify the store, so it deletes no item. It writes the time of the oldest
 * deletion to the file ITEM/unerased, and ends. The item blocks the erasure, but no further pass,
 * until the operator or aside_keeper.h deletes it.
 *
 * DIR/erasure-partitions has a line for each partition, for use after a restart: the
 * highest number of deleted accounts that was seen, "d" for a deletion that is not erased, and "c"
 * for a copy that an item may contain; "." means no. Without a valid line, every deletion counts as
 * not erased while the eraser has any pending.
 *
 * A last line has a character for each partition: "b" if its compressed files in bulk/ may have
 * chunks to erase, and otherwise ".". Releases before 0.15.0 drop that line. Without it, "b"
 * applies to each partition that has had a deletion.
 *
 * Thread: the eraser's. */
#ifndef STORAGE_ERASE_ERASE_ASIDE_H
#define STORAGE_ERASE_ERASE_ASIDE_H

#include "storage/base/ids.h"
#include "storage/bodies/bulk_sweep.h"
#include "storage/erase/erasure_file.h"
#include "storage/kv/aside.h"

struct erase_aside; /* opaque */

/* `dir` and `state`, which is loaded already, outlive the result. Never NULL. */
struct erase_aside *erase_aside_new(const char *dir, bool is_clustered,
				    const struct erasure_state *state);
void erase_aside_free(struct erase_aside *a);

/* Records how many deleted accounts the partition has. `has_deletion` means that the node has just
 * applied a record that deletes data of an account. */
void erase_aside_count(struct erase_aside *a, partition_id p, uint64_t deleted_accounts,
		       bool has_deletion);
/* Records a deletion of messages that must be erased. Its partition is unknown. */
void erase_aside_note_messages(struct erase_aside *a);
/* Records that the partition has gained or lost rows, which may belong to any deleted account. */
void erase_aside_suspect(struct erase_aside *a, partition_id p);
/* Records that the partition's deleted accounts cannot be counted. */
void erase_aside_note_unreadable(struct erase_aside *a, partition_id p);

/* Replaces *ret with the partitions whose compressed files have nothing to erase. */
void erase_aside_list_spared(const struct erase_aside *a, struct partition_set *ret);
/* Records that a whole pass has ended. It does not count for partitions that lack files, which may
 * be put back. */
void erase_aside_note_swept(struct erase_aside *a, const struct bulk_erasure *e);

/* Times are in unix seconds, and 0 means none. */
struct aside_backlog {
	int64_t outdated_since; /* of the oldest item that may miss deletions, and needs a pass */
	int64_t blocked_since;  /* the oldest deletion that a blocking item may contain */
	unsigned blocking[ASIDE_REASONS]; /* the numbers of those items */
};
/* Lists the items, and saves the file if necessary. Deletions up to the time `due_until` must be
 * erased now. */
struct aside_backlog erase_aside_update(struct erase_aside *a, int64_t due_until);
/* Marks the items that the pass concerns. Returns OK, ERR_NO_SPACE or ERR_IO. */
int erase_aside_step(struct erase_aside *a);
/* Returns true if an erasure waits for the item. */
bool erase_aside_is_marked(const struct aside_item *item);

#endif
