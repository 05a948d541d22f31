/* replica.c: the replica as a whole: start, the one door, the configuration in force. The rules
 * that need more than that stand in files of their own (replica.h says where). */
#include "replication/replica/replica.h"

#include "replication/replica/replica_parts.h"

#include <string.h>

bool replica_leads(const struct replica *r)
{
	return r->state == REPLICA_RECOVERING || r->state == REPLICA_LEADING ||
	       r->state == REPLICA_HANDING_OVER;
}

bool replica_is_follower(const struct replica *r)
{
	return config_has_follower(&r->config, r->self);
}

bool replica_is_learner(const struct replica *r)
{
	return r->config.learner.v == r->self.v;
}

bool replica_speaks(const struct replica *r)
{
	return r->adopted_durable == r->adopted && r->config.version == r->adopted;
}

/* Asserts RC1 to RC4. */
static void replica_check(const struct replica *r)
{
	assert(r->applied.v <= r->committed.v && r->committed.v <= r->durable.v); /* RC1 */
	assert(r->durable.v <= r->log.last.v);
	assert(r->adopted_durable <= r->adopted); /* RC3 */
	if (!replica_leads(r))
		return;
	assert(r->config.version == r->adopted && r->config.leader.v == r->self.v); /* RC2 */
	assert(!r->damaged);                                                        /* RC4 */
}

/* ---- what the rules have in common ---- */

struct replica_message *replica_send(struct replica *r, enum replica_message_kind kind, node_id to,
				     struct replica_out *out)
{
	assert(replica_speaks(r)); /* I4 */
	if (out->send_count == REPLICA_SENDS_MAX)
		return NULL;
	struct replica_message *m = &out->sends[out->send_count++];

	*m = (struct replica_message){
		.kind = kind,
		.from = r->self,
		.to = to,
		.config = r->config,
		.damaged = r->damaged,
	};
	return m;
}

struct replica_write *replica_writes(struct replica *r, struct replica_out *out)
{
	struct replica_write *w = &out->write;

	if (w->ticket == 0)
		w->ticket = ++r->ticket;
	w->end = r->log.last;
	w->keep_mark = r->damaged;
	return w;
}

/* Committed and durable here: to be applied, in order (R3). */
void replica_commit_to(struct replica *r, log_seq seq, struct replica_out *out)
{
	if (seq.v > r->durable.v)
		seq = r->durable;
	if (seq.v <= r->committed.v)
		return;
	r->committed = seq;
	if (!out->apply)
		out->from = r->applying;
	out->apply = true;
	out->to = seq;
	r->applying = seq;
	rollback_on_commit(r);
}

/* Asked to drop what is committed: a bug or damage, and no further step makes it better. */
void replica_alarm(struct replica *r, struct replica_out *out)
{
	r->state = REPLICA_STOPPED;
	out->alarm = true;
}

void replica_read_config(struct replica *r, struct replica_out *out)
{
	if (r->read_ms != 0 && r->now_ms < r->read_ms + REPLICA_READ_MILLISECONDS)
		return;
	r->read_ms = r->now_ms;
	out->read_config = true;
}

unsigned replica_hears_former(const struct replica *r, const struct replica_input *in)
{
	unsigned heard = 0;

	for (unsigned i = 0; i < r->config.former_count; i++) {
		struct peer_facts f = { .heard_ms = in->former_heard_ms[i] };

		heard += r->config.former[i].node.v != r->config.learner.v &&
			 !lease_is_doubtful(&f, r->timers_ms, r->now_ms);
	}
	return heard;
}

bool replica_coordinator_answers(struct replica *r, struct replica_out *out)
{
	if (r->answered_ms != 0 && !lease_is_over(r->answered_ms, r->now_ms))
		return true;
	replica_read_config(r, out);
	return false;
}

/* ---- the configuration in force ---- */

/* A leader of this incarnation goes on under its new version; whoever was named by its leader (R10,
 * R11) or won a takeover leads; whoever finds itself named otherwise was so by an earlier
 * incarnation's swap, and claims a version of its own first (R9). */
static bool may_lead_at_once(const struct replica *r, const struct configuration *before, bool won)
{
	bool named = before->version + 1 == r->config.version &&
		     r->config.by.node.v == before->leader.v && before->leader.v != r->self.v;

	return won || (r->state == REPLICA_FOLLOWING && named);
}

void replica_stop_leading(struct replica *r, struct replica_out *out)
{
	if (!replica_leads(r))
		return;
	leader_end(r);
	out->deposed = true;
}

/* R8: a higher version deposes. */
static void step_down(struct replica *r, bool won, const struct configuration *before,
		      struct replica_out *out)
{
	replica_stop_leading(r, out);
	r->heir.v = 0;
	r->owes_tell = won;
	r->state = REPLICA_FOLLOWING;
	follower_begin(r, before);
}

/* Leases: who claims and may have promised something before waits for the end of that. After a
 * crash it must wait again, so it does not write down that it knows this version: then that is news
 * to it once more. It says nothing meanwhile (I4). */
static void write_adopted(struct replica *r, bool claims, struct replica_out *out)
{
	if (!claims || !r->promised)
		replica_writes(r, out)->adopt = r->adopted;
}

void replica_adopt(struct replica *r, const struct configuration *c, struct replica_out *out)
{
	struct configuration before = r->config;

	assert(c->version > r->adopted); /* RC3 */
	bool won = swap_settle(r, c);
	r->config = *c;
	r->adopted = c->version;
	r->adopted_ms = r->now_ms;
	r->timers_ms = r->now_ms; /* whom it hears of now it has not missed before */
	r->taking_over = false;
	if (r->answered_ms == 0) /* R20: it may have followed a leader that was deposed long ago */
		r->compared = false;
	rollback_on_config(r, &before);
	rollback_review(r, out);
	if (!replica_leads(r))
		r->leads_ms = r->now_ms;
	if (won && c->leader.v == r->self.v)
		damage_accept(r, out);
	r->relents = r->relents && won && !mistake_active("takeover-despite-promise");
	bool claims = c->leader.v == r->self.v && (r->damaged || r->heir.v != 0 || r->relents ||
						   !may_lead_at_once(r, &before, won));
	if (mistake_active("adopted-not-durable"))
		r->adopted_durable = r->adopted;
	else
		write_adopted(r, claims, out);
	if (c->leader.v != r->self.v) {
		step_down(r, won, &before, out);
	} else if (claims) {
		replica_stop_leading(r, out);
		r->state = REPLICA_CLAIMING;
	} else {
		leader_begin(r, out);
	}
}

/* The log may have more versions than are kept (log_versions.h), and its state may be older than
 * all that are: after many failovers, and a death. What so many versions follow is committed: a new
 * leader commits all that it finds before it proposes anything (R5), and one that stays does not
 * change its followers that often while something waits for them. */
static void commit_forgotten(struct replica *r, struct replica_out *out)
{
	replica_commit_to(r, r->known.v > r->log.base.seq.v ? r->known : r->log.base.seq, out);
}

/* R9: nothing is acknowledged before the configuration was read. */
static void begin_with(struct replica *r, const struct configuration *c, struct replica_out *out)
{
	if (mistake_active("acks-before-config")) {
		r->adopted = c->version;
	} else if (c->version < r->adopted) {
		replica_read_config(r, out); /* older than what this replica itself has seen */
		return;
	}
	/* Once it was one of them: perhaps the new leader does not know that it is. */
	r->met = !config_concerns(c, r->self) && (r->adopted == 0 || c->version == r->adopted);
	if (c->version > r->adopted) {
		/* A former incarnation may have promised something to the leader before this, also
		 * if the disk has forgotten that there was one (R11). */
		r->promised = c->version > 1;
		r->adopted_ms = r->now_ms;
		r->adopted = c->version;
		write_adopted(r, c->leader.v == r->self.v, out);
	}
	r->config = *c;
	r->began = c->version;
	r->state = c->leader.v == r->self.v ? REPLICA_CLAIMING : REPLICA_FOLLOWING;
	rollback_on_config(r, &(struct configuration){ 0 });
	commit_forgotten(r, out);
	rollback_review(r, out);
	if (mistake_active("restart-in-old-version") && r->state == REPLICA_CLAIMING && !r->damaged)
		leader_begin(r, out);
}

/* R9: a leader that restarts swaps in the same members under a version of its own (I2). What this
 * node may have promised a former leader (leases) must be over. `tick` is NULL at other times. */
static void claim(struct replica *r, const struct replica_input *tick, struct replica_out *out)
{
	if (r->state != REPLICA_CLAIMING || r->swap.open)
		return;
	if (r->promised && !lease_is_over(r->adopted_ms, r->now_ms) &&
	    !mistake_active("claim-despite-promise"))
		return;
	if (!config_concerns(&r->config, r->heir))
		r->heir.v = 0;
	if (r->damaged || r->heir.v != 0) {
		damage_hand_over(r, tick, out);
	} else if (r->relents) { /* R5: its own swap, and nothing was proposed in it */
		r->relents = false;
		replica_writes(r, out)->adopt = r->adopted;
		leader_begin(r, out);
	} else {
		swap_open(r, r->config, out);
	}
}

/* R8, and the coordinator's answers: whoever learns of a higher version acts on it. */
static void learn(struct replica *r, const struct configuration *c, struct replica_out *out)
{
	if (r->state == REPLICA_STARTING)
		begin_with(r, c, out);
	else if (c->version > r->adopted &&
		 !(replica_leads(r) && mistake_active("deposed-but-deaf")))
		replica_adopt(r, c, out);
	claim(r, NULL, out);
}

/* ---- start ---- */

/* R11: also across restarts, until the mark is reached again. */
static bool falls_short(const struct replica_start *s)
{
	struct log_pos end = log_versions_last(s->log);

	return !log_pos_reaches(end, s->mark) && !mistake_active("short-log-unnoticed");
}

void replica_start(struct replica *r, const struct replica_start *s, struct replica_out *out)
{
	assert(s->applied.seq.v <= s->log->last.v);
	*out = (struct replica_out){ 0 };
	*r = (struct replica){
		.self = s->self,
		.boot = s->boot,
		.min_insync = s->min_insync,
		.rotation = s->rotation,
		.started_ms = s->now_ms,
		.damaged = falls_short(s),
		.accept_loss = s->accept_loss,
		.origin = s->origin,
		.mark = s->mark.seq,
		.adopted = s->adopted,
		.adopted_durable = s->adopted,
		.log = *s->log,
		.durable = s->log->last,
		.committed = s->applied.seq,
		.applied = s->applied.seq,
		.applying = s->applied.seq,
		.now_ms = s->now_ms,
		.tick_ms = s->now_ms,
		.timers_ms = s->now_ms,
	};
	out->damaged = r->damaged;
	if (!r->damaged && s->committed.v <= r->durable.v)
		r->known = s->committed;
	if (!r->damaged && r->adopted > 0) /* R11: a mark that was lost in part is whole again */
		replica_writes(r, out)->adopt = r->adopted;
	replica_read_config(r, out); /* R9 */
	replica_check(r);
}

/* ---- the door ---- */

/* I4: who is behind is told, whatever it wanted: it may have missed the news for good, perhaps that
 * it leads. Whom a new leader has left out asks whether that one knows, until it answers. R11: a
 * damaged follower may have nothing to acknowledge, and says it so. */
static void on_tell(struct replica *r, const struct replica_message *m, struct replica_out *out)
{
	struct replica_peer *p = leader_peer(r, m->from);
	bool behind = m->config.version < r->adopted;

	if (!behind && p != NULL)
		p->met = true;
	if (!behind && m->from.v == r->config.leader.v) {
		r->met = true;
		r->helpless_ms = m->helpless ? r->now_ms : r->helpless_ms;
		rollback_on_log_shown(r, m);
	}
	if (replica_speaks(r) && (behind || (replica_leads(r) && p == NULL))) {
		struct replica_message *answer = replica_send(r, MESSAGE_TELL, m->from, out);

		if (answer != NULL && !behind)
			rollback_show_log(r, m->prev.seq, answer);
	} else if (!behind && m->damaged && p != NULL && !p->learner && replica_is_verified(r)) {
		damage_on_told(r, p, out);
	}
}

/* R9: who leads says so itself, in a version that is not below what this replica has adopted. Is it
 * deposed, then somebody who is a member of its version has adopted a higher one, and acknowledges
 * nothing in this: what we acknowledge commits nothing. That may have been this replica itself, if
 * its disk has forgotten it (R11): then only the coordinator knows. It is also asked before anybody
 * leads (I2). */
static bool leader_is_heard(const struct replica *r, const struct replica_message *m)
{
	return !r->damaged && r->origin != ORIGIN_OUTDATED && m->kind == MESSAGE_APPEND &&
	       m->from.v == m->config.leader.v && m->to.v == r->self.v &&
	       (m->config.version >= r->adopted || mistake_active("acks-before-config"));
}

/* R19: a message from a stream names no leader, so it neither starts a replica nor brings it a
 * newer configuration. The leader repeats an unanswered Append with the configuration. */
static bool is_understood(const struct replica *r, const struct replica_message *m)
{
	return m->config.leader.v != 0 || m->config.version <= r->adopted;
}

static void on_message(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	const struct replica_message *m = in->message;

	if (!is_understood(r, m))
		return;
	if (r->state == REPLICA_STARTING && leader_is_heard(r, m))
		begin_with(r, &m->config, out);
	if (r->state == REPLICA_STARTING || m->to.v != r->self.v)
		return; /* R9 */
	if (m->config.version > r->adopted)
		learn(r, &m->config, out); /* R2, R8 */

	switch (m->kind) {
	case MESSAGE_APPEND: follower_on_append(r, m, out); return;
	case MESSAGE_ACK: leader_on_ack(r, m, in->is_aside, out); return;
	case MESSAGE_REFUSE: leader_on_refuse(r, m, in->prefers_snapshot, out); return;
	case MESSAGE_TELL: on_tell(r, m, out); return;
	case MESSAGE_OFFER: join_on_offer(r, m, out); return;
	case MESSAGE_REQUEST: join_on_request(r, m, out); return;
	}
}

/* Old writes prove nothing about entries that were cut and written anew after them. */
static void on_written(struct replica *r, const struct replica_input *in)
{
	log_seq end = in->end;

	if (in->ticket < r->cut_ticket && end.v > r->cut_to.v)
		end = r->cut_to;
	if (end.v > r->durable.v)
		r->durable = end;
	if (in->adopted > r->adopted_durable)
		r->adopted_durable = in->adopted;
	if (in->ticket >= r->repair_ticket)
		r->repair_ticket = 0;
}

static void advance(struct replica *r, struct replica_out *out)
{
	if (replica_leads(r))
		leader_advance(r, out);
	else
		follower_advance(r, out);
}

static void on_applied(struct replica *r, log_seq seq)
{
	assert(seq.v <= r->committed.v && seq.v >= r->applied.v);
	r->applied = seq;
}

/* Leases, R5: a node whose own tick comes late was away itself, and suspects nobody for that. */
static void on_tick(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	if (r->now_ms > r->tick_ms + REPLICA_TICK_MILLISECONDS + HEARTBEAT_LATE_MILLISECONDS) {
		r->timers_ms = r->now_ms;
		leader_was_away(r);
	}
	r->tick_ms = r->now_ms;
	if (!in->full)
		r->full_ms = 0;
	else if (r->full_ms == 0)
		r->full_ms = r->now_ms;
	if (r->state == REPLICA_STARTING)
		replica_read_config(r, out);
	claim(r, in, out);
	if (replica_leads(r))
		leader_tick(r, in, out);
	else
		follower_tick(r, in, out);
}

static void dispatch(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	switch (in->kind) {
	case INPUT_MESSAGE: on_message(r, in, out); return;
	case INPUT_TICK: on_tick(r, in, out); return;
	case INPUT_EXCEPTED: follower_on_excepted(r, in, out); return;
	case INPUT_WRITTEN:
		on_written(r, in);
		advance(r, out);
		return;
	case INPUT_FAILED: r->state = REPLICA_STOPPED; return;
	case INPUT_APPLIED:
		on_applied(r, in->seq);
		advance(r, out);
		return;
	case INPUT_CONFIG:
		learn(r, &in->config, out);
		r->answered_ms = r->now_ms;
		hand_over_begin(r, r->target, out);
		return;
	case INPUT_SWAPPED:
		r->answered_ms = r->now_ms;
		swap_on_success(r, &in->config, out);
		return;
	case INPUT_SWAP_OPEN: swap_on_open(r, out); return;
	case INPUT_PROPOSE: leader_propose(r, out); return;
	case INPUT_SENT: leader_on_sent(r, in->node, in->seq); return;
	case INPUT_HAND_OVER: hand_over_begin(r, in->node, out); return;
	case INPUT_TAKE_ON: join_take_on(r, in->node, out); return;
	case INPUT_LEAVE_OUT: join_leave_out(r, in->node, out); return;
	case INPUT_SNAPSHOT: join_on_snapshot(r, in, out); return;
	case INPUT_INSTALLED: join_on_installed(r, in->pos, out); return;
	case INPUT_NO_SNAPSHOT:
		if (in->transfer == r->transfer)
			r->transfer = 0;
		return;
	case INPUT_NOT_INSTALLED:
		r->installing = false;
		r->transfer = 0;
		return;
	case INPUT_TRUNCATED: log_versions_truncate(&r->log, in->seq); return;
	case INPUT_UNWANTED: join_drop(r, in, out); return;
	case INPUT_ORIGIN:
		r->origin = in->origin;
		rollback_review(r, out);
		return;
	}
}

/* The sends are nine tenths of `out`, and most steps have none. */
static void clear_out(struct replica_out *out)
{
	char *rest = (char *)(out->sends + REPLICA_SENDS_MAX);

	memset(out, 0, offsetof(struct replica_out, sends));
	memset(rest, 0, (size_t)((char *)(out + 1) - rest));
}

void replica_step(struct replica *r, const struct replica_input *in, struct replica_out *out)
{
	clear_out(out);
	r->now_ms = in->now_ms;
	if (r->state == REPLICA_STOPPED)
		return;
	dispatch(r, in, out);
	if (out->write.ticket != 0)
		out->write.end = r->log.last;
	if (replica_promises(r) != 0)
		r->promised = true;
	replica_check(r);
}

/* ---- what others ask ---- */

/* Leases: the exceptions. A node that leads itself promises nothing, nor does one that does not
 * know the configuration. */
uint64_t replica_promises(const struct replica *r)
{
	if (r->state != REPLICA_FOLLOWING)
		return 0;
	if (r->withheld_ms != 0)
		return 0;
	if ((r->taking_over || (r->swap.open && !r->relents)) &&
	    !mistake_active("promise-while-taking-over"))
		return 0;
	return r->adopted;
}

uint64_t replica_names(const struct replica *r)
{
	return replica_leads(r) && !r->yields ? r->adopted : 0;
}

unsigned replica_peers(const struct replica *r, node_id ret[static REPLICA_PEERS_MAX])
{
	const struct configuration *c = &r->config;
	unsigned n = 0;

	if (c->leader.v != 0 && c->leader.v != r->self.v)
		ret[n++] = c->leader;
	for (unsigned i = 0; i < c->follower_count; i++)
		if (c->followers[i].v != r->self.v && n < REPLICA_PEERS_MAX)
			ret[n++] = c->followers[i];
	if (c->learner.v != 0 && c->learner.v != r->self.v && n < REPLICA_PEERS_MAX)
		ret[n++] = c->learner;
	return n;
}

/* Leases: every follower and a provisional learner must have promised (R6: of both configurations).
 * R10: while it is open whether another leads already, that one commits nothing without us, unless
 * we are of no use to it. */
static bool lease_applies(const struct replica *r)
{
	bool handed_over = r->swap.open && r->swap.wanted.leader.v != r->self.v;

	if (handed_over && r->full_ms != 0 && !mistake_active("lease-during-hand-over"))
		return false;
	return r->state == REPLICA_LEADING || r->state == REPLICA_HANDING_OVER;
}

/* R5: what is not recovered is not read. */
struct read_point replica_read_point(const struct replica *r, uint64_t now_ms)
{
	bool recovered = r->state == REPLICA_LEADING || r->state == REPLICA_HANDING_OVER;

	return (struct read_point){ recovered ? r->adopted : 0, now_ms };
}

bool replica_may_read(const struct replica *r, const struct read_point *at,
		      const struct replica_input *now, bool strict)
{
	if (!lease_applies(r) || r->yields || at->version != r->adopted)
		return false;
	for (unsigned i = 0; i < r->peer_count; i++) {
		if (!leader_counts(&r->peers[i]))
			continue;
		struct peer_facts f = lease_facts(now->peers, now->peer_count, r->peers[i].node);
		if (f.promise_ms <= r->lease_from_ms && !mistake_active("yield-forgotten"))
			return false;
		if (strict ? !lease_holds_strictly(&f, r->adopted, at->at_ms)
			   : !lease_holds(&f, r->adopted, now->now_ms))
			return false;
	}
	return true;
}
