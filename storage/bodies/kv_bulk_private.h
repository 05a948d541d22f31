/* kv_bulk_private.h: the state of kv_bulk.h, shared by its files.
 *
 *   kv_bulk.c         the operations of kv.h
 *   kv_bulk_shared.c  records that bodies are shared
 *   kv_bulk_lost.c    finds, records and repairs lost chunks
 *
 * The sweep, the conversion and their movers use it too. */
#ifndef STORAGE_BODIES_KV_BULK_PRIVATE_H
#define STORAGE_BODIES_KV_BULK_PRIVATE_H

#include "storage/bodies/bulk_convert.h"
#include "storage/bodies/bulk_index.h"
#include "storage/bodies/bulk_ledger.h"
#include "storage/bodies/bulk_sweep.h"
#include "storage/bodies/kv_bulk.h"

#include <pthread.h>

struct kv_bulk {
	struct kv kv;
	struct kv *state;
	struct bulk *bulk;
	struct bulk_sweep *sweep;
	struct bulk_ledger ledger;
	_Atomic bool delays_erasure;
	_Atomic bool has_doubt; /* kv_bulk_set_doubt() */
	_Atomic bool has_marks; /* of bulk_convert.h, perhaps */
	/* Rises before and after each write that moves chunks from KV_BODY to KV_PLACES. */
	_Atomic unsigned row_moves;
	pthread_mutex_t committing; /* BM3; it precedes `moving` */
	pthread_rwlock_t
		moving; /* BM2: movers lock it for writing, and other writers for reading */
	void (*on_damage)(void *data, struct span key); /* may be NULL */
	void *damage_data;
	void (*on_put)(void *data, struct span key);
	void *put_data;
};

struct bulk_snapshot {
	struct kv_snapshot *state;
	struct bulk_reader reader;
};

struct bulk_batch {
	struct kv_batch head;
	struct place_batch state;
	bool has_bodies, has_places, has_marks;
	bool has_ranges;   /* of bodies that it deletes */
	GPtrArray *shared; /* GBytes: the first key of each body that becomes shared; may be NULL */
};

static inline struct kv_bulk *bulk_of(struct kv *kv)
{
	return (struct kv_bulk *)kv;
}

static inline struct bulk_batch *batch_of(struct kv_batch *b)
{
	return (struct bulk_batch *)b;
}

static inline struct kv_snapshot *state_snapshot(const struct kv_snapshot *s)
{
	return s == NULL ? NULL : ((const struct bulk_snapshot *)s)->state;
}

/* Passes a read error of the underlying store on to the wrapper. Returns `rc`. */
static inline int noted(struct kv_bulk *k, int rc)
{
	if (k->state->unreadable)
		k->kv.unreadable = true;
	return rc;
}

/* Adds the rows for kv_bulk_put_shared(). The caller holds `moving` until they are written. */
void kv_bulk_add_shared(struct bulk_batch *b);
void kv_bulk_forget_shared(struct bulk_batch *b);

/* Returns true while state/ has damage, which may hide places. */
bool kv_bulk_is_in_doubt(struct kv_bulk *k);
/* Works like noted() for the result of an erasure's step. */
int kv_bulk_note_erasure(struct kv_bulk *k, int rc);

#endif
