/* node_cluster.h: a node among others: its peers, what the coordinator tells it, and who gets to
 * know it. A node alone has none of it.
 *
 * In the flow: etcd -> coordinator -> [node_cluster] -> answers and news to the partitions, news to
 * the routers' maps, nodes to the peers.
 *
 * Thread: main, if nothing else is said. */
#ifndef REPLICATION_NODE_CLUSTER_H
#define REPLICATION_NODE_CLUSTER_H

#include "replication/node.h"

struct node_cluster;

/* Open peers; nothing moves yet. Loops, owners and routers exist. On 0 n->cluster and n->peers are
 * there; what is wrong is logged. */
int node_cluster_open(struct node *n);
/* The coordinator, which begins to list what there is, and this incarnation's registration; before
 * the partitions are started. n->coordinator is there. */
int node_cluster_start(struct node *n);
/* Nothing comes from peers or coordinator any more. The loops have ended. */
void node_cluster_stop(struct node *n);
/* After node_cluster_stop(), and after what was in the loops' inboxes was dropped. */
void node_cluster_close(struct node *n);

/* This incarnation is registered, and all that there is has been told. Thread: any. */
bool node_cluster_is_ready(const struct node_cluster *c);

/* When etcd's health changed last, in unix seconds; 0: never. Thread: any. */
int64_t node_cluster_health_since(const struct node_cluster *c);

/* The i-th node, by rising id, that there was when the coordinator was last heard before this
 * start; NULL: there is none. Thread: any. */
const struct node_row *node_cluster_known(const struct node *n, unsigned i);

/* A replica of this node, on loop `loop`, has adopted it: its routers hear that before, or without,
 * the coordinator's news. Thread: that loop's. */
void node_cluster_note(struct node *n, unsigned loop, partition_id p,
		       const struct configuration *c);

/* Implements router_door.is_removed. Thread: any. */
bool node_cluster_is_removed(const struct node *n, node_id other);

#endif
