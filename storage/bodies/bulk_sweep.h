/* bulk_sweep.h: compresses the landing files of bulk/, and frees the space of deleted chunks.
 *
 * Bodies are deleted as rows of state/, so a *pass* finds out how much of each file is still in
 * use. bulk_choice.h then chooses the files to empty, and the next pass moves their chunks into new
 * compressed files, or into state/ while those are not allowed. An empty file is removed when the
 * moves are on the disk (BU2).
 *
 * A pass lists all files, but reads the places only of those that are new, move or may be empty
 * (bulk_census.h). Only an erasure reads all places. Deletions start a pass when they amount to
 * 1/BULK_SWEEP_PART of what a pass has to read.
 *
 * A chunk that cannot be read keeps its place and its damaged bytes, and the rest of its file is
 * cut out. Nothing is deleted while state/ has unresolved damage.
 *
 * Thread: any; the steps may block, and exclude each other. */
#ifndef STORAGE_BODIES_BULK_SWEEP_H
#define STORAGE_BODIES_BULK_SWEEP_H

#include "storage/base/account_group.h"
#include "storage/bodies/bulk_choice.h"

struct kv;

enum { BULK_SWEEP_PART = 128 };

/* The first argument of these functions comes from kv_bulk_new(). */

/* Takes a short step. Returns 1 if the next one should follow soon, 0 if it should follow in a
 * second, or the disk's error, after which another pass begins later. *ret_bytes is the work that
 * it has done, for throttling. */
int bulk_sweep_step(struct kv *kv, uint64_t *ret_bytes);
/* While a backup's copy links the files, a move frees nothing, so all moves together get only part
 * of the free space. `copy` is 0 if there is none, and differs for each one. Never blocks. */
void bulk_sweep_note_copy(struct kv *kv, uint64_t copy);
/* Makes the next steps empty all settled landing files, as soon as the disk has space for that.
 * bulk_compresses() must be true. */
void bulk_sweep_compress(struct kv *kv);

/* By partition: the groups whose compressed files have nothing to erase. */
struct spared_groups {
	group_set of[UINT16_MAX + 1];
};

/* The progress of an erasure. The caller sets the first three fields, and zeroes the others. */
struct bulk_erasure {
	uint32_t last_file; /* the number of the last landing file that it covers */
	struct spared_groups spared;
	bool is_routine; /* it lets new mail be compressed; this may change between steps */

	bool is_begun;
	uint64_t written_bytes; /* by the last step */
	/* At the end: the partitions with missing or damaged files, which may be put back later. */
	struct partition_set lacking;
};

/* Takes a step toward emptying and removing each file that contains a deleted chunk. Returns 1 if
 * more steps are needed and 0 at the end. After an error the step can be repeated: ERR_WOULD_WAIT
 * means that the log or a mover still needs a file, ERR_BUSY that a reader or a backup does,
 * and ERR_CORRUPT that state/ awaits a rebuild. */
int bulk_sweep_erase(struct kv *kv, struct bulk_erasure *e);

/* ---- for kv_bulk.c; these never block ---- */

struct bulk_sweep; /* opaque */

struct bulk_sweep *bulk_sweep_new(struct kv *kv);
void bulk_sweep_free(struct bulk_sweep **s); /* accepts NULL, leaves NULL */
/* Records that a chunk was deleted. */
void bulk_sweep_hint(struct bulk_sweep *s);
/* Records that a file has got places. */
void bulk_sweep_note_places(struct bulk_sweep *s);
/* Makes the next pass begin soon. */
void bulk_sweep_request(struct bulk_sweep *s);
/* While many more deletions are expected, only files that are nearly empty are emptied, because the
 * chunks of the others would be copied just before they are deleted. */
void bulk_sweep_expect_deletions(struct bulk_sweep *s, bool expects);
/* While the disk is nearly full, each deletion leads to a pass soon. */
void bulk_sweep_hurry(struct bulk_sweep *s, bool hurries);
/* Returns true if a file could be emptied only with the reserve (room.h). */
bool bulk_sweep_lacks_room(const struct bulk_sweep *s);

#endif
