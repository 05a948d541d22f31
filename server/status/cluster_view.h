/* cluster_view.h: what the loops of this node know of the cluster at one moment: each is sent a
 * message and writes down its partitions and its map. For the admin port and the metrics.
 * Thread: any but a loop's, which is waited for. */
#ifndef SERVER_STATUS_CLUSTER_VIEW_H
#define SERVER_STATUS_CLUSTER_VIEW_H

#include "replication/partition/partition.h"
#include "replication/placement/placer.h"

#include <stdbool.h>
#include <stddef.h>

struct census;
struct node;
struct placer_survey;

struct cluster_view_partition {
	struct partition_status status;
	int percent;                /* of the snapshot that it sends or takes; -1: none */
	node_id leader;             /* as the loop's map knows it; 0: nobody */
	struct configuration known; /* as the coordinator told it; version 0: it did not */
	bool served;                /* this node leads it, or reaches who does */
	uint64_t stalled_ms;        /* commit_watch_stalled_ms() */
	enum commit_obstacle obstacle;
};

struct cluster_view {
	struct placer_node *nodes; /* by rising id; none on a node that is alone */
	unsigned node_count;
	unsigned peers, peers_reached; /* other nodes, and those that answer this one */
	struct placer_figures placer;
	struct placer_survey *survey; /* NULL unless the placer knows nodes */
	unsigned partitions;
	struct cluster_view_partition at[];
};

/* NULL: a loop did not answer within CLUSTER_VIEW_MILLISECONDS. The caller frees it. */
struct cluster_view *cluster_view_take(struct node *n);
/* Like cluster_view_take(), but waits only for `ms`. If that is too short, *late is left with the
 * open poll, for cluster_view_collect(). */
struct cluster_view *cluster_view_take_within(struct node *n, unsigned ms, struct census **late);
/* Returns the view if all loops have answered by now, or NULL. Ends the poll in both cases, and
 * leaves NULL. Accepts NULL. */
struct cluster_view *cluster_view_collect(struct census **late);
void cluster_view_free(struct cluster_view **v); /* accepts NULL, leaves NULL */

/* Is it a replica of the partition: leader, follower or learner? */
bool cluster_view_holds(const struct cluster_view_partition *p, node_id node);

/* Sums for the metrics. */
struct cluster_figures {
	unsigned by_state[REPLICA_STOPPED + 1]; /* of replicas here */
	unsigned led;                           /* of which this node is the leader */
	unsigned learning;                      /* snapshots and learners on their way here */
	unsigned short_of_copies;               /* led, with fewer members than wanted */
	unsigned single_copy;                   /* of these, with no follower */
	unsigned damaged;
	unsigned unavailable; /* partitions that are not served, as far as this node knows */
	unsigned stalled;     /* partitions that cannot commit */
	unsigned peers_silent;
	uint64_t lag_max; /* entries that a follower has not acknowledged */
	uint64_t lag_sum;
};
void cluster_view_sum(const struct cluster_view *v, node_id self, unsigned copies,
		      struct cluster_figures *ret);

#endif
