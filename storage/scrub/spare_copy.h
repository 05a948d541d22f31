/* spare_copy.h: keeps a node from dropping an unused copy of a partition (G8) while that has a
 * chunk which the leader lacks. The leader reads all its chunks, a few for each request, and lists
 * those that are damaged or lost. From then on it also asks this node for them.
 *
 * Thread: any that may block. */
#ifndef STORAGE_SCRUB_SPARE_COPY_H
#define STORAGE_SCRUB_SPARE_COPY_H

#include "storage/scrub/scrubber.h"

/* Returns OK if the leader lacks no chunk that is readable here, ERR_BUSY if it lacks one, and
 * ERR_TIMED_OUT if it has given no complete list. *from is empty at first and after OK, and
 * otherwise lets the next call skip the chunks that this leader has verified. */
int spare_copy_check(const struct db *db, const struct repair_peers *peers, partition_id p,
		     uint32_t leader, struct buf *from);

struct lacking_sink {
	kv_row_fn fn;
	void *data;
};

/* The leader's side: reads some chunks of `p`, in order from `from` on. It passes the keys that it
 * lacks to `sink` with empty values, until that returns 1. *ret_next is then the key at which to
 * continue, or empty at the end. Returns ERR_CORRUPT while state/ is damaged. */
int spare_copy_list_lacking(struct scrubber *s, uint32_t holder, struct pgen p, struct span from,
			    struct lacking_sink sink, struct buf *ret_next);

#endif
