/* snapshot_pace.h: finds the bandwidth that clients leave for the snapshots that a node sends.
 *
 * No node knows the speed of its network or of a learner's disk, so it raises the bandwidth until
 * others have to wait, and then lowers it. Two delays show that:
 *
 *	heartbeats   to the learners queue behind the snapshots if a link is full
 *	commits      of clients' changes also wait for the disks and cores of all replicas
 *
 * Clients can push the bandwidth down to PACE_BUSY_BYTES, so a copy ends even on a busy cluster.
 * It falls further only to protect the leases, long before a heartbeat is too late for one (L3).
 *
 * Pure. */
#ifndef REPLICATION_SNAPSHOT_SNAPSHOT_PACE_H
#define REPLICATION_SNAPSHOT_SNAPSHOT_PACE_H

#include <stdint.h>

/* In bytes per second. */
enum { PACE_MIN_BYTES = 128 << 10, PACE_FIRST_BYTES = 1 << 20, PACE_BUSY_BYTES = 8 << 20 };

/* What has happened in one REPLICA_TICK_MILLISECONDS. */
struct pace_sample {
	uint64_t sent_bytes;
	uint64_t commits, commit_ms; /* their number, and the sum of their times */
	uint64_t heartbeat_delay_ms; /* the longest, of all learners */
};

/* {0} is a node that has sent nothing yet. */
struct snapshot_pace {
	uint64_t bandwidth;
	uint64_t used;            /* of it, on a short average */
	uint64_t usual_commit_us; /* a long average, without the snapshots' effect */
	unsigned settling_ticks;  /* until the samples show the effect of the last reduction */
};

/* Returns the bytes per second for the next tick, which are never 0. */
uint64_t snapshot_pace_next(struct snapshot_pace *p, const struct pace_sample *s);

#endif
