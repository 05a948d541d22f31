/* repair_peers.h: how a repair reaches other nodes. replication/ implements it over the transport,
 * and the simulator by function calls.
 *
 * Thread: any that may block. */
#ifndef STORAGE_SCRUB_REPAIR_PEERS_H
#define STORAGE_SCRUB_REPAIR_PEERS_H

#include "proto/repair.pb-c.h"
#include "storage/base/buf.h"
#include "storage/base/ids.h"

enum { REPAIR_REPLICAS_MAX = 8, REPAIR_NODES_MAX = 1024 };

struct repair_peers {
	void *data;
	/* Returns false until the cluster is finalized for repairs. Nothing is sent until then. */
	bool (*is_enabled)(void *data);
	/* Lists the other reachable nodes that may hold the partition, and returns their count. */
	unsigned (*replicas)(void *data, partition_id p, uint32_t ret[static REPAIR_REPLICAS_MAX]);
	/* Returns true if no node that may hold the partition is unreachable. May be NULL. */
	bool (*reaches_all)(void *data, partition_id p);
	/* Lists all other reachable nodes, and returns their count. */
	unsigned (*nodes)(void *data, uint32_t ret[static REPAIR_NODES_MAX]);
	/* Sends an encoded request and waits for the encoded response. Returns OK, ERR_TIMED_OUT or
	 * ERR_CLOSED. */
	int (*call)(void *data, uint32_t node, struct span request, unsigned timeout_ms,
		    struct buf *ret);
	/* Delays changes to the partition, so that all replicas reach the same entry. */
	void (*pause)(void *data, partition_id p);
	/* Serves another node's request of one of the COLD kinds. Returns JSON for free(), or NULL.
	 * May be NULL itself. */
	char *(*answer_cold)(void *data, int kind);
};

/* The site's standby, which is the last source of a chunk. */
struct repair_standby {
	void *data;
	/* Returns false if the site has none. It does not block. */
	bool (*exists)(void *data);
	/* Returns OK, or ERR_MISSING if the standby has not supplied the chunk. */
	int (*fetch)(void *data, struct span key, struct buf *ret);
};

/* Sends a request. Returns NULL if there is no valid response, and otherwise a response that the
 * caller passes to repair_response_free(). */
Tm__RepairResponse *repair_call(const struct repair_peers *peers, uint32_t node,
				const Tm__RepairRequest *request);
/* Accepts NULL, leaves NULL. */
void repair_response_free(Tm__RepairResponse **r);
/* Sends a request, and returns true if the node has carried it out. */
bool repair_ask(const struct repair_peers *peers, uint32_t node, const Tm__RepairRequest *request);

/* Asks one node for a chunk. Returns OK, ERR_MISSING, or ERR_TIMED_OUT without a response. */
int repair_fetch_chunk_from(const struct repair_peers *peers, uint32_t node, struct span key,
			    struct buf *ret);
/* Fetches the chunk with this key from another replica, like a store_fetch_fn (store.h). All calls
 * share *silent_node, the last node that has not responded, or 0. That node is asked last, so that
 * a read of many chunks waits for its timeout only once. */
int repair_fetch_chunk(const struct repair_peers *peers, _Atomic uint32_t *silent_node,
		       struct span key, struct buf *ret);
/* Works like repair_fetch_chunk(). After ERR_MISSING, *ret_asked_all is true if every node that
 * may have the chunk has responded. */
int repair_search_chunk(const struct repair_peers *peers, struct span key, struct buf *ret,
			bool *ret_asked_all);

#endif
