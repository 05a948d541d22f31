#include "replication/partition/partition_health.h"

#include "replication/partition/owner.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/peers.h"
#include "replication/partition/shared.h"
#include "replication/placement/place_order.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/lane_health.h"
#include "replication/transport/link_health.h"
#include "replication/transport/slow_health.h"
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

/* ---- blocked lanes, bad links and slow nodes ---- */

uint64_t partition_heard_ms(const struct partition *p, node_id peer)
{
	const struct heartbeat *h = peers_heartbeat(p->owner->node->peers);
	uint64_t heard_ms = heartbeat_silent_since_ms(h, peer);

	if (!lane_health_is_deaf(h, peer) || !replica_leads(&p->replica))
		return heard_ms;
	return MIN(heard_ms, MAX(heartbeat_answered_ms(h, peer), 1)); /* 0 would mean unknown */
}

static unsigned penalty_of(const void *data, node_id node)
{
	const struct partition *p = data;

	return link_health_leader_penalty(peers_heartbeat(p->owner->node->peers), node);
}

static bool may_win(const void *data, node_id node)
{
	const struct partition *p = data;

	return link_health_is_settled(peers_heartbeat(p->owner->node->peers), node) &&
	       partition_may_give_to(p, node);
}

static const char *handover_message(const struct heartbeat *h, node_id self)
{
	if (slow_health_avoids(h, self))
		return "transferring leadership (this node is slow or set aside)";
	return lane_health_penalty(h, self) > 0
		       ? "transferring leadership (a cluster port is blocked)"
		       : "transferring leadership (a link is bad)";
}

/* The leader acts by itself, because the placer's orders may not reach it. */
void partition_hand_over_by_penalty(struct partition *p)
{
	if (p->abandoned || p->replica.state != REPLICA_LEADING)
		return;
	const struct heartbeat *h = peers_heartbeat(p->owner->node->peers);
	struct place_penalties view = { penalty_of, may_win, p };
	node_id heir = place_better_leader(partition_config(p), p->id, &view);

	if (heir.v != 0 && partition_hand_over(p, heir) && p->replica.state != REPLICA_LEADING)
		log_info(handover_message(h, p->replica.self), LOG_PARTITION(p->id),
			 LOG_U64("peer", heir.v));
}

bool partition_has_learner_aside(const struct partition *p)
{
	const struct peers *peers = p->owner->node->peers;
	node_id learner = partition_config(p)->learner;

	return learner.v != 0 && peers != NULL &&
	       slow_health_status(peers_heartbeat(peers), learner).stays_learner;
}
