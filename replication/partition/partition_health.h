/* partition_health.h: what a partition does with measurements of health: it watches its own
 * commits (commit_watch.h), and moves its leadership away from blocked lanes, bad links and slow
 * nodes (G10, G12, G13).
 * Thread: the partition's loop. */
#ifndef REPLICATION_PARTITION_PARTITION_HEALTH_H
#define REPLICATION_PARTITION_PARTITION_HEALTH_H

#include "storage/base/ids.h"

#include <stdbool.h>
#include <stdint.h>

struct partition;

/* Is called each second. */
void partition_sample_commits(struct partition *p, uint64_t now_ms);
/* Hands over to a follower whose penalty is lower than this node's, if there is one. Is called
 * with each tick of a replica in a cluster. */
void partition_hand_over_by_penalty(struct partition *p);
/* Returns true if the partition has a learner on a node that is aside (R24). */
bool partition_has_learner_aside(const struct partition *p);
/* Returns when the peer was last heard, in ms of CLOCK_BOOTTIME. A leader does not count the
 * heartbeats of a peer that does not answer its own, and so removes it (R4). That peer grants no
 * lease, and would take over again and again. */
uint64_t partition_heard_ms(const struct partition *p, node_id peer);

#endif
