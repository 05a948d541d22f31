/* rebuild_salvage.h: continues a rebuild at a chunk that no source delivers in a range read.
 *
 * Thread: the rebuild's. */
#ifndef STORAGE_SCRUB_REBUILD_SALVAGE_H
#define STORAGE_SCRUB_REBUILD_SALVAGE_H

#include "storage/scrub/rebuild.h"
#include "storage/state/body_inventory.h"

struct chunk_salvage {
	const struct rebuild_options *o;
	struct body_rows rebuilt;        /* all families before KV_BODY are complete */
	const struct kv_snapshot *local; /* of the old store; may be NULL */
	bool local_is_base;              /* it is at the same entry as `rebuilt` */
	kv_row_fn put_row;
	int (*put_place)(void *data, struct span key, const struct bulk_place *place);
	void *data;
};

enum salvage_outcome {
	SALVAGE_END,       /* the rows name no further chunk */
	SALVAGE_DONE,      /* the chunk was put, or does not exist */
	SALVAGE_NO_COPY,   /* all possible replicas have responded, and none has it */
	SALVAGE_UNCERTAIN, /* no copy was found, but one may still turn up */
};

/* Looks for the first chunk from *next on that the rebuilt rows name: in the old store, on the
 * other replicas and on the standby. Sets *next to its key. Returns an enum salvage_outcome, or an
 * error. */
int rebuild_salvage_chunk(const struct chunk_salvage *s, struct buf *next);

#endif
