/* place.h: which node should hold what. Pure: no clock, no random source; the same input gives the
 * same plan.
 *
 * A plan obeys the rules G1 to G6, in this order, and then G9. G11 moves only leaders. It contains
 * no replica that does not fit (G14), and relieves the nodes that are short of space (G15).
 *
 * If too few nodes are left for `copies` without those that are gone, these count as there: to
 * leave out who is silent is the leaders' business (R4), the plan only finds a substitute.
 *
 * Time is about linear in partitions: 16,384 on 1,000 nodes take some milliseconds. */
#ifndef REPLICATION_PLACEMENT_PLACE_H
#define REPLICATION_PLACEMENT_PLACE_H

#include "replication/coordinator/coordinator.h"
#include "replication/placement/disk_report.h"

enum { PLACE_COPIES_MAX = FOLLOWERS_MAX };

struct place_node {
	node_id id;
	const char *zone;
	enum node_state state;
	bool gone;                      /* silent long enough to need a substitute */
	bool is_scarce;                 /* its disk is nearly full (room.h) */
	bool is_short;                  /* its reports have shown that for a while (G15) */
	bool was_full;                  /* lately, so it leads last (G5) */
	bool is_unmeasured;             /* its first report is still expected, so G4 adds nothing */
	bool is_aside;                  /* R24; only a forecast needs it */
	uint64_t weight;                /* G4; 0: the average of the others */
	const struct disk_report *disk; /* NULL: unknown, so everything fits unless it is scarce */
};

/* Who should hold one partition. */
struct place_wanted {
	unsigned count;                  /* 0: nothing is known of the partition */
	node_id nodes[PLACE_COPIES_MAX]; /* the preferred leader first, the others by rising id */
	/* A replica fits on no node. Its place is empty, or a member that should leave keeps it. */
	bool lacks_space;
};

struct place_input {
	const struct place_node *nodes; /* by rising id */
	unsigned node_count;
	const struct configuration *configs; /* of each partition; version 0: not known */
	unsigned partitions;
	unsigned copies; /* 1 .. PLACE_COPIES_MAX */
	unsigned loops;  /* of each node; 0 counts as 1 */
	bool by_weight;  /* otherwise all nodes weigh the same */
};

/* `plan` has in->partitions places, and holds what was planned before: so a node that is away for a
 * moment keeps its place, though it is in no configuration just now. Cleared: nothing was. Not even
 * one usable node: nothing is planned (count 0). */
void place_plan(const struct place_input *in, struct place_wanted *plan);

/* Returns the members of a partition in a cluster that is created with the nodes 1 to `nodes`. Each
 * node leads a range of consecutive partitions, which any number of loops divides evenly. */
struct configuration place_initial(partition_id p, unsigned partitions, unsigned nodes,
				   unsigned copies);

bool place_wants(const struct place_wanted *w, node_id node);
bool place_wanted_eq(const struct place_wanted *a, const struct place_wanted *b); /* tests */
/* The leader, a follower or the learner. */
bool place_holds(const struct configuration *c, node_id node);

#endif
