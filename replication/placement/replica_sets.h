/* replica_sets.h: counts the partitions that have each set of nodes, so that a plan can prefer the
 * sets that exist already (G9). Sets are counted by their hash: a rare collision only spoils a
 * preference. Thread: the owner's. */
#ifndef REPLICATION_PLACEMENT_REPLICA_SETS_H
#define REPLICATION_PLACEMENT_REPLICA_SETS_H

#include <stddef.h>
#include <stdint.h>

struct replica_sets {
	uint64_t *hashes; /* by partition: the XOR of the hashes of its nodes */
	uint32_t *counts; /* by hash */
	size_t slots;
};

/* No partition has a node yet. */
void replica_sets_init(struct replica_sets *s, unsigned partitions);
void replica_sets_free(struct replica_sets *s);
/* Adds the node to the partition's set, or removes it if it is there. */
void replica_sets_toggle(struct replica_sets *s, unsigned partition, uint32_t node);
/* Returns how many partitions have the set that this one would have with `to` in place of `from`.
 * Either may be UINT32_MAX for no node. */
unsigned replica_sets_count(const struct replica_sets *s, unsigned partition, uint32_t from,
			    uint32_t to);

#endif
