/* erase_facts.h: which partitions have deletions to erase. A pass needs that to spare the
 * compressed files in bulk/ and the items in aside/ of the others.
 *
 * For bulk/, each group of a partition's accounts has a *mark*. It is set when an account of the
 * group is deleted, and whenever the group's number of deleted accounts has changed, so that no
 * crash, rebuild or restore can hide one. Any mark also sets that of GROUP_EVERYONE. A round
 * *claims* the marks before its collection, and its pass clears those that were not set again.
 *
 * DIR/erasure-partitions has a line for each partition, for use after a restart: the
 * highest number of deleted accounts that was seen, "d" for a deletion that is not erased, and "c"
 * for a copy that an item may contain; "." means no. Without a valid line, every deletion counts as
 * not erased while the eraser has any pending.
 *
 * The next line has a character for each partition: "b" if it has any mark, and otherwise ".".
 * Releases before 0.15.0 drop that line. Without it, "b" applies to each partition that has had a
 * deletion.
 *
 * A line follows for each partition with its marks and each group's number of deleted accounts, and
 * a last one with the XXH3 of those lines. Release 0.15.0 ignores and drops them. Without them, "b"
 * stands for all marks.
 *
 * Thread: the eraser's. */
#ifndef STORAGE_ERASE_ERASE_FACTS_H
#define STORAGE_ERASE_ERASE_FACTS_H

#include "storage/base/ids.h"
#include "storage/bodies/bulk_sweep.h"
#include "storage/erase/erasure_file.h"
#include "storage/state/store.h"

struct erase_facts; /* opaque */

/* `state` is loaded already, and outlives the result. Never NULL. */
struct erase_facts *erase_facts_new(const char *dir, const struct erasure_state *state);
void erase_facts_free(struct erase_facts *f);

/* Records how many deleted accounts the partition has. `has_deletion` means that the node has just
 * applied a record that deletes data of an account. */
void erase_facts_count(struct erase_facts *f, partition_id p, const struct account_counts *counts,
		       bool has_deletion);
/* Records a deletion of messages that must be erased. Its partition is unknown. */
void erase_facts_note_messages(struct erase_facts *f);
/* Call it before erase_facts_count() for a new copy whose later deletions are all marked. Its files
 * have no body of an earlier deleted account, except as an ownerless one. */
void erase_facts_note_new_copy(struct erase_facts *f, partition_id p,
			       const struct account_counts *counts);
/* Records that the partition has gained or lost rows, whose ownerless bodies may belong to any
 * deleted account. */
void erase_facts_suspect(struct erase_facts *f, partition_id p);
/* Records that the partition's rows are older than its files. */
void erase_facts_note_rollback(struct erase_facts *f, partition_id p);
void erase_facts_mark(struct erase_facts *f, partition_id p, group_set groups);

/* Claims the marks for a collection that begins now. A restart forgets that. */
void erase_facts_claim_marks(struct erase_facts *f);
/* Undoes that for GROUP_EVERYONE, because the collection has left recent uploads (ER6). */
void erase_facts_release_uploads(struct erase_facts *f);
/* Replaces *ret with the groups that have no mark, or whose mark is for the next round. */
void erase_facts_list_spared(const struct erase_facts *f, struct spared_groups *ret);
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
