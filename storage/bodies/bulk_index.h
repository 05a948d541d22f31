/* bulk_index.h: the rows that lead from a file of bulk/ to its places, so that a start, a sweep and
 * a backup need not read all places. They follow the places in KV_PLACES, beyond the keys that the
 * check of any release reads:
 *
 *	ff (8 times) 02 FILE KEY   a *reference*: the chunk may be in this file. Its value is empty
 *	ff (8 times) 03 FILE 00    the bytes that deletions and moves have left in the file (8)
 *	ff (8 times) 03 FILE 01    the file's *count*: its size (8), its live bytes plus the value
 *	                           above when the count began (8), and its partition (2)
 *
 * Invariants, which hold if bulk_ledger.h records that the index is complete:
 *   BI1  each place has a reference, because one batch writes both. A reference may be stale.
 *   BI2  that batch also empties the file's count. All places of a file that has a count thus lie
 *        within the counted size.
 *   BI3  the live bytes of a summary are an estimate. Only the references prove that a file is
 *        empty.
 *
 * `state` is the store below kv_bulk.h. Thread: any that may block. */
#ifndef STORAGE_BODIES_BULK_INDEX_H
#define STORAGE_BODIES_BULK_INDEX_H

#include "storage/bodies/bulk.h"
#include "storage/kv/kv.h"

#include <glib.h>

/* ---- changing places ---- */

/* A batch of `state` that keeps the index up to date. All other fields begin as zero. */
struct place_batch {
	struct kv_batch *rows;
	uint32_t last_file;  /* whose count it has emptied */
	GHashTable *garbage; /* the bytes by file; NULL: none */
};

void place_batch_clear(struct place_batch *b);
void place_batch_free(struct place_batch *b);
/* These three read the places that they replace. */
void place_batch_put(struct place_batch *b, struct span key, const struct bulk_place *p);
void place_batch_delete(struct place_batch *b, struct span key);
void place_batch_delete_range(struct place_batch *b, struct kv_range range);
/* Adds the reference of a place that exists already. */
void place_batch_refer(struct place_batch *b, struct span key, uint32_t file);
/* Adds the new totals of garbage. Call it before the write, and exclude other writers of bodies
 * from both. */
void place_batch_add_garbage(struct place_batch *b);

/* ---- files ---- */

struct file_summary {
	uint32_t file;
	uint16_t partition;
	uint64_t counted_bytes; /* 0: the file has no count */
	uint64_t used_bytes;    /* which includes the garbage */
	uint64_t garbage_bytes;
};

/* Appends the summary of each file that may have places, in ascending order. */
int bulk_index_summaries(struct kv *state, GArray *ret);
/* Writes a count, for a file that gets no further places. */
void bulk_index_put_count(struct kv_batch *batch, const struct file_summary *s);

/* Receives a reference, with a place of NULL if it is stale. Returns like a kv_row_fn. */
typedef int (*reference_fn)(void *data, struct span key, const struct bulk_place *place);
/* Iterates over the references to a file, from the chunk `from` on. */
int bulk_index_references(struct kv *state, uint32_t file, struct span from, reference_fn fn,
			  void *data);

/* The caller of these two excludes other writers of bodies. After an error the rows stay. */

/* Deletes a reference if it is stale. */
void bulk_index_drop_stale(struct kv *state, uint32_t file, struct span key);
/* Deletes the summary of a file if it has no references. */
void bulk_index_drop_summary(struct kv *state, uint32_t file);

#endif
