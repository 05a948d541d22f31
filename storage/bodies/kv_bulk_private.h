/* kv_bulk_private.h: the state of kv_bulk.h, shared by its files.
 *
 *   kv_bulk.c       the operations of kv.h
 *   kv_bulk_lost.c  finds, records and repairs lost chunks */
#ifndef STORAGE_BODIES_KV_BULK_PRIVATE_H
#define STORAGE_BODIES_KV_BULK_PRIVATE_H

#include "storage/bodies/bulk_sweep.h"
#include "storage/bodies/kv_bulk.h"

struct kv_bulk {
	struct kv kv;
	struct kv *state;
	struct bulk *bulk;
	struct bulk_sweep *sweep;
	struct bulk_ledger ledger;
	_Atomic bool delays_erasure;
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
	struct kv_batch *state;
};

static inline struct kv_bulk *bulk_of(struct kv *kv)
{
	return (struct kv_bulk *)kv;
}

static inline struct kv_batch *state_batch(struct kv_batch *b)
{
	return ((struct bulk_batch *)b)->state;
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

#endif
