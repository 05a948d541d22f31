/* lane_probe.h: decides whether a lane to one peer works, and how badly blocked lanes impair a node
 * (N9). Pure: time is passed in, in ms of CLOCK_BOOTTIME.
 *
 * A probe is an empty message. It has arrived when the peer's heartbeats report another frame than
 * they did when it was sent (link_proof.h), so any other traffic proves the lane too. One probe is
 * outstanding at a time, and each success moves on to the next channel.
 *
 * Since FEATURE_BAD_LINKS, probes are padded, and the marks count only large frames. */
#ifndef REPLICATION_TRANSPORT_LANE_PROBE_H
#define REPLICATION_TRANSPORT_LANE_PROBE_H

#include <stdbool.h>
#include <stdint.h>

enum {
	LANE_PROBE_MILLISECONDS = 1000,
	LANE_PROBE_SPACING_MILLISECONDS = 20, /* at most 50 probes a second in each lane */
	LANE_LARGE_PROBE_MILLISECONDS = 2000,
	LANE_LARGE_PROBE_SPACING_MILLISECONDS = 100, /* at most 91 kB a second in each lane */
	/* Longer than it takes a node to report a stuck loop, which also stops the control lane. */
	LANE_BLOCKED_MILLISECONDS = 5000,
	LANE_PROOF_EXPIRY_MILLISECONDS = 10000, /* after the next probe was due */
	LANE_SETTLE_MILLISECONDS = 2000,        /* longer than the verdicts of all nodes differ */
};

enum lane_state { LANE_UNKNOWN, LANE_OPEN, LANE_BLOCKED };

/* {0} is a lane that was never probed. */
struct lane_probe {
	enum lane_state state;
	bool is_outstanding;
	unsigned turn;        /* counts successes, and selects the channel */
	unsigned channel;     /* of the outstanding probe */
	uint64_t mark;        /* what the peer had reported of that channel */
	uint64_t sent_ms;     /* 0: never */
	uint64_t proven_ms;   /* when a probe last arrived */
	uint64_t observed_ms; /* since when the probe is known to be missing */
};

struct lane_observation {
	uint64_t now_ms;
	uint64_t interval_ms; /* lane_probe_interval_ms() */
	uint64_t mark;        /* the peer's newest report of lane_probe.channel; 0: none */
	/* Both nodes run on time and exchange heartbeats. Otherwise a loss proves nothing. */
	bool is_reliable;
};

/* Returns the time between two probes of one lane to one peer. */
uint64_t lane_probe_interval_ms(unsigned peers, bool is_large);
/* Updates the state. Returns true if the caller must send a probe and call lane_probe_sent(). */
bool lane_probe_observe(struct lane_probe *p, const struct lane_observation *o);
/* `mark` is the peer's newest report of `channel`. */
void lane_probe_sent(struct lane_probe *p, unsigned channel, uint64_t mark, uint64_t now_ms);
/* Forgets what the peer's previous incarnation has proven. A blocked lane stays blocked. */
void lane_probe_restart(struct lane_probe *p);

/* ---- the node as a whole ---- */

/* A blocked port affects both ends of each connection. The node at fault is the one that has the
 * problem with most of its peers, and a closed port is more likely than a rule for outgoing
 * connections. */
enum lane_fault { LANE_FAULT_NONE, LANE_FAULT_OUTGOING, LANE_FAULT_INCOMING };

/* Of one lane, over the peers that this node hears. */
struct lane_tally {
	unsigned peers;
	unsigned blocked_to, blocked_from;
};

/* {0} is a lane without a fault. */
struct lane_verdict {
	enum lane_fault fault;
	enum lane_fault candidate;
	uint64_t candidate_ms; /* since when the tally shows it */
};

/* Changes v->fault once the tally has shown another one for LANE_SETTLE_MILLISECONDS. */
void lane_verdict_update(struct lane_verdict *v, const struct lane_tally *t, uint64_t now_ms);

#endif
