/* bulk_sweep_private.h: the state of bulk_sweep.h, shared by its files.
 *
 *   bulk_sweep.c        starts and ends passes, and removes empty files
 *   bulk_sweep_visit.c  counts or moves each chunk that a pass finds
 *   bulk_sweep_erase.c  repeats passes until an erasure is complete
 *
 * The caller of each function holds the sweep's lock. */
#ifndef STORAGE_BODIES_BULK_SWEEP_PRIVATE_H
#define STORAGE_BODIES_BULK_SWEEP_PRIVATE_H

#include "storage/bodies/bulk_census.h"
#include "storage/bodies/bulk_mover.h"
#include "storage/bodies/kv_bulk_private.h"

struct counted {
	struct file_usage use;
	bool is_counted;       /* the pass reads its places; otherwise `use` has estimates */
	bool is_too_short;     /* for one of its places */
	uint64_t proven;       /* the part of the live bytes that is certain to be in the file */
	uint64_t gaps;         /* zeros between the proven chunks and the next page boundaries */
	bool is_packed;        /* it is compressed, or an older release wrote it without gaps */
	bool is_erased;        /* it had nothing to erase at some time during the current erasure */
	int error;             /* of a read or a trim that can be tried again */
	struct buf kept;       /* struct bulk_place: the unreadable chunks of a file that moves */
	uint64_t trimmed_live; /* the live bytes when the file was last trimmed; 0: never */
	bool moves;            /* out of it, whatever is left */
	bool waits;            /* ... when the log needs it no more */
	uint64_t empty_since;  /* bulk_now(); 0: it is not, as far as we know */
};

struct bulk_sweep {
	/* Fixed. */
	struct kv_bulk *k;

	/* Shared. */
	_Atomic bool is_requested, has_new_places, hurries, expects_deletions, lacks_room;
	_Atomic uint64_t deleted; /* since the last pass began: chunks, about */
	_Atomic uint64_t noted_copy;

	pthread_mutex_t lock; /* protects the rest */
	uint32_t epoch;       /* of state/, to which `files` applies */
	unsigned steps;       /* since the last pass */
	bool is_due;          /* the next step begins a pass */
	bool must_retry;      /* the last pass has left work undone */
	bool empties_landing;
	bool awaits_space;     /* to empty the landing files */
	uint64_t copy;         /* see bulk_sweep_note_copy() */
	uint64_t pinned_bytes; /* of the files that were removed while it has existed */

	/* The last files that the current erasure covers; 0: none. */
	uint32_t last_erased_landing, last_erased_compressed;
	struct spared_groups spared;
	bool is_routine;

	/* A pass. */
	struct counted *files; /* ascending */
	size_t count;
	bool passing;
	enum census_scope scope;
	struct bulk_census *census;
	struct bulk_mover *mover;
	uint64_t places;              /* that it has read */
	bool lacks_chunks;            /* a place is lost, or outside of all files */
	struct partition_set lacking; /* where that is so, or a chunk is unreadable */
	uint64_t room;                /* for what is moved next */
	uint64_t erasure_share;       /* what a routine erasure may still move in the next pass */

	/* A step. */
	unsigned seen;
	size_t moved, verified; /* bytes */
	struct buf value;
};

static inline bool awaits_erasure(const struct bulk_sweep *s, const struct counted *c)
{
	uint32_t file = c->use.file.number;

	return !c->is_erased &&
	       bulk_file_number(file) <= (bulk_is_compressed(file) ? s->last_erased_compressed
								   : s->last_erased_landing);
}

/* Returns NULL if the file did not exist when the pass began. */
struct counted *sweep_file(const struct bulk_sweep *s, uint32_t file);
/* The callback for bulk_census_step(); `data` is the sweep. */
int sweep_visit(void *data, struct span key, const struct bulk_place *p);
/* Abandons the pass and all that was read from state/, because that may have been undone. */
void sweep_start_over(struct bulk_sweep *s);
/* Continues the pass, or begins one if it is due. Returns OK or the disk's error. */
int sweep_take_step(struct bulk_sweep *s);

#endif
