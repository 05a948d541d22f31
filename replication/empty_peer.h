/* empty_peer.h: how a node without data proves that to the node that founds the cluster (D6).
 *
 * While it waits, the node answers on its control port:
 *
 *	request   nonce (32)
 *	response  its address, padded with NUL (129) | HMAC-SHA256 (32)
 *
 * The HMAC is keyed with the cluster key, and covers the nonce, the address and the list of initial
 * peers. A node with data does not speak this protocol, so it never answers.
 *
 * Thread: main. */
#ifndef REPLICATION_EMPTY_PEER_H
#define REPLICATION_EMPTY_PEER_H

#include "replication/node.h"

struct empty_peer;

/* Answers on a thread of its own. `o` and `peers`, the list as text, must outlive it. Returns OK
 * or an error of link_door_listen(). */
int empty_peer_open(const struct node_cluster_options *o, const char *peers,
		    struct empty_peer **ret);
bool empty_peer_was_queried(const struct empty_peer *p);
/* Accepts NULL, leaves NULL. */
void empty_peer_close(struct empty_peer **p);

/* Queries `peer`, which is HOST:PORT, and blocks for a few seconds at most. Returns NULL and its
 * address if it is empty, and otherwise a reason that continues a sentence about it. */
const char *empty_peer_query(const struct node_cluster_options *o, const char *peers,
			     const char *peer, char ret[static NODE_ADDRESS_MAX_BYTES + 1]);

#endif
