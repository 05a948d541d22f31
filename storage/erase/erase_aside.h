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
 * Thread: the eraser's. */
#ifndef STORAGE_ERASE_ERASE_ASIDE_H
#define STORAGE_ERASE_ERASE_ASIDE_H

#include "storage/erase/erase_facts.h"
#include "storage/kv/aside.h"

struct erase_aside; /* opaque */

/* `dir` and `state`, which is loaded already, outlive the result. Never NULL. */
struct erase_aside *erase_aside_new(const char *dir, bool is_clustered,
				    const struct erasure_state *state);
void erase_aside_free(struct erase_aside *a);

/* Returns the facts by which it judges the items. They live as long as `a`. */
struct erase_facts *erase_aside_facts(const struct erase_aside *a);

/* Times are in unix seconds, and 0 means none. */
struct aside_backlog {
	int64_t outdated_since; /* of the oldest item that may miss deletions, and needs a pass */
	int64_t blocked_since;  /* the oldest deletion that a blocking item may contain */
	unsigned blocking[ASIDE_REASONS]; /* the numbers of those items */
};
/* Lists the items, and saves the facts if necessary. Deletions up to the time `due_until` must be
 * erased now. */
struct aside_backlog erase_aside_update(struct erase_aside *a, int64_t due_until);
/* Marks the items that the pass concerns. Returns OK, ERR_NO_SPACE or ERR_IO. */
int erase_aside_step(struct erase_aside *a);
/* Returns true if an erasure waits for the item. */
bool erase_aside_is_marked(const struct aside_item *item);

#endif
