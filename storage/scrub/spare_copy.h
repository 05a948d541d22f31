/* spare_copy.h: keeps a node from dropping an unused copy of a partition (G8) while that has a
 * chunk which the leader lacks. The leader lists the chunks that it knows to be damaged or lost,
 * and from then on also asks this node for them.
 *
 * Thread: any that may block. */
#ifndef STORAGE_SCRUB_SPARE_COPY_H
#define STORAGE_SCRUB_SPARE_COPY_H

#include "storage/scrub/scrubber.h"

/* Returns OK if the leader lacks no chunk that is readable here, ERR_BUSY if it lacks one, and
 * ERR_TIMED_OUT if it has given no complete list. */
int spare_copy_check(const struct db *db, const struct repair_peers *peers, partition_id p,
		     uint32_t leader);

/* The leader's side: passes the keys that it lacks in `p` to `fn`, in order from `from` on and with
 * empty values, until that returns 1. Returns ERR_CORRUPT while state/ is damaged. */
int spare_copy_list_lacking(struct scrubber *s, uint32_t holder, struct pgen p, struct span from,
			    kv_row_fn fn, void *data);

#endif
