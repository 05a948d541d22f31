/* bulk_mover.h: writes chunks into compressed files of bulk/, and then gives them their places.
 *
 * The flusher keeps writing meanwhile, so a chunk may be deleted or replaced while it is copied.
 *
 * Invariants:
 *   BM1  a file has the chunks of one generation of one partition, and of one group of its accounts
 *        (body_owners.h). A mover therefore has a *current file* for each group.
 *   BM2  a row changes only if it is still the one that was copied. No other write to a body
 *        happens between that check and the change.
 *   BM3  a copy of the data directory has either all places of a file or not the file, unless a
 *        write has failed. A backup verifies each file only once, by its places.
 *   BM4  a new record is decoded before it is written, because a routine scrub decodes none.
 *
 * Thread: any that may block; one at a time for each mover. */
#ifndef STORAGE_BODIES_BULK_MOVER_H
#define STORAGE_BODIES_BULK_MOVER_H

#include "storage/bodies/bulk.h"

struct bulk_mover; /* opaque */
struct kv;

/* Where a chunk is stored before it moves. */
struct chunk_origin {
	enum {
		ORIGIN_PLACE,   /* in a file of bulk/ */
		ORIGIN_ROW,     /* in state/ */
		ORIGIN_NOWHERE, /* in a generation that only the caller writes */
	} kind;
	struct bulk_place place;
};

/* Returns true if the chunk is large, and so belongs in a compressed file. */
bool bulk_mover_takes(struct span key, size_t chunk_bytes);

/* `kv` comes from kv_bulk_new(), and outlives the result. Never NULL. */
struct bulk_mover *bulk_mover_new(struct kv *kv);
/* Discards what is not committed. Accepts NULL, leaves NULL. */
void bulk_mover_free(struct bulk_mover **m);

/* Appends a chunk to the current file of its group, and first commits that file if it is full, or
 * all files if they belong to another generation. bulk_compresses() must be true. After
 * ERR_NO_SPACE the call can be repeated; after other errors the caller has to discard the files. */
int bulk_mover_add(struct bulk_mover *m, struct span key, struct span chunk,
		   const struct chunk_origin *from);
/* Does the same for the result of bulk_read_record(), which need not be compressed again. */
int bulk_mover_add_record(struct bulk_mover *m, struct span key, struct span record,
			  const struct bulk_place *from);
/* Syncs the current files and writes their places, without flushing them. Errors are as above. */
int bulk_mover_commit(struct bulk_mover *m);
/* Gives up the current files. Their chunks stay where they were, unless they are committed. */
void bulk_mover_discard(struct bulk_mover *m);

/* These two take effect immediately, and only if the chunk still has the place `from`. */

/* Moves a chunk into state/ itself. */
int bulk_move_into_row(struct kv *kv, struct span key, const struct bulk_place *from,
		       struct span chunk);
/* Gives a chunk another place, which is on the disk already. */
int bulk_move_to_place(struct kv *kv, struct span key, const struct bulk_place *from,
		       const struct bulk_place *to);

#endif
