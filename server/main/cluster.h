/* cluster.h: what the configuration says of the cluster, in the words of replication/; how a
 * cluster is made and joined. Thread: main. */
#ifndef SERVER_MAIN_CLUSTER_H
#define SERVER_MAIN_CLUSTER_H

#include "replication/node.h"
#include "server/config/config.h"

/* The files that the section `cluster` names can be read, and say what they should. ERR_BAD_INPUT:
 * `errors` has a line for each mistake; `name` is the configuration's file. Without that section:
 * OK. */
int cluster_files_check(const struct config *c, const char *name, struct buf *errors);

/* The section's options; strings stay the configuration's. Errors as above. */
int cluster_options(const struct config *c, struct node_cluster_options *ret, struct buf *errors);
/* The file that `cluster.key` names; *ret_generation is that of the first key. */
int cluster_keys(const struct config *c, struct seal_keys *ret, unsigned *ret_generation,
		 struct buf *errors);

/* Runs cluster_bootstrap() if there are initial peers. SIGTERM and SIGINT must be blocked, and end
 * the wait with ERR_CLOSED. */
int cluster_await_identity(const struct config *c, bool keeps_data);

struct cluster_request {
	const char *cluster; /* uuid */
	bool create;         /* with `nodes` and `partitions`; else join as `node`, 0: any */
	unsigned nodes, partitions;
	unsigned node;
};
/* Make or join a cluster (replication/cluster_setup.h). `out` gets one line of JSON that says who
 * this node is now, `why` one for people. */
int cluster_set_up(const struct config *c, const struct cluster_request *request, struct buf *out,
		   struct buf *why);

#endif
