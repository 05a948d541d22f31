#include "replication/partition/place_carry.h"

#include "replication/partition/owner.h"
#include "replication/partition/partition_health.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/peers.h"
#include "replication/partition/shared.h"
#include "replication/placement/place_order.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/lane_health.h"
#include "replication/transport/link_health.h"
#include "replication/transport/transport.h"
#include "storage/base/clock.h"
#include "storage/base/logfmt.h"
#include "storage/kv/room.h"

/* It says so, has asked to be left out, or cannot be reached. A node that came back has another
 * boot id. */
static bool wants_to_leave(const struct partition *p, node_id node)
{
	struct boot_id boot;

	if (!partition_may_give_to(p, node) ||
	    lane_health_is_severed(peers_heartbeat(p->owner->node->peers), node))
		return true;
	for (unsigned i = 0; i < FORMER_MEMBERS_MAX; i++) {
		const struct leave_request *l = &p->lead.left[i];

		if (l->node.v == node.v && clock_boot_ms() < l->at_ms + PLACE_LEFT_MILLISECONDS)
			return heartbeat_peer_boot(peers_heartbeat(p->owner->node->peers), node,
						   &boot) &&
			       boot_id_eq(boot, l->boot);
	}
	return false;
}

static bool is_scarce(const struct partition *p, node_id node)
{
	return heartbeat_peer_is_scarce(peers_heartbeat(p->owner->node->peers), node);
}

/* With less room than here it would be full before it has everything. */
static bool lacks_room(const struct partition *p, node_id node)
{
	return is_scarce(p, node) && !room_is_scarce(p->owner->node->db->room);
}

/* G10. The placer may not know it yet. */
static bool has_worse_lanes(const struct partition *p, node_id node)
{
	const struct heartbeat *h = peers_heartbeat(p->owner->node->peers);

	return lane_health_penalty(h, node) > lane_health_penalty(h, p->replica.self);
}

/* G12: a bad link bars a node from leading, but not from holding a replica. */
static bool is_worse_leader(const struct partition *p, node_id node)
{
	const struct heartbeat *h = peers_heartbeat(p->owner->node->peers);

	return link_health_leader_penalty(h, node) > link_health_leader_penalty(h, p->replica.self);
}

/* R4 is about to remove a member with a full disk, so no other one can be spared. */
static bool has_full_member_besides(const struct partition *p, node_id node)
{
	const struct configuration *c = partition_config(p);
	bool is_full = db_is_short(p->owner->node->db);

	for (unsigned i = 0; !is_full && i < c->follower_count; i++)
		is_full = c->followers[i].v != node.v &&
			  heartbeat_peer_is_full(peers_heartbeat(p->owner->node->peers),
						 c->followers[i]);
	return is_full;
}

static void say(const struct partition *p, const char *what, node_id node)
{
	log_info(what, LOG_PARTITION(p->id), LOG_U64("peer", node.v),
		 LOG_U64("version", partition_config(p)->version));
}

static void take_step(struct partition *p, struct place_step s)
{
	switch (s.kind) {
	case PLACE_NOTHING: return;
	case PLACE_TAKE_ON:
		if (!wants_to_leave(p, s.node) && !lacks_room(p, s.node) &&
		    !has_worse_lanes(p, s.node) && partition_take_on(p, s.node))
			say(p, "adding learner (placement plan)", s.node);
		return;
	case PLACE_LEAVE_OUT:
		if ((s.node.v == partition_config(p)->learner.v ||
		     !has_full_member_besides(p, s.node)) &&
		    partition_leave_out(p, s.node))
			say(p, "removing replica (placement plan)", s.node);
		return;
	case PLACE_HAND_OVER:
		if (partition_hand_over(p, s.node))
			say(p, "transferring leadership (placement plan)", s.node);
		return;
	}
}

/* The leader may know better than the placer which followers cannot lead. */
static void follow_order(struct partition *p, struct place_order *o)
{
	const struct configuration *c = partition_config(p);

	for (unsigned i = 0; i < o->count; i++) {
		node_id node = o->wanted[i].node;

		if (node.v != c->leader.v && configuration_has_member(c, node) &&
		    (wants_to_leave(p, node) || is_worse_leader(p, node)))
			o->wanted[i].ready = false;
	}
	o->is_learner_aside = partition_has_learner_aside(p);
	take_step(p, place_next(c, o));
}

/* G7. Full disks do not count: only the placer knows where a replica fits (R15), while leaders that
 * chose for themselves would all fill the same disk. */
static bool needs_rescue(const struct replica *r)
{
	return replica_lacks_members(r) &&
	       !(replica_has_enough(r) && (r->crowded || r->full_ms != 0));
}

/* A nearly full node is no substitute for a member whose disk hangs. */
static bool is_usable(const void *data, node_id node)
{
	const struct partition *p = data;
	bool is_substitute = p->replica.cramped && replica_has_enough(&p->replica);

	return !wants_to_leave(p, node) && !(is_substitute && is_scarce(p, node));
}

static bool is_deaf(const void *data, node_id node)
{
	const struct partition *p = data;

	return replica_is_deaf(&p->replica, node);
}

static void rescue(struct partition *p, const struct place_order *o)
{
	struct place_rescue r = { &p->lead.memory, o, is_usable, p, is_deaf };

	place_lacks_much(&p->lead.memory, replica_far_learner(&p->replica));
	struct place_step s = place_rescue(partition_config(p), &r);

	if (s.kind == PLACE_TAKE_ON && partition_take_on(p, s.node))
		say(p, "adding learner (not enough replicas)", s.node);
}

void place_take(struct partition *p, const struct transport_message *m)
{
	const struct configuration *c = partition_config(p);
	struct place_order o;

	if (place_order_take(span_of(m->at, m->bytes), &o) != OK || o.version != c->version)
		return;
	if (c->leader.v != p->replica.self.v || p->lead.leaving_ms != 0)
		return;
	if (needs_rescue(&p->replica))
		rescue(p, &o);
	else if (clock_boot_ms() >= p->lead.rescued_ms + PLACE_RESCUED_MILLISECONDS)
		follow_order(p, &o);
}

void place_recall(struct partition *p)
{
	if (!needs_rescue(&p->replica) || partition_config(p)->leader.v != p->replica.self.v ||
	    p->lead.leaving_ms != 0)
		return;
	p->lead.rescued_ms = clock_boot_ms();
	rescue(p, NULL);
}
