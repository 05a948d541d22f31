/* place_private.h: what the files of place.h share: a plan in the making. */
#ifndef REPLICATION_PLACEMENT_PLACE_PRIVATE_H
#define REPLICATION_PLACEMENT_PLACE_PRIVATE_H

#include "replication/placement/place.h"
#include "replication/placement/place_forecast.h"
#include "replication/placement/ranking.h"
#include "replication/placement/replica_sets.h"

#include <stdint.h>

#define NOBODY UINT32_MAX

struct place_size {
	uint64_t bytes;
	uint64_t repair_bytes; /* the part of it that a repair of state/ would copy */
	uint64_t usage;        /* as in struct disk_copy */
};

/* A node that may hold something. */
struct place_spot {
	node_id id;
	const struct place_node *node;
	unsigned share;            /* the replicas that its weight calls for */
	struct place_size charged; /* will arrive on its disk */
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
	const struct place_wanted *before; /* the previous plan, until place_leaders() */
	/* Spots by replicas. One with a smaller share starts with the difference to the largest. */
	struct ranking loads;
	struct replica_sets sets;
	unsigned fair_load;       /* the load of a spot if all had the same, rounded down */
	struct place_size *sizes; /* of each partition */
	uint64_t all_bytes, mean_bytes, smallest_bytes;
};

/* Finds the spots and zones. */
void place_open(struct place *a, const struct place_input *in);
/* Continues with everything else that place_plan() does. */
void place_make(struct place *a, struct place_wanted *plan);
void place_close(struct place *a);

/* The spot of a node; NOBODY: it may hold nothing. */
uint32_t place_spot_of(const struct place *a, node_id node);
/* G5: who leads. Writes the seats down in `plan`, which held the previous plan. */
void place_leaders(const struct place *a, struct place_wanted *plan);
/* G11: changes `leader`, which has the spot of each partition or NOBODY, so that each node's loops
 * lead similar numbers of partitions. The balance of the nodes (G5) does not get worse. */
void place_balance_loops(const struct place *a, uint32_t *leader);
struct place_seat *place_seats(const struct place *a, unsigned p);
bool place_sits_at(const struct place *a, unsigned p, uint32_t spot);
/* Adds a node. The first one is the leader. */
void place_wanted_add(struct place_wanted *w, node_id node);

/* ---- place_space.c ---- */

/* Sets the sizes, and charges the nodes for the replicas that the configurations give them. */
void place_measure(struct place *a);
/* Charges the spot for a seat (1), or takes that back (-1). */
void place_charge(struct place *a, unsigned p, uint32_t spot, int sign);
/* Returns true if the spot has a copy that lacks next to nothing. */
bool place_has_current_copy(const struct place *a, unsigned p, uint32_t spot);
/* Returns true if the margin remains free with a further seat. */
bool place_fits(const struct place *a, unsigned p, uint32_t spot, enum disk_margin m);
/* Does the same for a number of bytes. */
bool place_takes_bytes(const struct place *a, uint32_t spot, uint64_t bytes, enum disk_margin m);
/* G15: returns how much the spot should give away, in addition to what has no seat there. */
uint64_t place_excess_bytes(const struct place *a, uint32_t spot);
/* Returns how much of that the seat would free. */
uint64_t place_local_bytes(const struct place *a, unsigned p, uint32_t spot);

/* ---- place_shares.c ---- */

/* Sets the spots' shares of so many partitions. Returns false if all weights are equal. */
bool place_divide(struct place *a, unsigned partitions);
/* `stored_bytes` is the size of one copy of all partitions. */
struct place_capacity place_capacity_of(const struct place *a, uint64_t stored_bytes);

#endif
