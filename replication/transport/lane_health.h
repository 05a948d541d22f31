/* lane_health.h: which lanes between this node and its peers work (N9). The heartbeat thread probes
 * the outgoing direction (lane_probe.h). Each beat tells the peer which lanes to it are blocked,
 * and the sender's own faults.
 *
 * Thread: any; wait-free. */
#ifndef REPLICATION_TRANSPORT_LANE_HEALTH_H
#define REPLICATION_TRANSPORT_LANE_HEALTH_H

#include "replication/transport/lane_probe.h"
#include "replication/transport/link.h"

struct heartbeat;

/* Returns the state of the direction from this node to the peer. */
enum lane_state lane_health_to(const struct heartbeat *h, node_id peer, enum peer_lane lane);
/* Returns true if the peer reports that its frames do not arrive here. */
bool lane_health_is_blocked_from(const struct heartbeat *h, node_id peer, enum peer_lane lane);
/* Returns true if the peer sends heartbeats, but does not answer this node's. */
bool lane_health_is_deaf(const struct heartbeat *h, node_id peer);
/* Returns true if the peer is deaf, or if messages cannot pass in one direction, not even through
 * another lane. */
bool lane_health_is_severed(const struct heartbeat *h, node_id peer);
/* Returns the lane that carries the messages of `lane`, which is the control or the bulk lane, to
 * the peer: the other of the two while `lane` is blocked. */
enum peer_lane lane_health_route(const struct heartbeat *h, node_id peer, enum peer_lane lane);

/* For the remaining functions, `node` may be this node. */

/* Returns the node's fault in the control or the bulk lane. */
enum lane_fault lane_health_fault(const struct heartbeat *h, node_id node, enum peer_lane lane);
/* Returns 0 for a node without faults, and otherwise a number that grows with them. */
unsigned lane_health_penalty(const struct heartbeat *h, node_id node);
/* Returns true if another running node has a lower penalty. That is never true of all nodes. */
bool lane_health_is_impaired(const struct heartbeat *h, node_id node);

#endif
