/* placer.h: the nodes and configurations of the cluster as one node knows them, and, on the node
 * that is the placer, the plan and its execution.
 *
 * In the flow: coordinator -> events and news -> [placer] -> plan (place.h) -> orders
 * (place_order.h) -> the leaders -> swaps -> news.
 *
 * Every node that knows others has one, so that each can say what it knows and change the state of
 * a node; orders come only from the one whom the coordinator made the placer. Were there two for a
 * moment, both would send orders, each for a version; what follows from them are swaps.
 *
 * Thread: loop 0's. */
#ifndef REPLICATION_PLACEMENT_PLACER_H
#define REPLICATION_PLACEMENT_PLACER_H

#include "replication/placement/place_order.h"

struct placer;

struct placer_options {
	node_id self;
	unsigned partitions;
	unsigned copies;          /* wanted of each partition */
	unsigned loops;           /* of this node, which the plan assumes for all (G11) */
	uint64_t gone_ms;         /* 0: NODE_GONE_SECONDS */
	bool replaces_by_address; /* D7 */
	struct coordinator *coordinator;
	/* Since when nothing was heard of the node, in ms of CLOCK_BOOTTIME. */
	uint64_t (*silent_since_ms)(void *data, node_id node);
	/* Returns true if the node's lanes are worse than those of others (G10). May be NULL. */
	bool (*is_impaired)(void *data, node_id node);
	/* Returns the penalty that chooses leaders (G12). May be NULL. */
	unsigned (*leader_penalty)(void *data, node_id node);
	/* Returns true if the node, which is a learner, is aside (R24). May be NULL. */
	bool (*is_aside)(void *data, node_id node);
	/* Returns true if the node says that its disk is nearly full. May be NULL. */
	bool (*is_scarce)(void *data, node_id node);
	/* Returns true if the node says that it cannot write. May be NULL. */
	bool (*is_full)(void *data, node_id node);
	/* Sends this node's report to another; may get lost. NULL: no reports are expected. */
	void (*send_report)(void *data, node_id to, const struct disk_report *r);
	/* To the leader of `p`; may get lost. */
	void (*send)(void *data, node_id leader, partition_id p, const struct place_order *o);
	void *data;
};

/* `o` is copied; what it names outlives it. */
struct placer *placer_new(const struct placer_options *o);
/* Who still waits for an answer (struct placer_wish) is told ERR_CLOSED. Accepts NULL, leaves NULL.
 */
void placer_free(struct placer **p);

/* What the coordinator tells: all events, the news of loop 0. */
void placer_on_event(struct placer *p, const struct coordinator_event *e);
void placer_on_news(struct placer *p, const struct coordinator_news *n);
/* Takes over the report of a node, which may be this one, and leaves NULL. */
void placer_on_disk(struct placer *p, node_id node, struct disk_report **report);
/* Returns true if a replica is being copied to another node that is running. */
bool placer_has_other_learners(const struct placer *p);
/* Every PLACER_TICK_MILLISECONDS. */
void placer_tick(struct placer *p, uint64_t now_ms);

/* ---- what the operator wants of a node ---- */

/* G4. Each needs FEATURE_DISKS (ERR_EXISTS). */
enum placer_weighing {
	WEIGH_AS_BEFORE,
	WEIGH_BY_COUNT, /* the cluster, so `node` is 0 */
	WEIGH_BY_SIZE,  /* likewise */
	WEIGH_NODE,     /* only in a cluster that weighs by size (ERR_EXISTS) */
};

struct placer_wish {
	node_id node;
	/* NODE_DRAINING: everything moves off. NODE_MEMBER: it may hold something (again).
	 * NODE_REMOVED: never again; only what holds nothing (ERR_EXISTS) is removed, */
	enum node_state state;
	/* or what does not run any more and will never come back, unless it is the last member of
	 * a partition (ERR_EXISTS). */
	bool lost;
	/* Not 0: nothing of the above is wanted, but that the cluster speaks this protocol from now
	 * on, which every node must (ERR_EXISTS). */
	unsigned protocol;
	/* Not ASIDE_UNCHANGED: only this is wanted. One node is set aside at a time
	 * (ERR_EXISTS). */
	enum { ASIDE_UNCHANGED, ASIDE_SET, ASIDE_UNDONE } aside;
	/* Any but the first: nothing of the above is wanted either. */
	enum placer_weighing weighing;
	uint64_t weight_bytes; /* of WEIGH_NODE; 0: the size of its disk */
	/* Once: OK, ERR_NOT_FOUND (no such node, or it is removed already), ERR_EXISTS, ERR_BUSY,
	 * ERR_TIMED_OUT (it may still be done), ERR_UNSUPPORTED (this node is alone), ERR_CLOSED;
	 * `why` is a line for people, empty for OK. Thread: loop 0's. */
	void (*done)(void *data, int rc, const char *why);
	void *data;
};

void placer_wish(struct placer *p, const struct placer_wish *w);

/* ---- what is known, for people ---- */

struct placer_node {
	struct node_row row;
	bool here;          /* heard a moment ago, or this one */
	bool is_replaced;   /* D7 */
	uint64_t silent_ms; /* since it was heard */
	uint64_t known_ms;  /* since this node learned of its current incarnation */
	unsigned replicas;  /* as a member */
	unsigned leads;     /* of these */
	unsigned learns;    /* is being copied to it */
};

struct placer_figures {
	bool is_placer;
	bool complete;       /* everything that there is has been told */
	unsigned partitions; /* that are known */
	unsigned moving;     /* have a learner that is not aside */
	/* Only what the placer itself knows: */
	unsigned unfinished;    /* differ from the plan in their members */
	unsigned led_elsewhere; /* ... in their leader only, and not because of a penalty */
};

void placer_figures(const struct placer *p, struct placer_figures *ret);
/* All nodes by rising id, the removed ones too; returns how many. free(*ret). */
unsigned placer_nodes(const struct placer *p, struct placer_node **ret);
/* Completes a node of which only `row` is set, because the coordinator has not listed it yet. */
void placer_describe_unlisted(const struct placer *p, struct placer_node *node);
/* Version 0: not known. */
const struct configuration *placer_config(const struct placer *p, partition_id id);

#endif
