/* repair_server.h: answers the requests of other nodes' repairs (proto/repair.proto) from this
 * node's disk. It never asks a third node, so two damaged nodes cannot wait for each other.
 *
 * Thread: any that may block. */
#ifndef STORAGE_SCRUB_REPAIR_SERVER_H
#define STORAGE_SCRUB_REPAIR_SERVER_H

#include "storage/scrub/scrubber.h"

struct repair_server; /* opaque */

/* The caller owns the result. The arguments outlive it. Without a scrubber, the server answers only
 * the requests for data. */
struct repair_server *repair_server_new(struct db *db, const struct repair_peers *peers,
					struct scrubber *scrubber);
/* Call it before db_close(). Accepts NULL, leaves NULL. */
void repair_server_free(struct repair_server **ss);

/* Replaces *ret with the encoded response to an encoded request of the node `from`. */
void repair_server_answer(struct repair_server *s, uint32_t from, struct span request,
			  struct buf *ret);
/* Releases the snapshots that have not been used for a long time. It does not block. */
void repair_server_expire(struct repair_server *s);

#endif
