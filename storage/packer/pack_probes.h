/* pack_probes.h: a replica's side of the check that it can reach a store (CP4).
 *
 * An event loop answers the leader's request, so the answer never waits: the first request starts a
 * GET on another thread, and the leader repeats the request until the result is known. Each result
 * is reported once, so that no later check relies on it.
 *
 * Thread: any, unless a function states otherwise. */
#ifndef STORAGE_PACKER_PACK_PROBES_H
#define STORAGE_PACKER_PACK_PROBES_H

#include "storage/objects/object_stores.h"

struct pack_probes; /* opaque */

/* The values of NodeAnswer.cold_probe. */
enum pack_probe_result { PROBE_UNKNOWN, PROBE_PENDING, PROBE_READABLE, PROBE_FAILED };

/* `objects` outlives the result. No thread runs before the first probe. */
struct pack_probes *pack_probes_new(struct object_stores *objects);
/* Cancels the requests and waits for the threads. Accepts NULL, leaves NULL. Thread: main. */
void pack_probes_free(struct pack_probes **probes);

/* Reports whether this node can read the header of the object. On PROBE_FAILED, `why` has the
 * reason. */
enum pack_probe_result pack_probe(struct pack_probes *p, const char *store, const char *object,
				  char why[static OBJECT_WHY_BYTES]);

#endif
