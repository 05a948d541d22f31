/* link_health.h: which links between this node and its peers are bad (N10), and which nodes should
 * therefore lead (G10, G12). The heartbeat thread runs the verdicts of link_verdict.h. Until
 * FEATURE_BAD_LINKS applies, all links are good and all nodes are settled.
 *
 * Thread: any; wait-free. */
#ifndef REPLICATION_TRANSPORT_LINK_HEALTH_H
#define REPLICATION_TRANSPORT_LINK_HEALTH_H

#include "replication/transport/link_verdict.h"

struct heartbeat;

enum link_state link_health_state(const struct heartbeat *h, node_id peer);
/* Returns since when the link has been bad, in ms of CLOCK_BOOTTIME, or 0 if it is good. */
uint64_t link_health_bad_since_ms(const struct heartbeat *h, node_id peer);
/* Is like heartbeat_silent_since_ms(), but over a bad link it also counts what witnesses hear. */
uint64_t link_health_absent_since_ms(const struct heartbeat *h, node_id peer);
/* Returns the penalty that chooses leaders: it combines the node's lanes, links and
 * slowness. `node` may be this node. */
unsigned link_health_leader_penalty(const struct heartbeat *h, node_id node);
/* Returns false if the peer is starved, slow or has just started. */
bool link_health_is_settled(const struct heartbeat *h, node_id peer);
/* Returns link_survey_is_outcast() of the node, which may be this one. */
bool link_health_is_outcast(const struct heartbeat *h, node_id node);

#endif
