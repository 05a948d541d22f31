/* etcd_clusters.h: finds the clusters in an etcd, for a node that does not know its UUID yet (D6).
 * Thread: main. */
#ifndef REPLICATION_COORDINATOR_ETCD_CLUSTERS_H
#define REPLICATION_COORDINATOR_ETCD_CLUSTERS_H

#include "replication/coordinator/coordinator_etcd.h"

/* `row` is the key `meta`, whose value is not parsed, or a node. */
typedef void etcd_cluster_row(void *data, const char *cluster, const struct coordinator_row *row);

/* Calls `each` for one cluster after another, with `meta` before the nodes. Only the endpoints and
 * certificates of `o` are used. Blocks for a few seconds at most. On an error, `why` has the cause,
 * and the list is incomplete. */
int etcd_clusters_list(const struct coordinator_etcd_options *o, struct buf *why, void *data,
		       etcd_cluster_row *each);

#endif
