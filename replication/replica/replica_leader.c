/* replica_leader.c: what a leader does: propose and send (R1), commit (R3), give up followers (R4),
 * recover (R5), keep still when too few are left (R12), notice restarts (R21), and find out what
 * was lost (R23). */
#include "replication/replica/replica_parts.h"

#include <string.h>

static const struct replica_peer *find_peer(const struct replica *r, node_id node)
{
	for (unsigned i = 0; i < r->peer_count; i++)
		if (r->peers[i].node.v == node.v)
			return &r->peers[i];
	return NULL;
}

struct replica_peer *leader_peer(struct replica *r, node_id node)
{
	const struct replica_peer *p = find_peer(r, node);

	return p == NULL ? NULL : &r->peers[p - r->peers];
}

/* R3, leases: followers, and the learner while it is provisional. */
bool leader_counts(const struct replica_peer *p)
{
	return !p->learner || (p->provisional && !mistake_active("provisional-does-not-count"));
}

/* ---- R1: propose ---- */

/* R19: the peer has shown that it knows this version. If its answer is overdue, it may have
 * restarted and need the configuration again (R9). */
static bool is_steady(const struct replica *r, const struct replica_peer *p)
{
	bool is_overdue =
		p->waiting_ms != 0 && r->now_ms >= p->waiting_ms + REPLICA_REPEAT_MILLISECONDS;

	return p->answered && !p->probing && (!is_overdue || mistake_active("stream-never-left"));
}

static void append(struct replica *r, struct replica_peer *p, log_seq up_to,
		   struct replica_out *out)
{
	if (p->sent.v < r->log.base.seq.v) { /* truncated meanwhile: what has it, by now? */
		p->probing = true;
		p->sent = r->log.last;
	}
	struct replica_message *m = replica_send(r, MESSAGE_APPEND, p->node, out);

	if (m == NULL)
		return;
	m->prev = (struct log_pos){ p->sent, log_versions_at(&r->log, p->sent) };
	m->up_to = up_to.v < p->sent.v ? p->sent : up_to;
	m->committed = r->committed;
	m->last = r->log.last;
	m->is_steady = is_steady(r, p);
	p->told = r->committed;
	p->sent_ms = r->now_ms;
	if (p->waiting_ms == 0)
		p->waiting_ms = r->now_ms;
	if (!p->probing)
		p->sent = m->up_to;
}

/* As far as the window allows, counted from what is acknowledged. */
static log_seq window_end(const struct replica *r, const struct replica_peer *p)
{
	log_seq from = p->answered && p->acked.v < p->sent.v ? p->acked : p->sent;
	log_seq end = { from.v + REPLICA_WINDOW_ENTRIES };

	return end.v < r->log.last.v ? end : r->log.last;
}

/* Send what has not been sent. */
static void pump(struct replica *r, struct replica_peer *p, struct replica_out *out)
{
	log_seq end = window_end(r, p);

	if (replica_speaks(r) && !p->probing && end.v > p->sent.v)
		append(r, p, end, out);
}

/* R1: a peer that lags is sent more for each Ack. New entries must not speed that up without bound,
 * because one small change would release a whole chunk. */
static bool is_catching_up(const struct replica *r, const struct replica_peer *p)
{
	return p->sent.v + 1 < r->log.last.v && p->sent.v >= p->acked.v + REPLICA_CATCH_UP_ENTRIES;
}

/* R1: the next seq, in the leader's own version; to its log and to all others at the same time. */
void leader_propose(struct replica *r, struct replica_out *out)
{
	assert(replica_may_propose(r) || replica_may_delete(r)); /* RC2 */
	log_versions_add(&r->log, r->adopted);
	out->proposed = log_versions_last(&r->log);
	replica_writes(r, out)->proposed = true;
	if (mistake_active("leaders-disk-not-waited-for"))
		r->durable = r->log.last;
	for (unsigned i = 0; i < r->peer_count; i++)
		if (!is_catching_up(r, &r->peers[i]))
			pump(r, &r->peers[i], out);
}

void leader_on_sent(struct replica *r, node_id node, log_seq seq)
{
	struct replica_peer *p = leader_peer(r, node);

	assert(seq.v <= r->log.last.v);
	if (p != NULL && !p->probing && seq.v >= p->acked.v)
		p->sent = seq;
}

/* ---- R2, the leader's half: back to the newest common entry ---- */

/* The follower's end, if it is ours too (I3); else the newest entry of ours that it may have: not
 * of a higher version than its end, below what it refused. What it knows to be committed is in
 * every leader's log. */
static log_seq newest_common(const struct replica *r, const struct replica_message *m)
{
	log_seq seq = m->end.seq.v < m->prev.seq.v ? m->end.seq : (log_seq){ m->prev.seq.v - 1 };

	if (seq.v > r->log.last.v)
		seq = r->log.last;
	if (seq.v < r->log.base.seq.v ||
	    (seq.v == m->end.seq.v && log_versions_at(&r->log, seq) == m->end.version))
		return seq;
	seq = log_versions_below(&r->log, seq, m->end.version);
	return seq.v < m->committed.v ? m->committed : seq;
}

/* R7: its Appends begin behind an entry whose version is known; all below is in snapshots only. */
static bool reaches_back_to(const struct replica *r, log_seq seq, uint64_t version)
{
	return seq.v > r->log.base.seq.v ||
	       (seq.v == r->log.base.seq.v && r->log.base.version <= version);
}

static void probe(struct replica *r, struct replica_peer *p, struct replica_out *out)
{
	if (!replica_speaks(r))
		return;
	p->asked_ms = r->now_ms;
	append(r, p, window_end(r, p), out);
}

/* An answer to something else than the last probe, or to what has been verified since, is old. */
static bool is_old_refusal(const struct replica_peer *p, const struct replica_message *m)
{
	return (m->prev.seq.v == 0 && (m->committed.v == 0 || !p->probing)) ||
	       (p->answered && m->prev.seq.v <= p->acked.v) ||
	       (p->probing && m->prev.seq.v != p->sent.v);
}

/* R21: the peer's disk may no longer have what it has acknowledged. */
static void forget_acks(const struct replica *r, struct replica_peer *p)
{
	if (mistake_active("restart-not-noticed"))
		return;
	p->provisional = p->provisional && r->swap.open; /* R6 */
	p->answered = false;
	p->acked = (log_seq){ 0 };
	p->probing = true;
	p->sent = r->log.last;
	p->sent_ms = 0; /* greet() probes */
}

static void notice_restart(const struct replica *r, struct replica_peer *p,
			   const struct replica_input *in)
{
	uint64_t boot = lease_facts(in->peers, in->peer_count, p->node).boot;

	if (boot == 0 || boot == p->boot)
		return;
	if (p->boot != 0)
		forget_acks(r, p);
	p->boot = boot;
}

/* What is committed there is not what stands here: one of the two histories has ended, by an
 * accepted loss (R11), or since this disk is an old copy (R9). */
static bool contradicts_us(const struct replica_message *m)
{
	return m->prev.seq.v != 0 && m->prev.seq.v <= m->committed.v;
}

/* R9: a follower has all that is committed, and more than this log if its own ends later. A
 * learner's may end with what others have replaced since: only what it knows to be committed
 * counts. */
static bool shows_more(const struct replica *r, const struct replica_peer *p,
		       const struct replica_message *m)
{
	struct log_pos last = log_versions_last(&r->log);
	bool later = m->end.version > last.version;
	bool same = m->end.version == last.version;

	if (p->learner)
		return (later && contradicts_us(m)) ||
		       ((later || same) && m->committed.v > last.seq.v);
	return later || (same && m->end.seq.v > last.seq.v);
}

static void stop_waiting(struct replica_peer *p)
{
	p->waiting_ms = 0;
	p->spared = false;
}

void leader_on_refuse(struct replica *r, const struct replica_message *m, bool prefers_snapshot,
		      struct replica_out *out)
{
	struct replica_peer *p = leader_peer(r, m->from);

	if (!replica_leads(r) || p == NULL || m->config.version != r->adopted)
		return;
	/* R4: once the common entry is known, a refusal only reports that entries were lost. */
	if (!p->answered || m->damaged || mistake_active("any-answer-is-progress"))
		stop_waiting(p);
	p->stalls = true;
	p->met = true;
	if (m->damaged && !p->learner) {
		r->compared = r->compared || !shows_more(r, p, m); /* R20 */
		damage_on_told(r, p, out);                         /* R11 */
		return;
	}
	if (m->damaged)
		join_counts_anew(r, p, m->prev.seq);
	if (shows_more(r, p, m) && damage_on_outdone(r, m, out))
		return;
	/* R21: an Ack of its previous incarnation may arrive after the news of its restart. */
	if (p->answered && p->acked.v != 0 && m->prev.seq.v == p->acked.v)
		forget_acks(r, p);
	if (is_old_refusal(p, m))
		return;
	r->compared = r->compared || !p->learner; /* R20 */
	if (contradicts_us(m) || m->committed.v > r->log.last.v) {
		join_offer(r, p, out); /* then it begins anew (R22) */
		return;
	}
	p->probing = true;
	p->sent = newest_common(r, m);
	p->far = !reaches_back_to(r, p->sent, m->end.version) ||
		 (prefers_snapshot && p->learner && m->end.seq.v == 0);
	if (p->far) {
		join_counts_anew(r, p, m->prev.seq);
		p->sent = r->log.last;
		join_offer(r, p, out); /* R7 */
	} else {
		probe(r, p, out);
	}
}

/* ---- R3: commit ---- */

/* What every disk that counts holds for certain; the leader's own is one of them. */
static log_seq held_by_all(const struct replica *r)
{
	log_seq held = r->durable;

	for (unsigned i = 0; i < r->peer_count; i++) {
		const struct replica_peer *p = &r->peers[i];

		if (leader_counts(p) && (!p->answered || p->acked.v < held.v))
			held = p->answered ? p->acked : (log_seq){ 0 };
	}
	return held;
}

/* The mistake: a majority of the members, as Raft would. */
static log_seq held_by_majority(const struct replica *r)
{
	log_seq best = { 0 };

	for (unsigned i = 0; i <= r->peer_count; i++) {
		log_seq seq = i < r->peer_count ? r->peers[i].acked : r->durable;
		unsigned have = r->durable.v >= seq.v;

		for (unsigned k = 0; k < r->peer_count; k++)
			have += !r->peers[k].learner && r->peers[k].acked.v >= seq.v;
		if (have * 2 > config_members(&r->config) && seq.v <= r->durable.v &&
		    seq.v > best.v)
			best = seq;
	}
	return best;
}

static void commit(struct replica *r, struct replica_out *out)
{
	if (!replica_speaks(r))
		return;
	replica_commit_to(
		r, mistake_active("commit-by-majority") ? held_by_majority(r) : held_by_all(r),
		out);
}

/* R4: returns true if the peer has received entries, or lacks none. Its first Ack shows that too,
 * unless it only confirms the common entry after a refusal. */
static bool shows_progress(const struct replica *r, const struct replica_peer *p, log_seq verified)
{
	if (verified.v == r->log.last.v || mistake_active("any-answer-is-progress"))
		return true;
	return p->answered ? verified.v > p->acked.v : !p->stalls || verified.v > p->sent.v;
}

/* R3: only Acks of the current version count. */
void leader_on_ack(struct replica *r, const struct replica_message *m, bool is_aside,
		   struct replica_out *out)
{
	struct replica_peer *p = leader_peer(r, m->from);

	if (!replica_leads(r) || p == NULL)
		return;
	if (m->config.version != r->adopted && !mistake_active("acks-of-older-versions"))
		return;
	if (m->verified.v > r->log.last.v)
		return; /* not of this log: no honest follower says that */
	p->met = true;
	if (m->verified.v == r->log.last.v && m->end.seq.v > r->log.last.v &&
	    damage_on_outdone(r, m, out))
		return;
	r->compared = r->compared || (!p->learner && m->verified.v == r->log.last.v); /* R20 */
	p->stalls = !shows_progress(r, p, m->verified);
	p->answered = true;
	p->far = false;
	p->probing = false;
	if (!p->stalls)
		stop_waiting(p);
	if (m->verified.v > p->acked.v)
		p->acked = m->verified;
	if (p->sent.v < p->acked.v)
		p->sent = p->acked;
	if (p->sent.v > p->acked.v && p->waiting_ms == 0)
		p->waiting_ms = r->now_ms;
	join_on_ack(r, p, m, is_aside, out); /* R7 */
	leader_advance(r, out);
	if (!p->stalls || p->sent.v == p->acked.v) /* R23: questions must not add to the traffic */
		pump(r, p, out);
}

/* ---- R4: lost followers ---- */

static bool is_unanswered(const struct replica *r, const struct replica_peer *p)
{
	return p->waiting_ms != 0 && r->now_ms >= p->waiting_ms + REPLICA_UNANSWERED_MILLISECONDS;
}

/* What they have answered may still wait at its door. Only once for each answer: else who is away
 * again and again would never be rid of the dead. */
void leader_was_away(struct replica *r)
{
	uint64_t latest_ms =
		r->now_ms + REPLICA_DOUBTFUL_MILLISECONDS - REPLICA_UNANSWERED_MILLISECONDS;

	for (unsigned i = 0; i < r->peer_count; i++) {
		struct replica_peer *p = &r->peers[i];

		if (p->waiting_ms == 0 || p->waiting_ms >= latest_ms || p->spared)
			continue;
		p->spared = true;
		p->waiting_ms = latest_ms;
		p->asked_ms = 0;
	}
}

bool leader_has_lost(const struct replica *r, const struct replica_peer *p,
		     const struct replica_input *in)
{
	struct peer_facts f = lease_facts(in->peers, in->peer_count, p->node);

	/* It will not answer before there is room. R10: but if it led until a moment ago, and has
	 * not adopted this version, it may still read by what was promised. */
	if (f.full && (p->answered || lease_is_over(r->leads_ms, r->now_ms) ||
		       mistake_active("lease-during-hand-over")))
		return true;
	if (is_unanswered(r, p))
		return true;
	return lease_is_silent(&f, r->timers_ms, r->now_ms, 0);
}

/* R12, leases: while it yielded, others were free to take over at once, whatever they had promised
 * before: only what they promise from now on counts. */
static void stop_yielding(struct replica *r)
{
	if (r->yields)
		r->lease_from_ms = r->now_ms;
	r->yields = false;
	r->alone_ms = 0;
}

static bool is_scarce(const struct replica_peer *p, const struct replica_input *in)
{
	return lease_facts(in->peers, in->peer_count, p->node).scarce;
}

/* R15: nothing can be committed with a full disk, and nobody be taken on: others take over who have
 * room. If they are too few for changes, also with those who could join them, reads may as well go
 * on here for a while. Disks of the same size get full at the same time, and whoever takes over
 * must write that down: so it waits a second to see who has room. */
static bool gives_way(struct replica *r, const struct replica_input *in)
{
	unsigned heirs = 0, joiners = replica_hears_former(r, in);

	for (unsigned i = 0; i < r->peer_count; i++)
		if (!leader_has_lost(r, &r->peers[i], in) && !is_scarce(&r->peers[i], in))
			*(r->peers[i].learner ? &joiners : &heirs) += 1;
	r->has_heirs = heirs > 0 && replica_is_enough(r, heirs + joiners);
	return r->full_ms != 0 && lease_is_over(r->full_ms, r->now_ms) && heirs > 0 &&
	       (r->has_heirs || r->now_ms >= r->full_ms + REPLICA_ALONE_MILLISECONDS);
}

/* Who is lost only because its disk is full, or hangs, takes over nothing. */
static bool some_lost_may_lead(const struct replica *r, const struct replica_input *in)
{
	for (unsigned i = 0; i < r->peer_count; i++) {
		struct peer_facts f = lease_facts(in->peers, in->peer_count, r->peers[i].node);
		bool heard = !lease_is_silent(&f, r->timers_ms, r->now_ms, 0);

		if (leader_has_lost(r, &r->peers[i], in) && !((f.full || f.stuck) && heard))
			return true;
	}
	return false;
}

/* R4: the coordinator does not settle what is needed to go on. Others may reach it (R12). */
static bool is_deaf(const struct replica *r)
{
	return r->swap.open && lease_is_over(r->swap.since_ms, r->now_ms);
}

/* R7: it is lost, and counts until the swap that makes it a follower is settled (join_tick()). */
static bool waits_for_learner(const struct replica *r, const struct replica_input *in)
{
	for (unsigned i = 0; i < r->peer_count; i++) {
		const struct replica_peer *p = &r->peers[i];

		if (p->learner && leader_counts(p) && r->swap.open && leader_has_lost(r, p, in))
			return true;
	}
	return false;
}

/* A network that breaks silences one a moment before the other. Who keeps only the other takes the
 * partition away from those who could go on together. A new configuration ends no doubt. */
static bool some_are_doubtful(const struct replica *r, const struct replica_input *in)
{
	for (unsigned i = 0; i < r->peer_count; i++) {
		struct peer_facts f = lease_facts(in->peers, in->peer_count, r->peers[i].node);

		if (!r->peers[i].learner && !leader_has_lost(r, &r->peers[i], in) &&
		    lease_is_doubtful(&f, 0, r->now_ms))
			return true;
	}
	return false;
}

/* R4: can a change be made by those whose disks are not even nearly full? */
static bool enough_have_room(const struct replica *r, const struct replica_input *in)
{
	unsigned members = r->full_ms == 0 && !in->scarce;

	for (unsigned i = 0; i < r->peer_count; i++)
		members += !r->peers[i].learner && !leader_has_lost(r, &r->peers[i], in) &&
			   !is_scarce(&r->peers[i], in);
	return replica_is_enough(r, members);
}

/* Its disk is full, and that is all: in its reserve it takes what makes room. */
static bool takes_deletions(const struct replica *r, const struct replica_peer *p,
			    const struct replica_input *in)
{
	struct peer_facts f = lease_facts(in->peers, in->peer_count, p->node);

	return f.full && !f.stuck && !p->learner && !is_unanswered(r, p) &&
	       !lease_is_silent(&f, r->timers_ms, r->now_ms, 0);
}

/* R4: disks of the same size get full together. Without the first of them the others would soon be
 * full as well, and it would not hear of what is deleted then. */
static struct configuration without_lost(struct replica *r, const struct replica_input *in)
{
	struct configuration less = r->config;
	bool room = enough_have_room(r, in);

	r->crowded = false;
	for (unsigned i = 0; i < r->peer_count; i++) {
		if (!leader_has_lost(r, &r->peers[i], in))
			continue;
		if (!room && takes_deletions(r, &r->peers[i], in))
			r->crowded = true;
		else
			less = config_without(&less, r->peers[i].node);
	}
	return less;
}

/* R4: all at once, and only if enough are left; while the swap is open, nothing is left out. */
static void give_up_lost(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	r->cramped = false;
	if (gives_way(r, in)) {
		r->yields = true;
		return;
	}
	struct configuration less = without_lost(r, in);

	if (less.follower_count == r->config.follower_count && !waits_for_learner(r, in)) {
		stop_yielding(r);
		r->cramped = r->crowded;
		return;
	}
	if (!replica_is_enough(r, config_members(&less)) && !some_lost_may_lead(r, in)) {
		stop_yielding(r);
		r->cramped = true;
		return;
	}
	if (r->alone_ms == 0)
		r->alone_ms = r->now_ms;
	/* R13: others may be alive elsewhere and take over; after a while they are not. */
	bool too_few = !replica_is_enough(r, config_members(&less)) &&
		       r->now_ms < r->alone_ms + REPLICA_ALONE_MILLISECONDS;

	if (!replica_is_verified(r)) { /* R20 */
		r->yields = r->yields || too_few;
		return;
	}

	if (r->yields && !too_few && !is_deaf(r))
		r->lease_from_ms = r->now_ms;
	r->yields = too_few || is_deaf(r);
	if (!r->yields && !r->swap.open && !some_are_doubtful(r, in))
		swap_open(r, less, out);
}

/* ---- R5: a new leader, from the swap on ---- */

/* Whoever was there before is not new: an answer that it owes is not owed for less time (R4), and a
 * learner may be busy with a snapshot. But a damaged follower that becomes one has said nothing yet
 * as a learner (R9). */
static void meet(struct replica *r, const struct replica_peer *before, node_id node, bool learner)
{
	struct replica_peer *p = &r->peers[r->peer_count++];

	*p = (struct replica_peer){
		.node = node,
		.learner = learner,
		.probing = true,
		.sent = r->log.last,
	};
	while (before->node.v != 0 && before->node.v != node.v)
		before++;
	p->waiting_ms = before->waiting_ms;
	p->spared = before->spared;
	p->boot = before->boot;
	p->met = before->learner && before->met;
}

static bool must_recover(const struct replica *r)
{
	return r->state != REPLICA_LEADING;
}

/* R5: reconcile every follower before anything else. A leader that merely changed its followers has
 * recovered before; all that is new is that Acks must be of the new version (R3). */
void leader_begin(struct replica *r, struct replica_out *out)
{
	if (must_recover(r)) {
		r->state = REPLICA_RECOVERING;
		r->has_heirs = r->config.follower_count > 0; /* the next tick knows better */
	}
	r->compared = r->compared || r->config.follower_count == 0; /* R20: there is no other */
	r->yields = false;
	r->cramped = r->crowded = false;
	r->alone_ms = 0;
	r->few_ms = 0; /* R13: the coordinator has answered: who is heard can join again */
	r->helpless_ms = 0;
	r->timers_ms = r->now_ms;
	r->leased_ms = r->now_ms;
	struct replica_peer before[REPLICA_PEERS_MAX + 1] = { 0 };

	memcpy(before, r->peers, r->peer_count * sizeof(*before));
	r->peer_count = 0;
	memset(r->peers, 0, sizeof(r->peers));
	for (unsigned i = 0; i < r->config.follower_count; i++)
		meet(r, before, r->config.followers[i], false);
	if (r->config.learner.v != 0)
		meet(r, before, r->config.learner, true);
	leader_advance(r, out);
}

void leader_end(struct replica *r)
{
	r->peer_count = 0;
	r->yields = false;
	r->few_ms = 0;
	r->roomless = r->has_heirs = false;
	r->target.v = 0;
}

/* R5: the whole log acknowledged in the new version, committed and applied. */
static bool has_recovered(const struct replica *r)
{
	for (unsigned i = 0; i < r->peer_count; i++)
		if (leader_counts(&r->peers[i]) && !r->peers[i].answered)
			return false;
	return replica_speaks(r) && r->applied.v == r->log.last.v;
}

static void greet(struct replica *r, struct replica_out *out)
{
	for (unsigned i = 0; i < r->peer_count; i++)
		if (r->peers[i].probing && r->peers[i].sent_ms == 0)
			probe(r, &r->peers[i], out);
}

void leader_advance(struct replica *r, struct replica_out *out)
{
	greet(r, out);
	commit(r, out);
	if (r->state == REPLICA_RECOVERING && has_recovered(r)) {
		r->vouched = r->vouched || r->config.follower_count > 0;
		r->state = REPLICA_LEADING;
		out->recovered = true;
	}
	hand_over_advance(r, out); /* R10 */
}

/* ---- R12 to R17: min_insync ---- */

bool replica_may_propose(const struct replica *r)
{
	if (mistake_active("evaluate-before-recovery") && r->state == REPLICA_RECOVERING &&
	    r->config.by.node.v == r->self.v)
		return true;
	if (mistake_active("evaluate-after-hand-over") && r->state == REPLICA_RECOVERING &&
	    r->config.by.node.v != r->self.v)
		return true;
	return replica_may_delete(r) && !r->cramped;
}

/* D3: whoever finds an entry of a version knows that all its members have adopted that, and takes
 * one that has not for an old copy. Sooner it could not be committed either (R3). */
static bool followers_have_adopted(const struct replica *r)
{
	for (unsigned i = 0; i < r->peer_count; i++)
		if (!r->peers[i].learner && !r->peers[i].answered)
			return mistake_active("proposed-before-adopted");
	return true;
}

bool replica_may_delete(const struct replica *r)
{
	return r->state == REPLICA_LEADING && !r->yields && replica_has_enough(r) &&
	       followers_have_adopted(r);
}

static bool can_change(const struct replica *r)
{
	return replica_has_enough(r) && !r->cramped;
}

/* R17: this node, and who is heard and could make a change soon: members, former ones, and a
 * learner that needs no snapshot. `stuck`: also those whose disk hangs. */
static unsigned count_able(const struct replica *r, const struct replica_input *in, bool stuck)
{
	unsigned able = 1 + replica_hears_former(r, in);

	for (unsigned i = 0; i < r->peer_count; i++) {
		struct peer_facts f = lease_facts(in->peers, in->peer_count, r->peers[i].node);

		able += !f.full && (stuck || !f.stuck) && !r->peers[i].far &&
			!lease_is_doubtful(&f, r->timers_ms, r->now_ms);
	}
	return able;
}

/* Whoever is heard cannot join while the coordinator does not answer. */
static void look_for_hope(struct replica *r, const struct replica_input *in)
{
	bool hope = !is_deaf(r) && replica_is_enough(r, count_able(r, in, false));

	r->roomless = r->cramped && (r->crowded || !replica_is_enough(r, count_able(r, in, true)));
	if (can_change(r))
		r->few_ms = 0;
	else if (r->few_ms == 0 || hope)
		r->few_ms = r->now_ms;
}

/* A disk that hangs may go on in a moment, and who is gone come back; a full one stays full. */
bool replica_refuses(const struct replica *r)
{
	if (r->state != REPLICA_LEADING || r->few_ms == 0 || can_change(r))
		return false;
	return r->roomless || mistake_active("refused-too-soon") ||
	       r->now_ms >= r->few_ms + REPLICA_HOPE_MILLISECONDS;
}

bool replica_has_heirs(const struct replica *r)
{
	return r->yields || r->has_heirs;
}

bool replica_lacks_members(const struct replica *r)
{
	return !replica_has_enough(r) || r->yields || r->cramped;
}

node_id replica_far_learner(const struct replica *r)
{
	const struct replica_peer *p = find_peer(r, r->config.learner);

	return p != NULL && p->far ? p->node : (node_id){ 0 };
}

static bool is_deaf_learner(const struct replica *r, node_id node)
{
	const struct replica_peer *p = find_peer(r, node);

	return p != NULL && p->learner && !p->met && is_unanswered(r, p);
}

bool replica_is_deaf(const struct replica *r, node_id node)
{
	bool passed = r->passed_over.v != 0;
	uint64_t since_ms = r->now_ms - r->passed_over_ms;
	/* A node that keeps restarting must not interrupt each snapshot of its substitute. */
	bool is_excused = r->passed_over_restarted && r->passed_over_again == 0;

	if (passed && node.v == r->passed_over.v && !is_excused &&
	    since_ms < (uint64_t)REPLICA_ALONE_MILLISECONDS << r->passed_over_again)
		return true;
	if (passed && since_ms < r->pass_after_ms)
		return false;
	return is_deaf_learner(r, node);
}

/* ---- time ---- */

/* R23: the pause between two questions grows with the wait. A peer that has yet to answer in this
 * version may be starting, and delays the recovery. */
static bool is_question_due(const struct replica *r, const struct replica_peer *p)
{
	if (p->waiting_ms == 0)
		return r->now_ms >= p->sent_ms + REPLICA_REPEAT_MILLISECONDS;
	uint64_t pause_ms = p->answered ? (r->now_ms - p->waiting_ms) / 4 : 0;

	if (pause_ms < REPLICA_REPEAT_MILLISECONDS)
		pause_ms = REPLICA_REPEAT_MILLISECONDS;
	if (pause_ms > REPLICA_REPEAT_MAX_MILLISECONDS)
		pause_ms = REPLICA_REPEAT_MAX_MILLISECONDS;
	return r->now_ms >= p->waiting_ms + REPLICA_REPEAT_MILLISECONDS &&
	       r->now_ms >= p->asked_ms + pause_ms;
}

/* R23: sends an Append without entries, which the peer refuses if it lacks any that were sent.
 *
 * Without the lease, a peer may have stopped working, so all are asked, and R4 can find it lost. A
 * peer that owes an answer is asked until it gives one, because it counts as lost until then. */
static void send_question(struct replica *r, struct replica_peer *p, struct replica_out *out)
{
	bool waits = !p->answered || p->acked.v < r->log.last.v || p->waiting_ms != 0 ||
		     lease_is_over(r->leased_ms, r->now_ms);

	if (!is_question_due(r, p) || !replica_speaks(r))
		return;
	if (!waits && p->told.v >= r->committed.v)
		return; /* an idle partition costs nothing */
	bool is_blind = mistake_active("blind-repeat");

	if (is_blind && !p->probing)
		p->sent = p->acked;
	p->asked_ms = r->now_ms;
	append(r, p, is_blind ? window_end(r, p) : p->sent, out);
}

/* R8: a leader that is not promised anything any more may have been deposed without hearing it. */
static void doubt(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	struct read_point now = replica_read_point(r, r->now_ms);

	if (replica_may_read(r, &now, in, false))
		r->leased_ms = r->now_ms;
	if (!r->swap.open && lease_is_over(r->leased_ms, r->now_ms))
		replica_read_config(r, out);
}

/* R11: it acknowledges nothing before it is left out. */
static bool a_follower_is_damaged(const struct replica *r)
{
	for (unsigned i = 0; i < r->peer_count; i++)
		if (r->peers[i].damaged && !r->peers[i].learner)
			return true;
	return false;
}

/* R13: it needs the coordinator to get more members, or rid of a damaged one, and is not answered.
 * It does not step down for that: if nobody is, it can at least be read. So who follows is told,
 * and may know better. */
static void ask_for_help(struct replica *r, struct replica_out *out)
{
	bool needs = !replica_has_enough(r) || r->yields || a_follower_is_damaged(r);

	if (!needs || !is_deaf(r) || !replica_speaks(r) ||
	    !lease_is_over(r->helpless_ms, r->now_ms))
		return;
	r->helpless_ms = r->now_ms;
	for (unsigned i = 0; i < r->config.follower_count; i++) {
		struct replica_message *m =
			replica_send(r, MESSAGE_TELL, r->config.followers[i], out);

		if (m != NULL)
			m->helpless = true;
	}
}

void leader_tick(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	for (unsigned i = 0; i < r->peer_count; i++) {
		notice_restart(r, &r->peers[i], in);
		send_question(r, &r->peers[i], out);
	}
	if (!replica_is_verified(r))
		rollback_release(r, in, out);
	hand_over_tick(r, in, out);
	join_tick(r, in, out);
	give_up_lost(r, in, out);
	aside_tick(r, in, out);
	if (r->resumed.version != 0 && r->state == REPLICA_LEADING && !r->swap.open)
		swap_open(r, r->config, out); /* R22 */
	look_for_hope(r, in);
	ask_for_help(r, out);
	doubt(r, in, out);
	leader_advance(r, out);
}
