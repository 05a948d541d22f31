/* replica_lease.h: who may believe what from heartbeats (L1 to L5), pure.
 *
 * Heartbeats go between nodes, every 100 ms, on a thread of their own. An answer of node B to a
 * heartbeat of node A promises, for each partition that the heartbeat names with its version, that
 * B will not take it over from A within HEARTBEAT_PROMISE_MILLISECONDS of having received that
 * heartbeat; exceptions are listed (B's replica_promises() differs from what was named). So the
 * layer below (replication/transport/heartbeat.h) keeps four facts per peer and partition, the
 * newest heartbeat (by its number) deciding:
 *
 *	heard_ms          heartbeat_silent_since_ms()
 *	names             heartbeat_leader_names()
 *	yields            heartbeat_leader_stopped(), asked for the adopted version
 *	full, scarce      heartbeat_peer_is_full(), heartbeat_peer_is_scarce()
 *	promise_ms        heartbeat_counted_ms()
 *	promise_version   the version that was given to heartbeat_name()
 *
 * After each step the driver publishes replica_promises() (heartbeat_mark()) and replica_names()
 * with `yields` (heartbeat_name()). */
#ifndef REPLICATION_REPLICA_REPLICA_LEASE_H
#define REPLICATION_REPLICA_REPLICA_LEASE_H

#include "replication/coordinator/coordinator.h"

#include <stdbool.h>
#include <stdint.h>

/* What the heartbeat layer knows of one peer. Times are ours, CLOCK_BOOTTIME, of this incarnation;
 * 0: never. */
struct peer_facts {
	node_id node;
	bool removed;      /* R20: the operator has removed it from the cluster */
	uint64_t boot;     /* R21: identifies its incarnation; 0: not known */
	uint64_t heard_ms; /* when its newest heartbeat came */
	uint64_t names;    /* the version in which it says to lead this partition; 0: it does not */
	bool yields;       /* that said: it does not lead this partition any more (R12) */
	bool full;         /* ... and that its disk is full, */
	bool scarce;       /* ... or nearly, */
	bool stuck;        /* ... or that it can't write at all */
	bool is_starved;   /* G13: and this node has no penalty; only a follower's tick has it */
	/* R24; only a leader's tick has these three. */
	bool is_aside;
	bool leaves;   /* it is about to stop */
	uint64_t zone; /* is equal for the nodes of one zone */
	/* We sent the newest heartbeat that it answered without an exception then, with this
	 * version named. */
	uint64_t promise_ms;
	uint64_t promise_version;
};

/* The facts of `node`; all zero if there are none. */
struct peer_facts lease_facts(const struct peer_facts *facts, unsigned count, node_id node);

/* The leader: does the promise of one follower let us read what was pinned in `version`? */
bool lease_holds(const struct peer_facts *f, uint64_t version, uint64_t now_ms);
/* The same without a clock (reads: strict): the heartbeat was sent after the pin was taken. */
bool lease_holds_strictly(const struct peer_facts *f, uint64_t version, uint64_t pinned_ms);

/* A follower: has it kept still long enough for its promises to be over? Timers run from the
 * newest heartbeat, but not from before `timers_ms` (its own start; a late tick). */
bool lease_is_silent(const struct peer_facts *f, uint64_t timers_ms, uint64_t now_ms,
		     uint64_t longer_ms);
/* Not heard for a moment: it may be about to be silent, too. */
bool lease_is_doubtful(const struct peer_facts *f, uint64_t timers_ms, uint64_t now_ms);
/* What was promised before `since_ms` is over. */
bool lease_is_over(uint64_t since_ms, uint64_t now_ms);

#endif
