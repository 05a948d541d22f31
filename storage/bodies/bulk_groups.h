/* bulk_groups.h: the rows that record whose bodies a compressed file has (account_group.h). They
 * follow the places in KV_PLACES, are not replicated, and are deleted with their generation:
 *
 *	ff (8 times) 04 GENERATION FILE   a *label*: the file's group (1). Without one, the file is
 *	                                  everyone's
 *	ff (8 times) 05 KEY               the body with this first chunk is *shared*: several
 *	                                  accounts have had it, even if they have expunged it since
 *
 * Invariants:
 *   BG1  if a place is in a file with a label, no account of another group refers to its body. The
 *        batch that adds such a reference also records that the body is shared, and deletes the
 *        labels of its files. A mover checks that record when it writes a place.
 *   BG2  a label is written only with the file's first places, so one that is deleted never
 *        returns.
 *   BG3  the first label locks out the releases that would not maintain BG1.
 *
 * A snapshot has none of these rows, so its receiver knows only the current owners.
 *
 * `state` is the store below kv_bulk.h, and the batches are its own. Thread: any that may block. */
#ifndef STORAGE_BODIES_BULK_GROUPS_H
#define STORAGE_BODIES_BULK_GROUPS_H

#include "storage/base/account_group.h"
#include "storage/kv/keys.h"

#include <glib.h>

/* ---- labels ---- */

/* Sets the group of the file that has the chunk `key`. GROUP_EVERYONE deletes the label. */
void bulk_groups_put_label(struct kv_batch *b, struct span key, uint32_t file, unsigned group);

struct file_label {
	uint32_t file;
	uint8_t group;
	uint8_t generation[KEY_GENERATION_BYTES];
};
/* Appends all labels to `ret`, in the order of their files. */
int bulk_groups_labels(struct kv *state, GArray *ret);
/* Returns the group of a file according to the result of bulk_groups_labels(). */
unsigned bulk_groups_find(const GArray *labels, uint32_t file);

/* ---- shared bodies; `key` is that of any chunk of the body ---- */

/* Also returns true if that cannot be read. */
bool bulk_groups_is_shared(struct kv *state, struct span key);
void bulk_groups_put_shared(struct kv_batch *b, struct span key);
/* Deletes the labels of the body's files. The caller excludes movers until the batch is written. */
void bulk_groups_drop_labels(struct kv_batch *b, struct span key);
/* Call it when a chunk is deleted. With its first one, a body is no longer shared. */
void bulk_groups_forget_chunk(struct kv_batch *b, struct span key);

/* ---- whole generations ---- */

/* Deletes the rows for a range of chunks that are deleted. */
void bulk_groups_delete_range(struct kv_batch *b, struct kv_range chunks);
/* Copies a generation's rows from a snapshot of `state` into a batch of another store. Labels are
 * copied only `with_labels`, and only if all shared bodies are readable. */
void bulk_groups_copy(struct kv *state, const struct kv_snapshot *s, struct pgen p,
		      bool with_labels, struct kv_batch *to);

#endif
