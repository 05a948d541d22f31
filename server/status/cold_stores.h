/* cold_stores.h: the part of a ColdStore of the admin API that says whether the store is the right
 * one, and whether its lifecycle rules are harmless. It reads only memory. Thread: any. */
#ifndef SERVER_STATUS_COLD_STORES_H
#define SERVER_STATUS_COLD_STORES_H

#include "storage/base/metrics.h"
#include "storage/objects/object_store.h"
#include "storage/packer/pack_job.h"

#include <jansson.h>

/* Adds the keys to a new ColdStore. `store` is NULL if it is not configured. */
void cold_store_begin(json_t *totals, struct object_store *store);
/* Adds the objects by which a partition recognizes the store. */
void cold_store_add_witnesses(json_t *totals, const char *cluster, partition_id p,
			      const struct pack_store_status *s);
/* Collects the witnesses of a store from a Cold of the admin API into *ret, which is zeroed. */
void cold_store_witnesses(const json_t *report, const char *store, struct store_witnesses *ret);
void cold_store_measure(struct metrics *m, const json_t *totals, const char *labels);

#endif
