/* cluster_setup.h: how a cluster begins, and how a node becomes one of it: rows in etcd, and the
 * identity in the node's data directory (D1). Nothing runs meanwhile.
 *
 * Both may be interrupted at any moment and repeated: what was done is found done.
 *
 *   create   the identity of node 1, the rows of nodes and partitions, and at last the row `meta`:
 *            without it there is no cluster. What was a node alone, of this very uuid, goes on as
 *            the first of a cluster with all that it has
 *   join     the row of the node, claimed with its address, and at last its identity
 *
 * Thread: main. */
#ifndef REPLICATION_CLUSTER_SETUP_H
#define REPLICATION_CLUSTER_SETUP_H

#include "replication/node.h"

struct cluster_setup {
	const struct node_cluster_options *options;
	const char *dir;              /* the data directory */
	const char *cluster;          /* uuid, in lower case */
	const char *const *addresses; /* create: of each node; NULL: they are not known yet */
	bool takes_over_address;      /* join: the node that has this address is silent (D7) */
};

/* Nodes 1 to `nodes`, which do not run yet; partitions are spread over them, leaders in turn. ERR_*
 * and a line in `why`: ERR_EXISTS (the cluster, or another node in this directory), ERR_TIMED_OUT
 * (etcd does not answer), ERR_IO, ERR_BAD_INPUT. */
int cluster_create(const struct cluster_setup *s, unsigned nodes, unsigned partitions,
		   struct buf *why);
/* As node `wish`, which must not have run yet, or (0) as a new one. *ret is who it is now. Errors
 * as above; ERR_NOT_FOUND: there is no such cluster, or no such node in it. */
int cluster_join(const struct cluster_setup *s, node_id wish, struct db_identity *ret,
		 struct buf *why);

/* "HOST:CONTROL,BULK,HEARTBEAT": an address in a node's row. */
void cluster_address(char ret[static NODE_ADDRESS_MAX_BYTES + 1],
		     const struct node_cluster_options *o);
/* A lower-case uuid. */
bool cluster_uuid_is_good(const char *uuid);

#endif
