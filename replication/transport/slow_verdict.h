/* slow_verdict.h: decides whether this node is slow, whether it steps aside for that (N12), and
 * whether it should turn clients away (N13).
 *
 * In the flow: each tick, a sample of this node's delays and the reports in its peers' beats ->
 * [verdict] -> the report in its own beats. slow_health.c and the simulator drive it.
 *
 * A node judges only itself, so that all leaders act on the same verdict.
 *
 * Pure: time is passed in, in ms of CLOCK_BOOTTIME. */
#ifndef REPLICATION_TRANSPORT_SLOW_VERDICT_H
#define REPLICATION_TRANSPORT_SLOW_VERDICT_H

#include "storage/base/ids.h"

#include <stdbool.h>
#include <stdint.h>

enum {
	SLOW_DELAY_MILLISECONDS = 100,        /* a delay is excessive above this, */
	SLOW_PEERS_FACTOR = 10,               /* and above so many times that of most peers */
	SLOW_RECENT_MILLISECONDS = 30 * 1000, /* a first verdict lasts this long, */
	SLOW_PROBATION_MILLISECONDS = 10 * 60 * 1000, /* and one that recurs this long */
	SLOW_LACKING_MILLISECONDS = 30 * 1000,
};

/* They are sent to peers. */
enum slow_state {
	SLOW_NOT,
	SLOW_ON_PROBATION, /* the verdict has recurred, but the last fault is not recent */
	SLOW_DISK,
	SLOW_STARVED, /* its threads wait for a CPU, which also delays its syncs */
};

enum delay_kind {
	DELAY_SYNC, /* the mean time of the syncs in one period of about a second */
	DELAY_LOOP, /* the longest wait for an event loop or the heartbeats' thread in one period */
	DELAY_KINDS,
};

/* What a beat reports. */
struct slow_report {
	uint32_t delays_ms[DELAY_KINDS]; /* of the last period that had any */
	enum slow_state state;
	bool is_aside;    /* because it is slow */
	bool is_complete; /* it serves clients, and reaches the leaders of all partitions */
};

/* A peer that this node hears. */
struct slow_peer {
	node_id node;
	struct slow_report report;
};

/* What one tick has measured. */
struct slow_sample {
	node_id self;
	uint64_t now_ms;
	uint64_t syncs, sync_us; /* completed since the start, and their total time */
	uint32_t loop_ms;        /* the longest wait that has ended since the last tick */
	bool is_loop_overdue;    /* an excessive wait has yet to end */
	bool lacks_partitions;
	bool is_unfit; /* it turns clients away for a reason that is not decided here */
};

/* {0} precedes the first tick. */
struct slow_verdict {
	struct slow_report own;
	uint32_t peers_ms[DELAY_KINDS]; /* more than half of the peers have at most these delays */
	uint64_t now_ms, started_ms;

	struct slow_sample period; /* its first sample, with the longest wait since */
	struct slow_streak {
		unsigned periods; /* consecutive ones with an excessive delay */
		uint64_t since_ms;
	} streaks[DELAY_KINDS];
	uint64_t fault_ms, starved_ms; /* the last fault, and the last of that kind */
	uint64_t hold_ms; /* how long the verdict outlasts that; 0: there has been no verdict */

	uint64_t lacking_ms; /* since when it lacks partitions; 0: it does not */
	bool has_complete_peer;
};

void slow_verdict_tick(struct slow_verdict *v, const struct slow_sample *s,
		       const struct slow_peer *peers, unsigned count);
/* Returns true if the node is slow or about to be found so. It must not win a leadership then. */
bool slow_verdict_is_suspect(const struct slow_verdict *v);

/* Returns the penalty that chooses leaders (G13). One fault of a link or lane outweighs slowness,
 * because a leader at the end of a bad link leaves accounts unavailable. */
static inline unsigned slow_leader_penalty(unsigned faults, bool is_slow)
{
	return 2 * faults + is_slow;
}

/* Why a node turns clients away. Neither applies unless a peer is complete, so they never apply to
 * all nodes. */
enum slow_refusal { SLOW_SERVES, SLOW_REFUSES_STARVED, SLOW_REFUSES_LACKING };
enum slow_refusal slow_verdict_refusal(const struct slow_verdict *v);

#endif
