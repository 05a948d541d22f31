/* place_forecast.h: what a plan will move, what does not fit, and how much more the disks can take.
 * Every node can compute it, because all have the placer's facts. Pure. */
#ifndef REPLICATION_PLACEMENT_PLACE_FORECAST_H
#define REPLICATION_PLACEMENT_PLACE_FORECAST_H

#include "replication/placement/place.h"

/* How much more one copy of all partitions may grow until no node can relieve another (G15). */
struct place_capacity {
	node_id limit;   /* the smallest disk that is full then; 0: a disk is unknown */
	int64_t bytes;   /* negative if even the present mail does not fit */
	unsigned copies; /* of each partition, which the nodes allow */
	node_id lost;    /* is assumed to be lost, or 0 */
};

struct place_capacities {
	struct place_capacity now;
	struct place_capacity after_loss; /* of the node whose loss costs most */
};

struct place_node_forecast {
	unsigned share;    /* the replicas that its weight calls for */
	unsigned planned;  /* the replicas that it will have */
	unsigned arriving; /* of these, it has no copy yet */
	unsigned leaving;  /* it is a member, and will not remain one */
	bool lacks_space;  /* it stays below its share for that reason */
};

struct place_forecast {
	uint64_t moving_bytes; /* of all arriving replicas */
	unsigned unplaced;     /* partitions with a replica that fits nowhere, */
	uint64_t unplaced_bytes;
	unsigned missing; /* of which so many stay under-replicated */
	unsigned crowded; /* partitions that break G3 for lack of space */
	struct place_capacities capacity;
	struct place_node_forecast nodes[]; /* in the order of place_input.nodes */
};

/* Works like place_plan(). The caller frees the result. */
struct place_forecast *place_forecast(const struct place_input *in, struct place_wanted *plan);
/* Returns only that part of a forecast, which needs no plan. */
struct place_capacities place_forecast_capacity(const struct place_input *in);

#endif
