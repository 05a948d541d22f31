/* sent_chunks.h: the chunks of bodies that this node's uploads have sent to a leader, and that are
 * not answered yet. A replica on this node takes them from here, so that they need not travel back
 * (body_lane.h). The table owns no chunk.
 *
 * Thread: any. */
#ifndef REPLICATION_PARTITION_SENT_CHUNKS_H
#define REPLICATION_PARTITION_SENT_CHUNKS_H

#include "storage/base/bytes.h"
#include "storage/base/ids.h"

struct sent_chunks; /* opaque */

struct chunk_id {
	guid guid;
	uint32_t number;
};

/* Part of whatever owns the bytes. It stays unchanged while it is in the table. */
struct sent_chunk {
	struct chunk_id id;
	struct span bytes;
	struct sent_chunk *next; /* the table's */
};

struct sent_chunks *sent_chunks_new(void);     /* never NULL */
void sent_chunks_free(struct sent_chunks **t); /* accepts NULL, leaves NULL */

/* Several chunks may have the same id: a body can go to several partitions. */
void sent_chunks_add(struct sent_chunks *t, struct sent_chunk *c);
/* Returns when no other thread reads the chunk any more. */
void sent_chunks_remove(struct sent_chunks *t, struct sent_chunk *c);
/* Calls `fn` with the bytes of the chunk, if the table has it. `fn` runs under a lock. */
void sent_chunks_read(struct sent_chunks *t, const struct chunk_id *id,
		      void (*fn)(void *data, struct span bytes), void *data);

#endif
