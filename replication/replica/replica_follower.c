/* replica_follower.c: what a follower or a learner does: take Appends (R2), apply what is committed
 * (R3), and suspect its leader (R5). */
#include "replication/replica/replica_parts.h"

void follower_begin(struct replica *r, const struct configuration *before)
{
	r->verified = (log_seq){ 0 };
	r->acked = (log_seq){ 0 };
	r->known = r->committed;
	r->committed_before = r->committed;
	r->owes_ack = false;
	r->owes_refusal = false;
	r->met = !config_concerns(before, r->self) && !config_concerns(&r->config, r->self);
	r->told_ms = r->now_ms;
	r->transfer = 0; /* R7: of another leader */
	r->idle_ms = r->withheld_ms = r->helpless_ms = 0;
	r->cut_off_ms = 0; /* somebody is alive */
	r->leaders_last = (log_seq){ 0 };
	r->beyond = (log_seq){ 0 };
	r->lacks_ms = 0;
}

/* ---- R2: Append ---- */

/* What is committed is the same everywhere, so below that nothing need be known. */
static bool holds(const struct replica *r, struct log_pos prev)
{
	if (prev.seq.v <= r->committed.v || mistake_active("previous-not-compared"))
		return prev.seq.v <= r->log.last.v;
	return prev.seq.v <= r->log.last.v && log_versions_at(&r->log, prev.seq) == prev.version;
}

static void follower_refuse(struct replica *r, node_id to, struct log_pos prev,
			    struct replica_out *out)
{
	if (!replica_speaks(r)) {
		r->owes_refusal = true;
		r->refused = prev;
		return;
	}
	struct replica_message *m = replica_send(r, MESSAGE_REFUSE, to, out);

	r->owes_refusal = false;
	if (m == NULL)
		return;
	m->prev = prev;
	m->end = log_versions_last(&r->log);
	m->committed = r->committed;
}

/* Entries follow prev one by one, versions never fall and are not the future's. */
static bool is_well_formed(const struct replica_message *m)
{
	struct log_pos before = m->prev;

	for (size_t i = 0; i < m->count; i++) {
		const struct log_entry *e = m->entries[i];

		if (e->seq.v != before.seq.v + 1 || e->version < before.version ||
		    e->version > m->config.version)
			return false;
		before = (struct log_pos){ e->seq, e->version };
	}
	return true;
}

/* How many of the entries are in the log already. */
static size_t agreeing(const struct replica *r, const struct replica_message *m)
{
	size_t n = 0;

	if (mistake_active("append-cuts-what-agrees"))
		return 0;
	while (n < m->count &&
	       (m->entries[n]->seq.v <= r->committed.v ||
		log_versions_at(&r->log, m->entries[n]->seq) == m->entries[n]->version))
		n++;
	return n;
}

/* R2: drop what conflicts. What is committed is never dropped. */
static bool cut(struct replica *r, log_seq to, struct replica_out *out)
{
	if (to.v < r->committed.v) {
		replica_alarm(r, out);
		return false;
	}
	struct replica_write *w = replica_writes(r, out);
	log_seq proved = r->ticket == r->cut_ticket || r->cut_ticket == 0 ? r->durable : r->cut_to;

	log_versions_cut(&r->log, to);
	w->cut = true;
	w->cut_to = log_versions_last(&r->log);
	r->cut_to = to.v < proved.v ? to : proved;
	r->cut_ticket = w->ticket;
	if (r->durable.v > to.v)
		r->durable = to;
	return true;
}

static uint64_t version_before(const struct replica *r, const struct log_entry *e)
{
	return log_versions_at(&r->log, (log_seq){ e->seq.v - 1 });
}

static bool write_down(struct replica *r, const struct replica_message *m, struct replica_out *out)
{
	size_t n = agreeing(r, m);

	if (n == m->count)
		return true;
	if (m->entries[n]->version < version_before(r, m->entries[n]))
		return false; /* no leader's log looks like that */
	if (m->entries[n]->seq.v <= r->log.last.v &&
	    !cut(r, (log_seq){ m->entries[n]->seq.v - 1 }, out))
		return false;
	for (size_t i = n; i < m->count; i++)
		log_versions_add(&r->log, m->entries[i]->version);
	struct replica_write *w = replica_writes(r, out);

	w->entries = m->entries + n;
	w->count = m->count - n;
	w->end = r->log.last;
	return true;
}

/* R2: never the end of the log: behind what this leader's Appends verified may stand anything. */
static log_seq acknowledged(const struct replica *r)
{
	log_seq seq = mistake_active("ack-names-the-end") ? r->log.last : r->verified;

	if (mistake_active("ack-before-sync"))
		return seq;
	return seq.v < r->durable.v ? seq : r->durable;
}

/* What is on its way to the disk is waited for; what is durable meanwhile is said once. */
static void acknowledge(struct replica *r, struct replica_out *out)
{
	log_seq seq = acknowledged(r);

	if (!r->owes_ack || !replica_speaks(r) || (seq.v < r->verified.v && seq.v <= r->acked.v))
		return;
	if (r->repair_ticket != 0) /* R11 */
		return;
	struct replica_message *m = replica_send(r, MESSAGE_ACK, r->config.leader, out);

	if (m == NULL)
		return;
	m->verified = seq;
	m->end.seq = r->beyond;
	m->is_steady = !r->damaged && r->beyond.v == 0; /* R19: there is nothing else to report */
	r->acked = seq;
	r->owes_ack = seq.v < r->verified.v;
}

/* R3: what the leader names committed, as far as its own message verified it. */
static void learn_committed(struct replica *r, const struct replica_message *m, log_seq verified,
			    struct replica_out *out)
{
	log_seq known = m->committed.v < verified.v ? m->committed : verified;

	if (mistake_active("apply-beyond-verified"))
		known = m->committed.v < r->log.last.v ? m->committed : r->log.last;
	if (known.v > r->known.v)
		r->known = known;
	replica_commit_to(r, r->known, out);
}

/* May this Append be looked at by this replica at all? */
static bool is_addressed(const struct replica *r, const struct replica_message *m)
{
	return m->config.version == r->adopted && m->from.v == r->config.leader.v &&
	       r->state == REPLICA_FOLLOWING && !r->installing && !r->diverged &&
	       (replica_is_follower(r) || replica_is_learner(r));
}

/* I3: what is committed here is not what the leader has. Versions never fall. */
static bool contradicts(const struct replica *r, struct log_pos pos)
{
	if (pos.seq.v > r->committed.v || pos.version == 0)
		return false;
	uint64_t known = log_versions_at(&r->log, pos.seq);

	return known != 0 ? known != pos.version
			  : r->log.base.version != 0 && pos.version > r->log.base.version;
}

/* Entries of older versions were in the leader's log when it began, so no Append is too old to
 * show them. */
static bool lacks_older_entries(const struct replica *r, const struct replica_message *m)
{
	log_seq next = { m->last.v + 1 };

	if (next.v > r->committed.v)
		return false;
	uint64_t version =
		log_versions_at(&r->log, next.v > r->log.base.seq.v ? next : r->log.base.seq);

	return version < m->config.version;
}

/* I1: whoever leads has all that is committed. Only one that went on after an accepted loss has not
 * (R11), or whose disk was put back from a copy: that one lets us lead when it hears of it (R9). */
static bool leader_lacks(struct replica *r, const struct replica_message *m)
{
	bool lacks = m->last.v < r->committed_before.v || lacks_older_entries(r, m) ||
		     contradicts(r, m->prev);

	if (!lacks)
		r->lacks_ms = 0;
	else if (r->lacks_ms == 0)
		r->lacks_ms = r->now_ms;
	return lacks;
}

/* ... and this one goes on to lead. A learner is told so by its offer of a snapshot. */
static bool leader_persists(const struct replica *r, const struct replica_message *m)
{
	bool found = r->lacks_ms != 0 && !replica_is_learner(r) &&
		     r->now_ms >= r->lacks_ms + REPLICA_CUT_OFF_MILLISECONDS;

	for (size_t i = 0; i < m->count && !found; i++)
		found = contradicts(r,
				    (struct log_pos){ m->entries[i]->seq, m->entries[i]->version });
	return found;
}

/* A learner takes over what there is now (R22). A member cannot: then something is wrong. */
static void give_up_log(struct replica *r, struct replica_out *out)
{
	if (replica_is_learner(r))
		r->diverged = true;
	else
		replica_alarm(r, out);
}

void follower_on_append(struct replica *r, const struct replica_message *m, struct replica_out *out)
{
	log_seq verified = { m->prev.seq.v + m->count };

	if (m->config.version < r->adopted && !mistake_active("lower-version-obeyed")) {
		/* I4. It names no entry, because the sender may lead the new version too, and would
		 * take it for the answer to its probe. */
		if (replica_speaks(r))
			follower_refuse(r, m->from, (struct log_pos){ 0 }, out);
		return;
	}
	if (m->config.version >= r->adopted && !is_addressed(r, m))
		return;
	if (!is_well_formed(m))
		return;
	r->met = true;
	bool lacks = leader_lacks(r, m);

	if (leader_persists(r, m)) {
		give_up_log(r, out);
		return;
	}
	if (lacks || !holds(r, m->prev) || (r->damaged && replica_is_follower(r))) { /* R11 */
		follower_refuse(r, m->from, m->prev, out);
		return;
	}
	if (!write_down(r, m, out))
		return;
	if (verified.v > r->verified.v)
		r->verified = verified;
	r->owes_ack = true;
	r->owes_refusal = false;
	if (r->leaders_last.v == 0)
		r->leaders_last = m->last;
	r->compared = r->compared || r->verified.v >= r->leaders_last.v;
	r->vouched =
		r->vouched || r->verified.v > r->leaders_last.v; /* so all members were heard */
	r->beyond.v = r->log.last.v > m->last.v ? r->log.last.v : 0;
	learn_committed(r, m, verified, out);
	damage_heal(r, out);
	acknowledge(r, out);
}

void follower_advance(struct replica *r, struct replica_out *out)
{
	if (r->state == REPLICA_FOLLOWING && r->owes_tell && replica_speaks(r)) {
		replica_send(r, MESSAGE_TELL, r->config.leader, out);
		r->owes_tell = false;
	}
	if (r->state != REPLICA_FOLLOWING || r->installing) /* S9: nothing is applied meanwhile */
		return;
	replica_commit_to(r, r->known, out);
	damage_heal(r, out);
	acknowledge(r, out);
	if (!replica_speaks(r))
		return;
	if (r->owes_refusal)
		follower_refuse(r, r->config.leader, r->refused, out);
}

/* ---- R5: a leader that is silent ---- */

/* The followers take turns, so that they do not suspect at the same moment. The order rotates with
 * the partition, which divides a dead leader's load among them (G11), and with the version. */
static uint64_t jitter_ms(const struct replica *r)
{
	unsigned count = r->config.follower_count;
	uint64_t rank = r->rotation + r->adopted;

	if (count < 2)
		return REPLICA_TICK_MILLISECONDS;
	for (unsigned i = 0; i < count; i++)
		rank += r->config.followers[i].v < r->self.v;
	return REPLICA_TICK_MILLISECONDS +
	       rank % count * (REPLICA_JITTER_MILLISECONDS - REPLICA_TICK_MILLISECONDS) /
		       (count - 1);
}

/* R5: never within a second of its own start (it does not know what it promised before), never
 * while it is damaged (R11) or could not write down that it leads, and not at all if it is no
 * follower. R12: a leader that says that it yields need not be waited for. */
static bool may_take_over(const struct replica *r)
{
	if (r->state != REPLICA_FOLLOWING || !replica_is_follower(r) || r->swap.open)
		return false;
	if (r->damaged || r->installing || r->full_ms != 0)
		return false;
	if (r->outdone_ms != 0 && !r->compared &&
	    r->now_ms < r->outdone_ms + REPLICA_ALONE_MILLISECONDS)
		return false; /* R9: who has more may come back */
	if (r->durable.v < r->log.last.v || r->adopted_durable < r->adopted)
		return false; /* its disk may hang: in a moment it is known */
	return lease_is_over(r->started_ms, r->now_ms) || mistake_active("takeover-after-start");
}

/* R13: it has said so a moment ago. */
static bool is_helpless(const struct replica *r)
{
	return r->helpless_ms != 0 &&
	       !lease_is_over(r->helpless_ms + HEARTBEAT_PROMISE_MILLISECONDS, r->now_ms);
}

/* R13: a helpless leader can be read, unless it is promised nothing. So it is taken over from only
 * by who is answered by the coordinator, and is promised everything again when that ends. */
static bool leads_as_well_as_we(const struct replica *r)
{
	return !is_helpless(r) ||
	       (r->withheld_ms != 0 &&
		lease_is_over(r->answered_ms + REPLICA_READ_MILLISECONDS, r->now_ms));
}

/* R9: a leader that restarts does not lead this version any more, and begins another one at once,
 * if it reaches the coordinator; who was made the leader by others may not reach it either. If its
 * heartbeats do not name this version, it is promised nothing, and then taken over from: who is
 * wrong about it has done no harm but that. */
static void look_for_idler(struct replica *r, const struct replica_input *in,
			   struct replica_out *out)
{
	struct peer_facts f = lease_facts(in->peers, in->peer_count, r->config.leader);

	if (f.heard_ms == 0 || r->state != REPLICA_FOLLOWING || !replica_is_follower(r))
		return;
	if (f.is_starved) /* G13: its own requests to the coordinator may time out */
		r->helpless_ms = r->now_ms;
	if (f.names == r->adopted && leads_as_well_as_we(r)) {
		r->idle_ms = r->withheld_ms = 0;
		return;
	}
	if (r->idle_ms < r->timers_ms)
		r->idle_ms = r->now_ms;
	if (r->withheld_ms == 0 && lease_is_over(r->idle_ms, r->now_ms) &&
	    replica_coordinator_answers(r, out))
		r->withheld_ms = r->now_ms;
}

/* For HEARTBEAT_PROMISE_MILLISECONDS and the jitter, less `early_ms`. What it says itself may be
 * older than this version, and counts only when that is impossible. */
static bool is_silent(const struct replica *r, const struct replica_input *in, uint64_t early_ms)
{
	struct peer_facts f = lease_facts(in->peers, in->peer_count, r->config.leader);
	uint64_t timers_ms = mistake_active("takeover-after-start") ? 0 : r->timers_ms;

	if (f.yields && lease_is_over(r->adopted_ms, r->now_ms))
		return true;
	if (r->withheld_ms != 0 && lease_is_over(r->withheld_ms, r->now_ms))
		return true;
	return lease_is_silent(&f, timers_ms, r->now_ms + early_ms, jitter_ms(r));
}

/* Are there fewer than a change needs, this node included? The learner is no member yet, but soon
 * may be, and a former one is taken on at once by whoever leads (R7). */
static bool hears_too_few(const struct replica *r, const struct replica_input *in)
{
	node_id peers[REPLICA_PEERS_MAX];
	unsigned count = replica_peers(r, peers), heard = 1;

	for (unsigned i = 0; i < count; i++) {
		struct peer_facts f = lease_facts(in->peers, in->peer_count, peers[i]);

		heard += !lease_is_doubtful(&f, r->timers_ms, r->now_ms);
	}
	return !replica_is_enough(r, heard + replica_hears_former(r, in));
}

/* R5: itself as the leader, the remaining followers as followers. Who is silent, too, is left out
 * at once, if enough remain. A leader that yields or is helpless, and is heard, has everything: it
 * is a follower if they are too few without it, else it joins again. So does one that can't write:
 * as a follower it would acknowledge nothing, and nobody could even read. A starved one stays a
 * follower, because R24 decides whether it can be spared. R20: without a follower to compare its
 * log with, an unverified replica keeps all members. */
static struct configuration wanted_takeover(const struct replica *r, const struct replica_input *in,
					    bool *ret_enough)
{
	struct configuration all = config_without(&r->config, r->self), less;
	struct peer_facts old = lease_facts(in->peers, in->peer_count, r->config.leader);
	bool heard = (old.yields || is_helpless(r)) && !old.full &&
		     !lease_is_silent(&old, r->timers_ms, r->now_ms, 0);

	all.leader = r->self;
	less = all;
	for (unsigned i = 0; i < all.follower_count; i++) {
		struct peer_facts f = lease_facts(in->peers, in->peer_count, all.followers[i]);

		if (lease_is_silent(&f, r->timers_ms, r->now_ms, 0))
			less = config_without(&less, f.node);
	}
	if (less.follower_count == 0 && !replica_is_verified(r)) {
		all = config_with_follower(&all, r->config.leader);
		*ret_enough = heard && !old.stuck && replica_is_enough(r, 2);
		return all;
	}
	if (heard && !old.stuck && (config_members(&less) < r->min_insync || old.is_starved)) {
		less = config_with_follower(&less, r->config.leader);
		all = config_with_follower(&all, r->config.leader);
	} else if (heard && less.learner.v == 0) {
		less.learner = all.learner = r->config.leader;
	}
	*ret_enough = replica_is_enough(r, config_members(&less));
	return *ret_enough ? less : all;
}

/* R12: the leader yields because it has too few members, and would be one of ours: we could do no
 * more with them. Whoever takes over nevertheless delays those who join, and the time after which
 * the partition can at least be read. */
static bool gains_nothing(const struct replica *r, const struct replica_input *in)
{
	struct peer_facts old = lease_facts(in->peers, in->peer_count, r->config.leader);
	bool enough;

	(void)wanted_takeover(r, in, &enough);
	return old.yields && !old.full && !old.stuck && !enough &&
	       !lease_is_silent(&old, r->timers_ms, r->now_ms, 0);
}

/* R5: if the others are dead, to lead makes no difference for a while (R12). But if it is this node
 * that is cut off, they go on without it, unless it takes the partition away from them, with which
 * it could do nothing: while the coordinator answers, they are given time to leave it out. A leader
 * that says that it is helpless waits for us. */
static bool gives_others_time(struct replica *r, const struct replica_input *in)
{
	uint64_t patience_ms = is_helpless(r)         ? 0
			       : gains_nothing(r, in) ? 2 * REPLICA_ALONE_MILLISECONDS
			       : hears_too_few(r, in) ? REPLICA_CUT_OFF_MILLISECONDS
						      : 0;

	if (patience_ms == 0) {
		r->cut_off_ms = 0;
		return false;
	}
	if (r->cut_off_ms == 0 || r->now_ms > r->answered_ms + REPLICA_CUT_OFF_MILLISECONDS)
		r->cut_off_ms = r->now_ms;
	return r->now_ms < r->cut_off_ms + patience_ms;
}

/* Leases: first the takeover is published as an exception, then the promise is looked at. As long
 * as its swap is open nothing is promised, so the leader could not read, though it was only away
 * for a moment: there is no takeover while the coordinator is silent, which is asked early. */
static void suspect(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	if (!is_silent(r, in, REPLICA_ASK_MILLISECONDS)) {
		r->cut_off_ms = 0;
		return;
	}
	if (r->taking_over || !may_take_over(r))
		return;
	if (!replica_coordinator_answers(r, out) || !is_silent(r, in, 0) ||
	    gives_others_time(r, in))
		return;
	r->taking_over = true;
	out->excepted = true;
}

void follower_on_excepted(struct replica *r, const struct replica_input *in,
			  struct replica_out *out)
{
	if (!r->taking_over)
		return;
	r->taking_over = false;
	if (!may_take_over(r) || !is_silent(r, in, 0))
		return;
	bool enough;
	struct configuration wanted = wanted_takeover(r, in, &enough);

	swap_open(r, wanted, out); /* R6: until it is settled, nothing is promised */
}

/* R5, R6: the swap of a takeover stays open, and the leader was only away for a moment: it is
 * promised again what it needs to read. If the swap succeeds after all, that is waited out first
 * (replica_adopt()). */
static void relent(struct replica *r, const struct replica_input *in)
{
	struct peer_facts f = lease_facts(in->peers, in->peer_count, r->config.leader);

	if (r->state == REPLICA_FOLLOWING && r->swap.open && !f.yields &&
	    lease_is_over(r->swap.since_ms, r->now_ms) && f.heard_ms > r->swap.since_ms &&
	    !lease_is_over(f.heard_ms, r->now_ms))
		r->relents = true;
}

/* A leader begins each version with an Append. One that does not may never have learnt that it
 * leads: the swap was another's (R10, R11), or that of a former incarnation (R9). The only one who
 * knows may be whom the swap has deposed. Or it led all the time, and does not know that this
 * follower came back damaged (R11). */
static void tell_leader(struct replica *r)
{
	bool knows = r->met && !(r->damaged && config_concerns(&r->config, r->self));

	if (r->state != REPLICA_FOLLOWING || knows || !lease_is_over(r->told_ms, r->now_ms))
		return;
	r->told_ms = r->now_ms;
	r->owes_tell = true;
}

/* R7: its leader may have died right after it had swapped this learner in. */
static void find_out(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	if (r->state == REPLICA_FOLLOWING && replica_is_learner(r) && is_silent(r, in, 0))
		replica_read_config(r, out);
}

void follower_tick(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	tell_leader(r);
	look_for_idler(r, in, out);
	suspect(r, in, out);
	relent(r, in);
	find_out(r, in, out);
	follower_advance(r, out);
	rollback_review(r, out);
	if (!out->apply && !out->excepted)
		rollback_discard(r, out);
}
