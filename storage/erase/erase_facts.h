/* erase_facts.h: which partitions have deletions to erase. A pass needs that to spare the
 * compressed files in bulk/ and the items in aside/ of the others.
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
#ifndef STORAGE_ERASE_ERASE_FACTS_H
#define STORAGE_ERASE_ERASE_FACTS_H

#include "storage/base/ids.h"
#include "storage/bodies/bulk_sweep.h"
#include "storage/erase/erasure_file.h"

struct erase_facts; /* opaque */

/* `state` is loaded already, and outlives the result. Never NULL. */
struct erase_facts *erase_facts_new(const char *dir, const struct erasure_state *state);
void erase_facts_free(struct erase_facts *f);

/* Records how many deleted accounts the partition has. `has_deletion` means that the node has just
 * applied a record that deletes data of an account. */
void erase_facts_count(struct erase_facts *f, partition_id p, uint64_t deleted_accounts,
		       bool has_deletion);
/* Records a deletion of messages that must be erased. Its partition is unknown. */
void erase_facts_note_messages(struct erase_facts *f);
/* Records that the partition has gained or lost rows, which may belong to any deleted account. */
void erase_facts_suspect(struct erase_facts *f, partition_id p);
/* Records that the partition's deleted accounts cannot be counted. */
void erase_facts_note_unreadable(struct erase_facts *f, partition_id p);

/* Replaces *ret with the partitions whose compressed files have nothing to erase. */
void erase_facts_list_spared(const struct erase_facts *f, struct partition_set *ret);
/* Records that a whole pass has ended. It does not count for partitions that lack files, which may
 * be put back. */
void erase_facts_note_swept(struct erase_facts *f, const struct bulk_erasure *e);

/* ---- for erase_aside.h ---- */

bool erase_facts_has_copy(const struct erase_facts *f, unsigned partition);
/* Returns true if an item may contain a copy of the partition. */
bool erase_facts_had_copy(const struct erase_facts *f, unsigned partition);
bool erase_facts_has_deletion(const struct erase_facts *f, unsigned partition);
/* Records the current copies, and saves the file if necessary. */
void erase_facts_update(struct erase_facts *f, bool has_items);
/* Records that a pass has marked the items. */
void erase_facts_note_marked(struct erase_facts *f);

#endif
