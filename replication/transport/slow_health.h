/* slow_health.h: which nodes are slow or aside (N12), and whether this node should turn clients
 * away (N13). The heartbeat thread runs the verdict of slow_verdict.h. Until FEATURE_BAD_LINKS
 * applies, no node is slow.
 *
 * `node` may be this node. Thread: any; wait-free. */
#ifndef REPLICATION_TRANSPORT_SLOW_HEALTH_H
#define REPLICATION_TRANSPORT_SLOW_HEALTH_H

#include "replication/transport/slow_verdict.h"

struct heartbeat;

/* Records what the node's row in etcd states. A peer must have been set before. */
void slow_health_set_row(struct heartbeat *h, node_id node, const char *zone, bool is_set_aside);
/* Records whether this node lacks a reachable leader for any partition. At first it does. */
void slow_health_set_lacking(struct heartbeat *h, bool lacks_partitions);

struct slow_status {
	enum slow_state state; /* SLOW_NOT for a peer that has not been heard for a while */
	bool is_set_aside;     /* by the operator */
	/* For any reason, including bad links to most peers (G12). The operator's choice gives way
	 * to a slow node. */
	bool is_aside;
	/* It is aside, or slow while another node is. Promoted, it might be lost again (R4). */
	bool stays_learner;
	uint64_t since_ms;  /* when this node learned of the verdict; CLOCK_BOOTTIME */
	uint32_t delay_ms;  /* of the kind that `state` names, */
	uint32_t others_ms; /* and the same of the other nodes, as far as this one knows it */
	uint64_t zone;      /* a hash of its name */
};
struct slow_status slow_health_status(const struct heartbeat *h, node_id node);
/* Returns true if the node is slow or set aside, and so should not lead. */
bool slow_health_avoids(const struct heartbeat *h, node_id node);
enum slow_refusal slow_health_refusal(const struct heartbeat *h);

#endif
