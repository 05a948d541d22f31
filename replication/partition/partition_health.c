#include "replication/partition/partition_health.h"

#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/peers.h"
#include "replication/partition/shared.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/lane_health.h"
#include "storage/base/logfmt.h"

/* ---- commits ---- */

/* Only in-sync replicas judge, because heartbeats name a partition to no other nodes. */
static bool lacks_leader(const struct partition *p)
{
	const struct node *n = p->owner->node;
	const struct replica *r = &p->replica;
	const struct configuration *c = r->config.version > 0 ? &r->config : &p->remembered;

	if (n->peers == NULL || c->leader.v == r->self.v)
		return true;
	if (!configuration_has_member(c, r->self))
		return false;
	const struct heartbeat *h = peers_heartbeat(n->peers);

	return !node_reaches(n, c->leader) || heartbeat_leader_names(h, c->leader, p->id) == 0 ||
	       heartbeat_peer_is_stuck(h, c->leader);
}

static enum commit_obstacle known_obstacle(const struct partition *p)
{
	const struct node *n = p->owner->node;
	const struct replica *r = &p->replica;

	if (p->stopped) {
		bool is_needed = n->peers == NULL ||
				 (r->config.leader.v == r->self.v && r->config.follower_count == 0);

		return is_needed ? COMMIT_STOPPED : COMMIT_POSSIBLE;
	}
	if (!replica_leads(r))
		return lacks_leader(p) ? COMMIT_NO_LEADER : COMMIT_POSSIBLE;
	if (db_is_short(n->db) || (r->cramped && partition_lacks_room(p)))
		return COMMIT_NO_SPACE;
	return replica_may_propose(r) ? COMMIT_POSSIBLE : COMMIT_FEW_REPLICAS;
}

void partition_sample_commits(struct partition *p, uint64_t now_ms)
{
	const struct replica *r = &p->replica;
	const struct op_job *first = p->ops_first != NULL ? p->ops_first : p->chunks_first;
	struct commit_sample s = {
		.obstacle = known_obstacle(p),
		.committed = r->committed.v,
		.has_uncommitted =
			!p->stopped && replica_leads(r) && r->committed.v < r->log.last.v,
		.first_waiting = first == NULL ? 0 : first->expires_ms,
	};

	commit_watch_sample(&p->commits, &s, now_ms);
}

/* ---- blocked lanes ---- */

uint64_t partition_heard_ms(const struct partition *p, node_id peer)
{
	const struct heartbeat *h = peers_heartbeat(p->owner->node->peers);
	uint64_t heard_ms = heartbeat_silent_since_ms(h, peer);

	if (!lane_health_is_deaf(h, peer) || !replica_leads(&p->replica))
		return heard_ms;
	return MIN(heard_ms, MAX(heartbeat_answered_ms(h, peer), 1)); /* 0 would mean unknown */
}

/* Returns the follower with the lowest penalty below this node's, or 0. The search starts at
 * another follower in each partition, which spreads the leaderships. */
static node_id better_leader(const struct partition *p)
{
	const struct heartbeat *h = peers_heartbeat(p->owner->node->peers);
	const struct configuration *c = partition_config(p);
	unsigned lowest = lane_health_penalty(h, p->replica.self);
	node_id best = { 0 };

	for (unsigned i = 0; lowest > 0 && i < c->follower_count; i++) {
		node_id node = c->followers[(i + p->id.v) % c->follower_count];

		if (lane_health_penalty(h, node) < lowest && partition_may_give_to(p, node)) {
			lowest = lane_health_penalty(h, node);
			best = node;
		}
	}
	return best;
}

/* The leader acts by itself, because the placer's orders may not reach it. */
void partition_avoid_blocked_lanes(struct partition *p)
{
	if (p->abandoned || p->replica.state != REPLICA_LEADING)
		return;
	node_id heir = better_leader(p);

	if (heir.v != 0 && partition_hand_over(p, heir) && p->replica.state != REPLICA_LEADING)
		log_info("transferring leadership (a cluster port is blocked)",
			 LOG_PARTITION(p->id), LOG_U64("peer", heir.v));
}
