/* replica_join.c: members come and go on purpose: learners (R7), hand-over (R10), damage (R11). */
#include "replication/replica/replica_parts.h"

/* ---- R7: the leader ---- */

static bool may_swap(const struct replica *r)
{
	return r->state == REPLICA_LEADING && !r->swap.open && !r->yields;
}

/* R7, R12: with a new member there are enough again, so a leader that has too few takes one on at
 * once, recovered or not. Nothing is committed before the lost ones are left out (R4). */
static bool may_grow(const struct replica *r)
{
	if (!replica_is_verified(r) && !mistake_active("grows-without-comparing"))
		return false; /* R20: a member that has only this log could vouch for it */
	return may_swap(r) || (replica_lacks_members(r) && replica_leads(r) && !r->swap.open &&
			       r->state != REPLICA_HANDING_OVER);
}

/* R17: who was taken on instead may need a snapshot that takes long, so a deaf one gets its place
 * back later each time; and the next one has longer, as they may all be waiting. */
static void pass_over(struct replica *r, node_id node)
{
	const struct replica_peer *p = leader_peer(r, node);
	bool again = node.v == r->passed_over.v;
	bool in_a_row = r->passed_over.v != 0 &&
			r->now_ms < r->passed_over_ms + 2 * REPLICA_ALONE_MILLISECONDS;

	r->pass_after_ms = in_a_row ? 2 * r->pass_after_ms : 2 * REPLICA_UNANSWERED_MILLISECONDS;
	if (r->pass_after_ms > REPLICA_ALONE_MILLISECONDS)
		r->pass_after_ms = REPLICA_ALONE_MILLISECONDS;
	r->passed_over_again = !again ? 0 : r->passed_over_again < 7 ? r->passed_over_again + 1 : 7;
	r->passed_over = node;
	r->passed_over_ms = r->now_ms;
	r->passed_over_boot = p == NULL ? 0 : p->boot;
	r->passed_over_restarted = false;
}

/* R7: a former member that was silent because it was stopping may have the whole log. */
static void notice_return(struct replica *r, const struct replica_input *in)
{
	for (unsigned i = 0; i < r->config.former_count; i++)
		if (r->config.former[i].node.v == r->passed_over.v && in->former_boot[i] != 0 &&
		    in->former_boot[i] != r->passed_over_boot)
			r->passed_over_restarted = true;
}

/* R7: a learner is part of the configuration, but no member. It takes the place of another one. */
void join_take_on(struct replica *r, node_id node, struct replica_out *out)
{
	struct configuration wanted = r->config;

	if (!may_grow(r) || node.v == r->self.v || config_has_follower(&r->config, node))
		return;
	if (r->config.learner.v == node.v || r->config.follower_count == FOLLOWERS_MAX)
		return;
	if (replica_is_deaf(r, r->config.learner))
		pass_over(r, r->config.learner);
	wanted.learner = node;
	swap_open(r, wanted, out);
}

/* A planned swap-out, and giving up a learner. */
void join_leave_out(struct replica *r, node_id node, struct replica_out *out)
{
	struct configuration wanted = config_without(&r->config, node);
	bool follower = config_has_follower(&r->config, node);

	if (!(follower ? may_swap(r) : may_grow(r) && r->config.learner.v == node.v))
		return;
	if (follower && config_members(&wanted) < r->min_insync) /* R12 */
		return;
	if (follower && r->leased_ms < r->tick_ms)
		return; /* those who would stay may be gone, or this node is cut off */
	swap_open(r, wanted, out);
}

/* R7: near enough: from now on commits need its Ack, the lease its promise. */
static bool is_near(const struct replica *r, const struct replica_peer *p)
{
	return p->acked.v + REPLICA_JOIN_LAG_ENTRIES >= r->log.last.v;
}

/* A learner that answers questions but receives no entries would only delay the commits. */
static void make_provisional(struct replica *r, struct replica_peer *p)
{
	bool stalls = p->stalls && p->acked.v < r->log.last.v;

	if (!p->provisional && may_grow(r))
		p->provisional =
			is_near(r, p) && (!stalls || mistake_active("stalled-learner-counts"));
}

/* R7: it has everything: it becomes a follower. Until the swap is settled it stays provisional. */
static void swap_in(struct replica *r, const struct replica_peer *p, struct replica_out *out)
{
	bool complete = p->acked.v == r->log.last.v || mistake_active("join-without-everything");

	if (!p->provisional || !complete || !may_grow(r) ||
	    r->config.follower_count == FOLLOWERS_MAX)
		return;
	swap_open(r, config_with_follower(&r->config, p->node), out);
}

/* R11: it has nearly all that there is, and that does not reach its mark. In a version that is
 * newer than its start it can be certain that there is no more (damage_heal()). */
static void renew_for(struct replica *r, const struct replica_peer *p, struct replica_out *out)
{
	if (!is_near(r, p) || !may_grow(r) || !lease_is_over(r->renewed_ms, r->now_ms))
		return;
	r->renewed_ms = r->now_ms;
	swap_open(r, r->config, out);
}

static void go_on_with(struct replica *r, struct replica_peer *p, struct replica_out *out)
{
	if (p->damaged) {
		renew_for(r, p, out);
		return;
	}
	make_provisional(r, p);
	swap_in(r, p, out);
}

void join_on_ack(struct replica *r, struct replica_peer *p, const struct replica_message *m,
		 bool is_aside, struct replica_out *out)
{
	if (!p->learner) {
		if (m->damaged)
			damage_on_told(r, p, out);
		return;
	}
	p->damaged = m->damaged;
	if (!is_aside || p->provisional) /* R24: only a tick knows whether it is needed */
		go_on_with(r, p, out);
}

/* A provisional learner that is lost or spared (R24) counts no more, unless its swap is open
 * (R6). */
void join_tick(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	notice_return(r, in);
	for (unsigned i = 0; i < r->peer_count; i++) {
		struct replica_peer *p = &r->peers[i];

		if (!p->learner || r->swap.open)
			continue;
		if (leader_has_lost(r, p, in) || (aside_is_spared(r, p, in) && !p->damaged))
			p->provisional = false;
		else if (p->answered)
			go_on_with(r, p, out);
	}
}

/* What a learner had acknowledged counts no more: its log has lost it (R11), or ours does not reach
 * back to it, and commits would wait for a snapshot. Unless its swap is open (R6): then it may be a
 * follower already, and will be left out again. */
void join_counts_anew(const struct replica *r, struct replica_peer *p, log_seq refused)
{
	if (!p->learner || !p->answered || r->swap.open)
		return;
	p->answered = false;
	p->provisional = false;
	p->acked = (log_seq){ 0 };
	p->probing = true;
	p->sent = refused;
}

void join_offer(struct replica *r, struct replica_peer *p, struct replica_out *out)
{
	if (!p->learner) /* a member has everything, or it is damaged, or an old copy */
		damage_on_told(r, p, out);
	else if ((r->state == REPLICA_LEADING || replica_lacks_members(r)) && replica_speaks(r) &&
		 replica_is_verified(r) && r->resumed.version == 0) /* R20, R22 */
		replica_send(r, MESSAGE_OFFER, p->node, out);
}

void join_on_request(struct replica *r, const struct replica_message *m, struct replica_out *out)
{
	const struct replica_peer *p = leader_peer(r, m->from);

	if (!replica_leads(r) || m->config.version != r->adopted || p == NULL || !p->learner)
		return;
	out->stream = true;
	out->stream_to = m->from;
	out->transfer = m->transfer;
}

/* ---- R7: the learner ---- */

/* R7: an id that was drawn in this incarnation. */
static uint64_t draw_transfer(struct replica *r)
{
	uint64_t x = (r->boot ^ (++r->transfers * 0x9e3779b97f4a7c15u)) * 0xbf58476d1ce4e5b9u;

	return (x ^ (x >> 31)) | 1;
}

void join_on_offer(struct replica *r, const struct replica_message *m, struct replica_out *out)
{
	if (m->config.version != r->adopted || m->from.v != r->config.leader.v ||
	    r->state != REPLICA_FOLLOWING || !replica_is_learner(r) || r->installing ||
	    r->diverged || !replica_speaks(r))
		return;
	if (r->lacks_ms != 0) { /* R9: it does not let us lead, and its history is another one */
		r->diverged = true;
		return;
	}
	if (r->transfer == 0)
		r->transfer = draw_transfer(r);
	struct replica_message *a = replica_send(r, MESSAGE_REQUEST, m->from, out);

	if (a != NULL)
		a->transfer = r->transfer;
}

/* What is committed is the same everywhere. Behind that the log may have gone another way, also in
 * a higher version, and then what the leader has takes its place. */
static bool log_holds(const struct replica *r, struct log_pos pos)
{
	return pos.seq.v <= r->committed.v ||
	       (pos.seq.v <= r->log.last.v && log_versions_at(&r->log, pos.seq) == pos.version);
}

/* R7: of this very transfer, and not over a log that reaches beyond it. */
void join_on_snapshot(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	bool reaches = log_holds(r, in->pos);

	if (mistake_active("old-snapshot-installed")) {
		r->transfer = in->transfer;
		reaches = false;
	}
	if (r->transfer == 0 || in->transfer != r->transfer || r->installing)
		return;
	if (reaches || r->state != REPLICA_FOLLOWING || r->diverged) {
		r->transfer = 0;
		return;
	}
	r->installing = true;
	out->install = true;
	out->transfer = r->transfer;
}

/* S9: what is committed up to pos is the state, and the log begins behind it. */
void join_on_installed(struct replica *r, struct log_pos pos, struct replica_out *out)
{
	assert(r->installing);
	r->installing = false;
	r->transfer = 0;
	log_versions_reset(&r->log, pos);
	r->durable = r->committed = r->applied = r->applying = r->known = pos.seq;
	r->cut_ticket = r->ticket + 1; /* what is still on its way to the disk proves nothing */
	r->cut_to = pos.seq;
	r->verified = (log_seq){ 0 };
	r->committed_before = (log_seq){ 0 };
	r->diverged = false;
	r->lacks_ms = 0;
	r->resumed = (struct resumption){ 0 };
	if (pos.seq.v == 0)
		r->damaged =
			false; /* R11: what was short of its mark is gone, and so is the mark */
	follower_advance(r, out);
}

void join_begin_anew(struct replica *r, struct replica_out *out)
{
	r->transfer = 0;
	r->installing = true;
	out->drop = true;
}

/* S9, drop: a replica that the configuration does not name owes nobody anything. It can be named
 * again as a learner only, and nothing is taken from that leader before all is gone (`installing`),
 * so each later Ack speaks of the log that is then there. */
void join_drop(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	if (r->state != REPLICA_FOLLOWING || r->swap.open || r->installing || !replica_speaks(r) ||
	    replica_is_follower(r) || replica_is_learner(r) || !rollback_may_drop(r, in, out))
		return;
	join_begin_anew(r, out);
}

/* ---- R10: hand-over ---- */

/* R10: it does not begin before the coordinator has answered; then this comes again. */
void hand_over_begin(struct replica *r, node_id target, struct replica_out *out)
{
	if (!may_swap(r) || !config_has_follower(&r->config, target))
		return;
	if (r->target.v != target.v)
		r->hand_over_ms = r->now_ms;
	r->target = target;
	if (!replica_coordinator_answers(r, out))
		return;
	r->hand_over_ms = r->now_ms;
	r->state = REPLICA_HANDING_OVER;
	hand_over_advance(r, out);
}

static struct configuration wanted_hand_over(const struct replica *r)
{
	struct configuration wanted = config_without(&r->config, r->target);

	wanted.leader = r->target;
	wanted.followers[wanted.follower_count++] = r->self;
	return wanted;
}

/* R10: when everything is committed, the target is swapped in. */
void hand_over_advance(struct replica *r, struct replica_out *out)
{
	if (r->state != REPLICA_HANDING_OVER || r->swap.open || !replica_speaks(r))
		return;
	if (r->applied.v == r->log.last.v)
		swap_open(r, wanted_hand_over(r), out);
}

/* R10: should it be waited for? Not if the target is lost, or it takes too long. */
static bool is_worth_waiting(struct replica *r, const struct replica_input *in)
{
	const struct replica_peer *p = leader_peer(r, r->target);

	if (r->swap.open)
		return r->now_ms < r->swap.since_ms + REPLICA_SWAP_MILLISECONDS;
	return p != NULL && !leader_has_lost(r, p, in) &&
	       r->now_ms < r->hand_over_ms + REPLICA_HAND_OVER_MILLISECONDS;
}

/* Then it goes on to lead, also while the swap is open: what it commits until it is deposed the
 * target has as well, and what the target commits needs its Ack. */
void hand_over_tick(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	if (r->state != REPLICA_HANDING_OVER) {
		if (lease_is_over(r->hand_over_ms, r->now_ms))
			r->target.v = 0; /* the coordinator has not answered */
		return;
	}
	if (is_worth_waiting(r, in))
		return;
	r->state = REPLICA_LEADING;
	r->target.v = 0;
	out->recovered = true;
}

/* ---- R11: damage ---- */

/* R11: a damaged follower is swapped out and taken on again as a learner. */
void damage_on_told(struct replica *r, struct replica_peer *p, struct replica_out *out)
{
	struct configuration wanted = config_without(&r->config, p->node);

	p->damaged = true;
	if (!replica_leads(r) || r->state == REPLICA_HANDING_OVER || r->swap.open)
		return;
	if (wanted.learner.v == 0)
		wanted.learner = p->node;
	swap_open(r, wanted, out);
}

/* R9: after a start its own log may be an old copy of itself, and the others are the only ones who
 * can tell. More often they have a few entries more that nobody was answered for: then whoever has
 * them may as well lead. A learner may lack what a follower has, which gets a while to say so.
 * If it has committed entries that all members lack, it leads as well. */
bool damage_on_outdone(struct replica *r, const struct replica_message *m, struct replica_out *out)
{
	bool is_proven = m->committed.v > r->log.last.v && r->state == REPLICA_LEADING;
	bool has_all = config_has_follower(&r->config, m->from) || r->config.follower_count == 0 ||
		       is_proven;

	if (m->damaged || (r->vouched && !is_proven) ||
	    log_versions_last(&r->log).version > r->began || mistake_active("old-copy-leads"))
		return false;
	if (!has_all)
		return r->now_ms < r->started_ms + REPLICA_CUT_OFF_MILLISECONDS;
	replica_stop_leading(r, out);
	r->state = REPLICA_CLAIMING;
	r->promised = false; /* that was over when it led */
	r->heir = m->from;
	r->outdone_ms = r->now_ms;
	if (!r->swap.open)
		damage_hand_over(r, NULL, out);
	return true;
}

/* The first follower that is heard; {0}: none is. */
static node_id living_follower(const struct replica *r, const struct replica_input *tick)
{
	for (unsigned i = 0; i < r->config.follower_count; i++) {
		node_id node = r->config.followers[i];
		struct peer_facts f = lease_facts(tick->peers, tick->peer_count, node);

		if (!lease_is_silent(&f, r->timers_ms, r->now_ms, 0))
			return node;
	}
	return (node_id){ 0 };
}

/* Nobody who is alive has what is missing, and people say that it is to go on without. The others
 * get a while to come back. What follows from the loss may fall to another leader (D3). */
static void go_on_alone(struct replica *r, struct replica_out *out)
{
	struct configuration alone = { .leader = r->self, .loss = r->adopted + 1 };

	if (r->config.follower_count == 0 ||
	    r->now_ms >= r->started_ms + REPLICA_ALONE_MILLISECONDS)
		swap_open(r, alone, out);
}

/* R11: a damaged leader swaps the leadership to a follower, which has everything. */
void damage_hand_over(struct replica *r, const struct replica_input *tick, struct replica_out *out)
{
	node_id heir = { r->config.follower_count > 0 ? r->config.followers[0].v : 0 };

	if (r->heir.v != 0) {
		heir = r->heir;
	} else if (heir.v != 0 && r->accept_loss) {
		if (tick == NULL)
			return; /* who is heard? */
		heir = living_follower(r, tick);
	}
	if (heir.v == 0) {
		if (r->accept_loss)
			go_on_alone(r, out);
		return; /* nobody has it */
	}
	struct configuration wanted = config_without(&r->config, heir);

	wanted.leader = heir;
	if (!r->damaged &&
	    config_has_follower(&r->config, heir)) /* R9: it commits nothing without us */
		wanted.followers[wanted.follower_count++] = r->self;
	else if (wanted.learner.v == 0)
		wanted.learner = r->self;
	swap_open(r, wanted, out);
}

void damage_accept(struct replica *r, struct replica_out *out)
{
	if (!r->damaged || !r->accept_loss || r->config.follower_count > 0)
		return;
	r->damaged = false;
	r->resumes_after = r->adopted - 1;
	out->lost = true;
}

/* R11: until it has again acknowledged to a leader everything up to the mark, or everything that
 * there was when the version began: what the mark speaks of may have been dropped. An Append that
 * was sent before this replica lost its log does not know what that is; one of a version that began
 * later does. Then the mark follows the log again. */
void damage_heal(struct replica *r, struct replica_out *out)
{
	log_seq held = r->verified.v < r->durable.v ? r->verified : r->durable;
	bool everything = held.v >= r->leaders_last.v && r->adopted > r->began;

	if (!r->damaged || !replica_is_learner(r) || !r->owes_ack)
		return;
	if (held.v < r->mark.v && !everything)
		return;
	r->damaged = false;
	replica_writes(r, out)->adopt = r->adopted;
	r->repair_ticket = out->write.ticket;
}
