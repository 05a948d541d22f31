/* partition_lead.c: what leading a partition means beside its log (L1 to L4): what is published to
 * the heartbeats, when a read may be answered, what goes with the leadership (R8) and comes with it
 * (R5), and how it is given away when the node stops. */
#include "replication/partition/janitor.h"
#include "replication/partition/load.h"
#include "replication/partition/owner.h"
#include "replication/partition/partition_health.h"
#include "replication/partition/partition_private.h"
#include "replication/partition/peers.h"
#include "replication/partition/place_carry.h"
#include "replication/partition/read.h"
#include "replication/partition/renumber.h"
#include "replication/partition/renumber_wanted.h"
#include "replication/partition/repair_link.h"
#include "replication/partition/shared.h"
#include "replication/partition/snapshot.h"
#include "replication/placement/place_order.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/link_health.h"
#include "replication/transport/slow_health.h"
#include "replication/transport/transport.h"
#include "storage/base/clock.h"
#include "storage/base/crash_point.h"
#include "storage/base/logfmt.h"
#include "storage/base/loop.h"
#include "storage/base/notice.h"
#include "storage/change/watch.h"
#include "storage/kv/room.h"

enum {
	DEDUP_LOOKUP_MILLISECONDS = (SESSION_OP_DEADLINE_SECONDS + 60) * 1000,
	ROUND_MILLISECONDS = 50,        /* then a round that reads asked for is asked for again */
	LEAVE_MILLISECONDS = 200,       /* between two wishes to be left out */
	LEAVE_WAIT_MILLISECONDS = 2000, /* then it goes without having been */
	RESTART_MILLISECONDS = 10000,   /* so long a node that has stopped is expected back */
};

static struct heartbeat *heartbeat_of(const struct partition *p)
{
	return peers_heartbeat(p->owner->node->peers);
}

/* ---- facts ---- */

static unsigned find_facts(const struct partition *p,
			   struct peer_facts facts[static REPLICA_PEERS_MAX])
{
	const struct replica *r = &p->replica;
	const struct heartbeat *h = heartbeat_of(p);
	node_id peers[REPLICA_PEERS_MAX];
	unsigned count = replica_peers(r, peers);

	for (unsigned i = 0; i < count; i++)
		facts[i] = (struct peer_facts){
			.node = peers[i],
			.heard_ms = partition_heard_ms(p, peers[i]),
			.yields = heartbeat_leader_stopped(h, peers[i], p->id, r->adopted),
			.full = heartbeat_peer_is_full(h, peers[i]),
			.scarce = heartbeat_peer_is_scarce(h, peers[i]),
			.stuck = heartbeat_leader_is_stuck(h, peers[i], p->id, r->adopted),
			.promise_ms = heartbeat_counted_ms(h, peers[i], p->id),
			.promise_version = p->lead.names,
			.names = heartbeat_leader_names(h, peers[i], p->id),
		};
	return count;
}

/* R5: a takeover looks at what was promised after it is published, and waits it out: to a leader
 * that was promised something it has been silent for less long. */
static void count_promises(const struct partition *p, struct peer_facts *facts, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		uint64_t until = heartbeat_promised_ms(heartbeat_of(p), facts[i].node);

		if (until > HEARTBEAT_PROMISE_MILLISECONDS &&
		    until - HEARTBEAT_PROMISE_MILLISECONDS > facts[i].heard_ms)
			facts[i].heard_ms = until - HEARTBEAT_PROMISE_MILLISECONDS;
	}
}

/* Returns 0 if the node's incarnation is not known. */
static uint64_t incarnation_of(const struct partition *p, node_id node)
{
	struct boot_id boot;

	return heartbeat_peer_boot(heartbeat_of(p), node, &boot) ? be64_get(boot.b) : 0;
}

/* R7, R20, R21, R24: only a leader's tick needs these. */
static void find_leaders_facts(const struct partition *p, struct peer_facts *facts,
			       struct replica_input *in)
{
	const struct node *n = p->owner->node;
	const struct configuration *c = &p->replica.config;

	in->zone = slow_health_status(heartbeat_of(p), p->replica.self).zone;
	for (unsigned i = 0; i < in->peer_count; i++) {
		struct slow_status slow = slow_health_status(heartbeat_of(p), facts[i].node);

		facts[i].is_aside =
			facts[i].node.v == c->learner.v ? slow.stays_learner : slow.is_aside;
		facts[i].zone = slow.zone;
		facts[i].leaves = heartbeat_peer_leaves(heartbeat_of(p), facts[i].node);
		facts[i].boot = incarnation_of(p, facts[i].node);
		if (!replica_is_verified(&p->replica))
			facts[i].removed = n->door->is_removed(n, facts[i].node);
	}
	for (unsigned i = 0; i < c->former_count; i++)
		in->former_boot[i] = incarnation_of(p, c->former[i].node);
}

/* G13: only a follower's tick needs this. */
static void find_starved_leader(const struct partition *p, struct peer_facts *facts, unsigned count)
{
	const struct heartbeat *h = heartbeat_of(p);

	for (unsigned i = 0; i < count; i++)
		facts[i].is_starved = facts[i].node.v == p->replica.config.leader.v &&
				      slow_health_status(h, facts[i].node).state == SLOW_STARVED &&
				      link_health_leader_penalty(h, p->replica.self) == 0;
}

/* Those that could be members again. */
static void find_former(const struct partition *p, struct replica_input *in)
{
	const struct configuration *c = &p->replica.config;

	for (unsigned i = 0; i < c->former_count; i++)
		if (partition_may_give_to(p, c->former[i].node))
			in->former_heard_ms[i] =
				heartbeat_silent_since_ms(heartbeat_of(p), c->former[i].node);
}

void partition_step_with_facts(struct partition *p, enum replica_input_kind kind)
{
	struct peer_facts facts[REPLICA_PEERS_MAX];
	struct replica_input in = { .kind = kind,
				    .peers = facts,
				    .full = db_is_short(p->owner->node->db),
				    .scarce = room_is_scarce(p->owner->node->db->room) };

	if (p->owner->node->peers != NULL) {
		in.peer_count = find_facts(p, facts);
		find_former(p, &in);
		if (replica_leads(&p->replica))
			find_leaders_facts(p, facts, &in);
		else
			find_starved_leader(p, facts, in.peer_count);
	}
	if (kind == INPUT_EXCEPTED)
		count_promises(p, facts, in.peer_count);
	partition_step(p, &in);
}

/* ---- what is published ---- */

static void publish_name(struct partition *p, uint64_t names, bool yields)
{
	const struct replica *r = &p->replica;
	node_id members[REPLICA_PEERS_MAX];

	if (names == 0 && !yields) {
		heartbeat_unname(heartbeat_of(p), p->id);
		return;
	}
	for (unsigned i = 0; i < r->peer_count; i++)
		members[i] = r->peers[i].node;
	enum heartbeat_lead lead = p->lead.gone ? HEARTBEAT_GONE
				   : yields     ? HEARTBEAT_YIELDS
						: HEARTBEAT_LEADS;
	heartbeat_name(heartbeat_of(p), p->id, r->adopted, lead, members, r->peer_count);
}

void partition_publish(struct partition *p)
{
	const struct replica *r = &p->replica;
	bool yields = p->lead.gone || (replica_leads(r) && r->yields);
	uint64_t names = yields ? 0 : replica_names(r);
	bool open = replica_promises(r) == 0;

	if (p->owner->node->peers == NULL)
		return;
	place_remember(&p->lead.memory, &r->config);
	if (open != p->lead.open || r->adopted != p->lead.adopted)
		heartbeat_mark(heartbeat_of(p), p->id, r->adopted, open);
	if (names != p->lead.names || yields != p->lead.yields ||
	    (yields && r->adopted != p->lead.adopted))
		publish_name(p, names, yields);
	if (r->config.version > p->lead.told) {
		p->owner->node->door->configuration(p->owner->node, p->owner->index, p->id,
						    &r->config);
		repair_link_note(p->owner->node->repair, p->id, &r->config);
	}
	p->lead.told = r->config.version;
	p->lead.open = open;
	p->lead.adopted = r->adopted;
	p->lead.names = names;
	p->lead.yields = yields;
}

/* ---- reads ---- */

static struct replica_input facts_now(const struct partition *p,
				      struct peer_facts facts[static REPLICA_PEERS_MAX])
{
	struct replica_input now = { .peers = facts, .peer_count = find_facts(p, facts) };

	now.now_ms = clock_boot_ms();
	return now;
}

static bool has_lease(const struct partition *p, const struct replica_input *now)
{
	struct read_point here = replica_read_point(&p->replica, now->now_ms);

	return replica_may_read(&p->replica, &here, now, false);
}

bool partition_serves(const struct partition *p)
{
	struct peer_facts facts[REPLICA_PEERS_MAX];

	if (p->stopped || p->replica.state != REPLICA_LEADING)
		return false;
	if (p->owner->node->peers == NULL)
		return true;
	struct replica_input now = facts_now(p, facts);

	return has_lease(p, &now);
}

/* Without a lease: a round of heartbeats that began after the question. It answers what came before
 * that, and nothing that came since: this node may have stood still in between. */
uint64_t partition_answers_until(struct partition *p)
{
	const struct node *n = p->owner->node;
	struct peer_facts facts[REPLICA_PEERS_MAX];

	if (n->peers == NULL)
		return UINT64_MAX;
	struct replica_input now = facts_now(p, facts);

	if (!n->options.cluster->strict && has_lease(p, &now)) {
		p->lead.asked.at_ms = 0; /* nothing waits for a round any more */
		return UINT64_MAX;
	}
	if (p->lead.asked.at_ms != 0 && replica_may_read(&p->replica, &p->lead.asked, &now, true)) {
		p->lead.proven = p->lead.asked;
		p->lead.asked.at_ms = 0;
	}
	return p->lead.proven.version == p->replica.adopted ? p->lead.proven.at_ms : 0;
}

void partition_ask_round(struct partition *p)
{
	uint64_t now_ms = clock_boot_ms();
	bool begins = p->lead.asked.at_ms == 0 || p->lead.asked.version != p->replica.adopted;

	if (begins)
		p->lead.asked = replica_read_point(&p->replica, now_ms);
	if (!begins && now_ms < p->lead.round_ms + ROUND_MILLISECONDS)
		return;
	p->lead.round_ms = now_ms;
	heartbeat_round(heartbeat_of(p));
}

void partition_on_round(struct partition *p)
{
	if (p->lead.asked.at_ms != 0)
		owner_ready(p->owner, p);
}

bool partition_leads_not(const struct partition *p)
{
	enum replica_state s = p->replica.state;

	return p->owner->node->peers != NULL &&
	       (s == REPLICA_STARTING || s == REPLICA_FOLLOWING || s == REPLICA_STOPPED);
}

Tm__Outcome partition_refusal(struct partition *p)
{
	struct peer_facts facts[REPLICA_PEERS_MAX];

	if (p->owner->node->peers == NULL)
		return TM__OUTCOME__UNAVAILABLE;
	struct replica_input now = facts_now(p, facts);

	return has_lease(p, &now) ? TM__OUTCOME__UNAVAILABLE : TM__OUTCOME__NOT_LEADER;
}

/* ---- the leadership comes and goes ---- */

void partition_settle(struct partition *p, bool serves)
{
	if (p->settled)
		return;
	p->settled = true;
	node_partition_settled(p->owner->node, serves);
}

/* Among others it is settled when it is known whose turn it is, whoever says so. */
void partition_settle_if_known(struct partition *p)
{
	enum replica_state s = p->replica.state;

	if (!p->settled && p->owner->node->peers != NULL &&
	    (s == REPLICA_FOLLOWING || s == REPLICA_STOPPED))
		partition_settle(p, s != REPLICA_STOPPED);
}

void partition_has_recovered(struct partition *p)
{
	if (p->fresh)
		p->dedup_lookup_until_ms = owner_now_ms(p->owner) + DEDUP_LOOKUP_MILLISECONDS;
	p->fresh = false;
	janitor_take_over(p->janitor);
	if (p->owner->node->peers != NULL)
		log_info("became leader of partition", LOG_PARTITION(p->id),
			 LOG_U64("version", p->replica.adopted),
			 LOG_U64("seq", p->replica.log.last.v));
	partition_report(p, &(struct notice){ .kind = NOTICE_LEADER, .partition = p->id });
	bool due = renumber_is_due(p);

	if (due)
		renumber_give_up(&p->renumber); /* of an older loss */
	if (p->renumber == NULL &&
	    (due || p->accept_loss || p->accounts.values.renumber_below != 0 ||
	     renumber_wanted_has(p->owner->node->renumber_wanted, p->id)))
		p->renumber = renumber_new(p);
	/* Among others it may first need somebody to write with (R12). */
	if (p->renumber == NULL || p->owner->node->peers != NULL)
		partition_settle(p, true);
}

/* R8: what is in flight has an unknown fate, and is asked for again, elsewhere. */
void partition_deposed(struct partition *p)
{
	log_info("stepped down as leader of partition", LOG_PARTITION(p->id),
		 LOG_U64("version", p->replica.adopted),
		 LOG_U64("leader", p->replica.config.leader.v));
	partition_give_up_flight(p);
	partition_unpark(p);
	accounts_forget(&p->accounts);
	watches_free(&p->accounts.watches);
	p->accounts.watches = watches_new();
	p->lead.asked.at_ms = 0;
	renumber_give_up(&p->renumber);
	p->accept_loss = false;
}

/* ---- it is given away ---- */

/* Whoever is about to stop as well would only give it back; a full disk takes nothing, nor does one
 * that hangs. */
bool partition_may_give_to(const struct partition *p, node_id node)
{
	const struct heartbeat *h = heartbeat_of(p);

	return !heartbeat_peer_leaves(h, node) && !heartbeat_peer_is_full(h, node) &&
	       !heartbeat_peer_is_stuck(h, node) &&
	       clock_boot_ms() < heartbeat_silent_since_ms(h, node) + HEARTBEAT_SILENT_MILLISECONDS;
}

bool partition_lacks_room(const struct partition *p)
{
	const struct configuration *c = &p->replica.config;

	for (unsigned i = 0; i < c->follower_count; i++)
		if (heartbeat_peer_is_full(heartbeat_of(p), c->followers[i]))
			return true;
	return false;
}

static bool some_follower_stays(const struct partition *p)
{
	const struct configuration *c = &p->replica.config;

	for (unsigned i = 0; i < c->follower_count; i++)
		if (!heartbeat_peer_leaves(heartbeat_of(p), c->followers[i]))
			return true;
	return false;
}

/* Returns the follower that has most of the log. Equal ones take turns (G11). */
static node_id best_heir(const struct partition *p)
{
	const struct replica *r = &p->replica;
	const struct replica_peer *best = NULL;

	for (unsigned i = 0; i < r->peer_count; i++) {
		const struct replica_peer *peer = &r->peers[(i + r->rotation) % r->peer_count];

		if (peer->learner || !peer->answered || !partition_may_give_to(p, peer->node))
			continue;
		if (best == NULL || peer->acked.v > best->acked.v)
			best = peer;
	}
	return best == NULL ? (node_id){ 0 } : best->node;
}

void partition_decline(struct partition *p, node_id leader)
{
	struct transport *t = peers_transport(p->owner->node->peers);
	uint64_t now_ms = clock_boot_ms();

	if (now_ms < p->lead.leave_told_ms + LEAVE_MILLISECONDS)
		return;
	p->lead.leave_told_ms = now_ms;
	struct transport_message *m = transport_message_new(0);

	m->node = leader;
	m->target = TO_PARTITION;
	m->to = p->id.v;
	m->kind = PEER_LEAVE;
	loop_send_forced(p->owner->loop, transport_inbox(t, LANE_CONTROL, m), &m->message);
}

/* Will the leader let us go, as soon as etcd has heard of it? With too few members it does not, nor
 * if it stops as well. */
static bool is_let_go(const struct partition *p)
{
	const struct configuration *c = &p->replica.config;

	return c->follower_count >= p->owner->node->options.cluster->min_insync &&
	       partition_may_give_to(p, c->leader);
}

/* It said that it would stop, and is most likely on its way back. */
static bool is_restarting(const struct partition *p, node_id node)
{
	const struct heartbeat *h = heartbeat_of(p);
	uint64_t limit_ms = TEST_BOUND("TIDEMARK_RESTART_MILLISECONDS", RESTART_MILLISECONDS);

	return heartbeat_peer_leaves(h, node) &&
	       clock_boot_ms() < heartbeat_silent_since_ms(h, node) + limit_ms;
}

/* Too few would be left, but soon there is one more: who is being made a member, or was the last
 * that stopped. */
static bool somebody_comes(const struct partition *p)
{
	const struct configuration *c = &p->replica.config;
	bool comes = c->learner.v != 0 && partition_may_give_to(p, c->learner);

	for (unsigned i = 0; !comes && i < c->former_count; i++)
		comes = c->former[i].node.v != p->replica.self.v &&
			(partition_may_give_to(p, c->former[i].node) ||
			 is_restarting(p, c->former[i].node));
	return comes && partition_may_give_to(p, c->leader);
}

bool partition_leave(struct partition *p)
{
	struct replica *r = &p->replica;
	uint64_t now_ms = clock_boot_ms();

	if (p->owner->node->peers == NULL || p->stopped ||
	    !configuration_has_member(&r->config, r->self))
		return true;
	if (p->lead.leaving_ms == 0)
		p->lead.leaving_ms = now_ms;
	if (r->config.leader.v == r->self.v) {
		node_id heir = best_heir(p);

		if (!some_follower_stays(p) || p->rollback.is_waiting)
			return true; /* there is nobody */
		if (r->state == REPLICA_LEADING && heir.v != 0)
			(void)partition_hand_over(p, heir);
		return false;
	}
	partition_decline(p, r->config.leader);
	/* A member that is gone is missed: for a second, and until etcd has taken it out of all its
	 * partitions, nothing is committed there. With too few others, nothing is before one more
	 * has joined them: if nodes are restarted in quick succession, that has to come first. */
	return !is_let_go(p) && now_ms > p->lead.leaving_ms + LEAVE_WAIT_MILLISECONDS &&
	       !somebody_comes(p);
}

/* Returns the node's request, or else the oldest one. */
static struct leave_request *leave_request_of(struct partition *p, node_id node)
{
	struct leave_request *oldest = &p->lead.left[0];

	for (unsigned i = 0; i < FORMER_MEMBERS_MAX; i++) {
		if (p->lead.left[i].node.v == node.v)
			return &p->lead.left[i];
		if (p->lead.left[i].at_ms < oldest->at_ms)
			oldest = &p->lead.left[i];
	}
	return oldest;
}

/* A follower is about to stop: planned, so that nobody has to miss it first. But when this one
 * stops as well, each copy is to stay a member: any of them may be the first that is back. */
void partition_take_leave(struct partition *p, const struct transport_message *m)
{
	if (!replica_leads(&p->replica) || m->node.v == p->replica.self.v ||
	    p->lead.leaving_ms != 0)
		return;
	*leave_request_of(p, m->node) = (struct leave_request){ m->node, m->boot, clock_boot_ms() };
	(void)partition_leave_out(p, m->node);
}

void partition_take_rejoin(struct partition *p, const struct transport_message *m)
{
	struct leave_request *request = leave_request_of(p, m->node);

	if (request->node.v == m->node.v)
		*request = (struct leave_request){ 0 };
}

/* ---- time passes ---- */

/* It takes nothing, and what is read for it keeps its room here, too. It asks again later. */
static bool learner_is_full(const struct partition *p)
{
	node_id learner = p->replica.config.learner;

	return learner.v != 0 && p->owner->node->peers != NULL &&
	       heartbeat_peer_is_full(heartbeat_of(p), learner);
}

void partition_replica_tick(struct partition *p)
{
	if (p->abandoned)
		return;
	partition_update_origin(p);
	partition_step_with_facts(p, INPUT_TICK);
	partition_note_waiting(p);
	place_recall(p);
	if (learner_is_full(p))
		snapshot_send_end(p);
	snapshot_tick(p, clock_boot_ms());
	if (p->lead.leaving_ms != 0)
		(void)partition_leave(p);
	partition_truncate(p);
	partition_drop_unwanted(p, clock_boot_ms());
}
