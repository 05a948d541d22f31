/* pack_verify.h: downloads all live packs of a partition, and decrypts every chunk that a row
 * refers to. It changes nothing. Thread: any that may block for hours. */
#ifndef STORAGE_PACKER_PACK_VERIFY_H
#define STORAGE_PACKER_PACK_VERIFY_H

#include "storage/objects/object_stores.h"
#include "storage/packer/pack_status.h"
#include "storage/state/store.h"

#include <glib.h>

struct verified_pack {
	struct pack_problem
		name; /* the fault is PACK_DAMAGED if the object was read, intact or not */
	partition_id partition;
	uint64_t read_bytes, intact_bodies;
	GArray *unreadable; /* struct pack_sample: the first such chunk of each body */
	bool is_surprise;   /* the result contradicts the loss that the pack's row records */
	struct pack_sample surprise;
};

struct pack_verification {
	struct store *store;
	struct object_stores *objects;
	const char *cluster;
	partition_id partition;
	GHashTable *only; /* a set of pack_id; NULL selects all packs */
	void (*verified)(void *data, const struct verified_pack *pack);
	void *data;
	const _Atomic bool *cancel;
	char why[PACK_REASON_BYTES]; /* after a failure */
};

/* Returns OK if every pack was reported, except for lost bodies in a store that is no longer
 * configured. Reads at most cold.bandwidth bytes per second. */
int pack_verify_partition(struct pack_verification *v);

#endif
