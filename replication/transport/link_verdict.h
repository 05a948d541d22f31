/* link_verdict.h: decides whether the network link between this node and a peer is bad (N10), and
 * what the bad links add to the nodes' penalties (G12). Here, a link comprises all lanes.
 *
 * In the flow: beats and their answers -> one [verdict] for each peer -> each tick, a [survey] of
 * all verdicts -> the report in the next beats. link_health.c and the simulator drive it.
 *
 * Pure: time is passed in, in ms of CLOCK_BOOTTIME. */
#ifndef REPLICATION_TRANSPORT_LINK_VERDICT_H
#define REPLICATION_TRANSPORT_LINK_VERDICT_H

#include "storage/base/ids.h"

#include <stdbool.h>
#include <stdint.h>

enum {
	LINK_SUSPECTS_MAX = 8,
	LINK_RECENT_MILLISECONDS = 30 * 1000,         /* a first verdict lasts this long, */
	LINK_PROBATION_MILLISECONDS = 10 * 60 * 1000, /* and one that recurs this long */
	LINK_ABSENT_MILLISECONDS = 10 * 1000,         /* longer than a restart usually takes */
	LINK_START_MILLISECONDS = 10 * 1000,          /* until a node is settled */
	LINK_SETTLE_MILLISECONDS = 5 * 1000,          /* the same after a stall */
};

/* All but the first are bad. The higher of two ends' states counts. They are sent to peers. */
enum link_state {
	LINK_GOOD,
	LINK_ON_PROBATION, /* the verdict has recurred, but the last fault is not recent */
	LINK_LATE,         /* short interruptions have added up */
	LINK_SILENT,       /* one interruption has sufficed */
	LINK_SEVERED,      /* heartbeats pass, but large frames do not */
};

struct link_suspects {
	unsigned count;
	node_id nodes[LINK_SUSPECTS_MAX];
};

/* What a beat reports. An answer has only `suspects`: those of the beat that it vouches for. */
struct link_report {
	enum link_state state; /* the sender's own verdict on its link to the receiver */
	unsigned penalty;      /* the number of the sender's bad links */
	bool is_settled, is_outcast;
	struct link_suspects suspects; /* the peers whose answers the sender misses */
};

/* What this node knows of its link to one peer. */
struct link_verdict {
	uint64_t answered_ms; /* when the newest answered beat was sent; 0: there is none */
	uint64_t arrived_ms;  /* when that answer arrived */
	uint64_t steady_ms;   /* since when no answer has been late */
	uint64_t excused_ms;  /* no answer to an earlier beat is missed */
	uint64_t vouched_ms;  /* when a third node last vouched for the peer; 0: never */
	unsigned late_ticks;
	uint64_t forgiven_ms;   /* when late_ticks last shrank */
	unsigned outages;       /* in close succession, with or without a witness */
	unsigned outage_weight; /* of the current one: 1, or 2 if it is long; 0: there is none */
	uint64_t outage_ms;     /* the last tick of one */

	enum link_state own;
	uint64_t fault_ms; /* the last fault */
	uint64_t hold_ms;  /* how long the verdict outlasts that; 0: there has been no verdict */

	struct link_report reported; /* by the peer's newest beat */
};

/* ---- one link ---- */

/* Begins with a new peer or a new incarnation of it. A verdict outlasts the peer's restart. */
void link_verdict_meet(struct link_verdict *v, uint64_t now_ms);
/* Records that the peer has answered the beat that was sent at `sent_ms`. */
void link_verdict_on_answer(struct link_verdict *v, uint64_t sent_ms, uint64_t now_ms);
/* Returns true if this node vouches for the peer when another node suspects it. */
bool link_verdict_may_vouch(const struct link_verdict *v, uint64_t now_ms);
/* Records that the answer which has just arrived from `witness` vouches for the peer. */
void link_verdict_on_vouch(struct link_verdict *v, const struct link_verdict *witness,
			   uint64_t now_ms);
/* Returns when this node or a witness last had an answer from the peer, or 0. */
uint64_t link_verdict_alive_ms(const struct link_verdict *v);
/* Returns the state by the verdicts of both ends. The link to an absent peer is good. */
enum link_state link_verdict_state(const struct link_verdict *v, uint64_t now_ms);

/* ---- the node as a whole ---- */

/* The result of one tick. {0} precedes the first. */
struct link_survey {
	uint64_t now_ms;
	uint64_t settled_ms; /* when this node is or was settled */
	bool is_tick_late;

	unsigned peers;
	unsigned penalty;       /* this node's bad links */
	unsigned recent_faults; /* those that are not merely on probation */
	unsigned highest;       /* penalty, of this node and all peers that are not absent */
	unsigned lowest;        /* penalty, of those peers that are settled; UINT_MAX: none is */
	struct link_suspects suspects;
	uint64_t suspects_alive_ms[LINK_SUSPECTS_MAX];
};

/* Begins a tick. `is_slow`: a loop or a sync of this node is taking long. */
void link_survey_begin(struct link_survey *s, uint64_t now_ms, bool is_tick_late, bool is_slow);
/* Updates the verdict on one link and counts it. `is_severed` is what the lane probes show. */
void link_survey_add(struct link_survey *s, node_id peer, struct link_verdict *v, bool is_severed);

/* The remaining functions need a complete survey. */

/* Returns the report for the next beat to the peer. */
struct link_report link_survey_report(const struct link_survey *s, const struct link_verdict *v);
/* Returns the penalty that this node presumes the peer to have, which is at least the reported
 * one. Each handover thus lowers the leader's reported penalty, and none can be undone. */
unsigned link_survey_penalty_of(const struct link_survey *s, const struct link_verdict *v);
/* Returns true if most of this node's links have recent faults, and a peer has fewer bad links.
 * That is never true of all nodes. */
bool link_survey_is_outcast(const struct link_survey *s);

/* Returns the name of a state in the admin API. */
const char *link_state_name(enum link_state state);

#endif
