/* cluster_bootstrap.h: gives an empty data directory its identity without an operator, by founding
 * or joining a cluster (D6 in README.md). It may be interrupted at any moment. Thread: main. */
#ifndef REPLICATION_CLUSTER_BOOTSTRAP_H
#define REPLICATION_CLUSTER_BOOTSTRAP_H

#include "replication/node.h"

struct bootstrap_options {
	const struct node_cluster_options *cluster;
	const char *dir;
	const char *const *peers; /* HOST or HOST:PORT; at least one */
	unsigned peer_count;
	unsigned partitions; /* of a new cluster */
	/* Found a cluster of one node with the standalone data in `dir`, if etcd is empty. */
	bool keeps_data;
	/* Why this node may only join a cluster, and takes no part in creating one; or NULL. */
	const char *why_only_join;
	/* Sleeps between two attempts. Returns false if the process must stop. */
	bool (*pause)(void);
};

/* Returns OK when the node can start; without keeps_data, immediately if it has data. Returns
 * ERR_CLOSED if pause() has ended the wait. It logs what it waits for, and all other errors. */
int cluster_bootstrap(const struct bootstrap_options *o);

#endif
