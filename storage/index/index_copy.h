/* index_copy.h: copies one partition's part of the search index to another node, so that a new
 * replica does not have to read all message bodies.
 *
 * In the flow: leader's index -> index_export_next() -> pieces -> index_import_put() -> learner's
 * index. The pieces are those of row_pieces.h.
 *
 *   IC1  The export is opened before the snapshot of the state store that it accompanies. A merge
 *        would otherwise take a message that the learner does not have yet for a deleted one.
 *   IC2  The indexer and an import write a partition's rows only while they hold its claim.
 *   IC3  From its first write, an import hides the partition and stores a marker row. The rows
 *        become visible only if they are complete and their generation of the state store is
 *        installed. Otherwise they are deleted, also after a crash.
 *
 * A problem with the index never fails the transfer. The learner builds its own if it cannot store
 * the copy, if the formats differ, or if protocol 8 is not finalized.
 *
 * Thread: any that may block, unless stated otherwise; one at a time for each partition. */
#ifndef STORAGE_INDEX_INDEX_COPY_H
#define STORAGE_INDEX_INDEX_COPY_H

#include "storage/index/text_index.h"
#include "storage/kv/row_pieces.h"

/* ---- sending ---- */

/* Takes a snapshot for the partition's only export. Returns false if there is nothing to send. */
bool index_export_open(struct text_index *x, partition_id p);
/* Works like row_pieces_next(). Returns ERR_MISSING if the index has been lost meanwhile. */
int index_export_next(struct text_index *x, partition_id p, struct row_place *at, uint8_t *out,
		      size_t *ret);
/* Releases the snapshot. Thread: any, including event loops. */
void index_export_close(struct text_index *x, partition_id p);

/* ---- receiving ---- */

struct index_import; /* opaque */

/* Prepares to replace the partition's rows. `to` is the generation that they will belong to. */
struct index_import *index_import_new(struct text_index *x, struct pgen to);
/* Writes the next piece. Returns false, without taking the piece, while the indexer still works on
 * the partition. After an error the import discards all further pieces. */
bool index_import_put(struct index_import *i, struct span piece);
/* Makes the rows durable after the last piece. Returns the import's first error, which is
 * ERR_UNSUPPORTED if the sender's index has another format. */
int index_import_finish(struct index_import *i);
/* Keeps or deletes the rows (IC3), given the generation that is valid now, and frees the import.
 * Accepts NULL, leaves NULL. */
void index_import_end(struct index_import **i, uint32_t valid_generation);
/* Frees the import and leaves that decision to the indexer. Accepts NULL, leaves NULL.
 * Thread: any, including event loops. */
void index_import_free(struct index_import **i);

/* ---- the indexer's side ---- */

/* Claims a partition (IC2), and first resolves an import that was interrupted. `p` has the valid
 * generation. Returns false if the indexer must skip the partition and retry later. */
bool text_index_claim(struct text_index *x, struct pgen p);
void text_index_release(struct text_index *x, partition_id p);
/* Returns true if an import holds the claim or waits for it. Thread: any. */
bool text_index_is_importing(const struct text_index *x, partition_id p);
/* Returns true if the partition's rows are hidden (IC3). Thread: any. */
bool text_index_is_hidden(const struct text_index *x, partition_id p);

#endif
