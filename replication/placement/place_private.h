/* place_private.h: what the files of place.h share: a plan in the making. */
#ifndef REPLICATION_PLACEMENT_PLACE_PRIVATE_H
#define REPLICATION_PLACEMENT_PLACE_PRIVATE_H

#include "replication/placement/place.h"
#include "replication/placement/ranking.h"
#include "replication/placement/replica_sets.h"

#include <stdint.h>

#define NOBODY UINT32_MAX

/* A node that may hold something. */
struct place_spot {
	node_id id;
	unsigned zone;
	uint32_t seats; /* the first of its seats; NOBODY: none */
	bool stuck;     /* nothing can be moved to it */
};

struct place_zone {
	unsigned spots;
	unsigned per_partition; /* at most so many replicas of one partition (G3) */
	unsigned open;          /* partitions that have fewer here */
};

/* Partition s / PLACE_COPIES_MAX has a replica at `spot`. */
struct place_seat {
	uint32_t spot;           /* NOBODY: free */
	uint32_t next, previous; /* of the same spot */
};

struct place {
	const struct place_input *in;
	unsigned copies; /* that there can be */
	struct place_spot *spots;
	unsigned spot_count;
	struct place_zone *zones;
	unsigned zone_count;
	struct place_seat *seats;
	struct ranking loads; /* spots by replicas */
	struct replica_sets sets;
	unsigned fair_load; /* the replicas of a spot if all had the same, rounded down */
};

/* The spot of a node; NOBODY: it may hold nothing. */
uint32_t place_spot_of(const struct place *a, node_id node);
/* G5: who leads. Writes the seats down in `plan`, which held the previous plan. */
void place_leaders(const struct place *a, struct place_wanted *plan);
/* G11: changes `leader`, which has the spot of each partition or NOBODY, so that each node's loops
 * lead similar numbers of partitions. The balance of the nodes (G5) does not get worse. */
void place_balance_loops(const struct place *a, uint32_t *leader);
struct place_seat *place_seats(const struct place *a, unsigned p);

#endif
