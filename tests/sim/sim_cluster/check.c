/* check.c: what must hold after every event. the invariants I1 to I5, and the promises P1 to P7 as
 * far as they exist without mailboxes:
 *	P1 what was answered is committed     P2 no modseq goes back     P3 one claim wins
 *	P4 nothing happens twice              P7 no read is stale
 * and "live": when the faults have stopped, everything becomes available again. */
#include "tests/sim/sim_cluster/world.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void check_fail(struct world *w, const char *invariant, const char *format, ...)
{
	va_list args;

	if (w->failure[0] != '\0')
		return;
	int n = snprintf(w->failure, sizeof(w->failure), "%s at %.3f s: ", invariant,
			 (double)w->now / SECOND);
	va_start(args, format);
	vsnprintf(w->failure + n, sizeof(w->failure) - (size_t)n, format, args);
	va_end(args);
	say(w, NULL, "FAILED %s", w->failure);
}

/* An entry is what it is by who proposed it: seq, version and the first token in it. */
static uint64_t entry_id(const struct log_entry *e)
{
	const struct change *c = (const struct change *)e->at;

	return e->version << 32 ^ c[0].op.token;
}

/* ---- I1: committed entries are at every member ---- */

static bool has_committed(const struct world *w, const struct sim_disk *d)
{
	log_seq last = { w->committed_count };
	const struct log_entry *e;

	if (d->state.applied.seq.v >= last.v)
		return true;
	e = sim_log_at(&d->log, last);
	return e != NULL && entry_id(e) == w->committed[last.v - 1].id;
}

bool check_has_committed(const struct world *w, const struct sim_node *n)
{
	return has_committed(w, &n->disk);
}

/* By I3 the last committed entry speaks for all before it. A log that the world has damaged is
 * excused until its replica has noticed; then it must not count itself healed too early. So is
 * everybody while one leads that can't know what it lacks: until then it may take others on. */
void check_members(struct world *w)
{
	if (disk_is_old_somewhere(w) || w->rollback.has_lost)
		return;
	const struct configuration *c = &w->etcd;

	for (unsigned i = 0; i <= c->follower_count; i++) {
		unsigned id = i == 0 ? c->leader.v : c->followers[i - 1].v;
		const struct sim_node *n = &w->nodes[id];
		bool excused = n->disk.damaged &&
			       (!n->up || n->r.damaged || n->r.state == REPLICA_STARTING);

		if (!excused && !has_committed(w, &n->disk))
			check_fail(w, "I1", "node %u lacks the committed seq %zu", id,
				   w->committed_count);
	}
}

/* ---- commits ---- */

static bool is_new_token(struct world *w, uint64_t token)
{
	if (token >= w->tokens_capacity) {
		size_t more = 2 * token + 1024;

		w->tokens_done = realloc(w->tokens_done, more);
		memset(w->tokens_done + w->tokens_capacity, 0, more - w->tokens_capacity);
		w->tokens_capacity = more;
	}
	return w->tokens_done[token]++ == 0;
}

static void first_commit(struct world *w, const struct log_entry *e)
{
	const struct change *c = (const struct change *)e->at;

	if (w->committed_count == w->committed_capacity) {
		w->committed_capacity =
			w->committed_capacity == 0 ? 1024 : 2 * w->committed_capacity;
		w->committed = realloc(w->committed, w->committed_capacity * sizeof(*w->committed));
	}
	w->committed[w->committed_count++] = (struct committed){ e->version, entry_id(e) };
	w->commits++;
	for (size_t i = 0; i < e->bytes / sizeof(*c); i++) {
		const struct op *op = &c[i].op;

		if (op->kind == OP_CHUNK)
			continue;
		if (op->kind == OP_CLAIM && w->truth.keys[op->key].modseq != op->expect)
			check_fail(w, "P3", "seq %llu: a claim wins that has lost",
				   (unsigned long long)e->seq.v);
		if (!machine_apply(&w->truth, &c[i]))
			check_fail(w, "P2", "seq %llu: modseq %llu of key %u again",
				   (unsigned long long)e->seq.v,
				   (unsigned long long)c[i].result.modseq, op->key);
		if (!is_new_token(w, op->token))
			check_fail(w, "P4", "seq %llu: op %llu of client %u happens twice",
				   (unsigned long long)e->seq.v, (unsigned long long)op->number,
				   op->client);
		if (c[i].result.modseq < HISTORY_MAX)
			w->written[op->key][c[i].result.modseq] = op->token;
	}
	check_members(w);
}

/* After a loss, `committed` stays as it was, and describes the history that has ended. */
static bool was_committed(const struct world *w, log_seq seq, uint64_t version)
{
	return seq.v > 0 && seq.v <= w->committed_count &&
	       w->committed[seq.v - 1].version == version;
}

static void find_fork(struct world *w, const struct sim_node *n, const struct log_entry *e)
{
	if (w->rollback.fork.v == 0 && replica_leads(&n->r) && e->version == n->r.adopted &&
	    !was_committed(w, e->seq, e->version))
		w->rollback.fork = e->seq;
}

/* A leader that serves without a committed entry has forked the history. */
static void check_for_loss(struct world *w, const struct sim_node *n)
{
	if (!w->rolls_back || w->rollback.has_lost || n->r.adopted < w->recovered ||
	    has_committed(w, &n->disk))
		return;
	say(w, n, "lacks the committed seq %zu", w->committed_count);
	w->rollback.has_lost = true;
	if (!w->rollback.may_fork && n->r.config.loss == 0)
		check_fail(w, "R20", "node %u serves without the committed seq %zu", n->id.v,
			   w->committed_count);
}

void check_discards(struct world *w, const struct sim_node *n, const struct replica_out *out)
{
	const struct replica *r = &n->r;
	log_seq known = out->apply ? out->from : r->committed;
	uint64_t version = log_versions_at(&r->log, known);
	bool is_lost = w->rollback.fork.v != 0 && known.v >= w->rollback.fork.v &&
		       was_committed(w, known, version);

	w->rollback.set_aside += out->set_aside;
	/* A learner can notice the loss before its leader has the members to serve. */
	if (out->set_aside && w->rollback.may_fork)
		check_for_loss(w, &w->nodes[w->etcd.leader.v]);
	if (out->set_aside && !w->rollback.has_lost)
		check_fail(w, "R22", "node %u reports a loss, and there is none", n->id.v);
	if (is_lost && (!out->set_aside || w->etcd.loss <= version))
		check_fail(w, "R22", "node %u silently discards the committed seq %llu", n->id.v,
			   (unsigned long long)known.v);
}

/* A node applies e: the first one commits it, all others must see the same. */
void check_applies(struct world *w, struct sim_node *n, const struct log_entry *e)
{
	/* An old disk can bring back an uncommitted tail, which its recovery then commits. */
	if (replica_leads(&n->r) && e->seq.v <= w->committed_count &&
	    w->committed[e->seq.v - 1].id != entry_id(e))
		check_for_loss(w, n);
	if (w->rollback.has_lost)
		find_fork(w, n, e);
	else if (e->seq.v == w->committed_count + 1)
		first_commit(w, e);
	else if (e->seq.v > w->committed_count)
		check_fail(w, "I3", "node %u applies seq %llu without the one before", n->id.v,
			   (unsigned long long)e->seq.v);
	else if (w->committed[e->seq.v - 1].id != entry_id(e))
		check_fail(w, "I3", "node %u applies another seq %llu than was committed", n->id.v,
			   (unsigned long long)e->seq.v);
}

/* I2: one leader, one incarnation, in its own version. */
void check_proposed(struct world *w, struct sim_node *n, const struct log_entry *e)
{
	const struct configuration *c = &w->history[e->version % VERSIONS_MAX];
	unsigned i = e->version % VERSIONS_MAX;

	if (c->version != e->version || c->leader.v != n->id.v)
		check_fail(w, "I2", "node %u proposes in version %llu, which it does not lead",
			   n->id.v, (unsigned long long)e->version);
	if (w->proposers[i].boot != 0 && w->proposers[i].boot != n->boot)
		check_fail(w, "I2", "two incarnations propose in version %llu",
			   (unsigned long long)e->version);
	w->proposers[i].node = n->id.v;
	w->proposers[i].boot = n->boot;
	for (unsigned f = 0; f < c->follower_count; f++)
		if (w->nodes[c->followers[f].v].adopted_once < e->version)
			check_fail(w, "D3",
				   "an entry has version %llu, which node %u never adopted",
				   (unsigned long long)e->version, c->followers[f].v);
}

/* ---- each step of a replica ---- */

static void check_lower(struct world *w, struct sim_node *n, const struct replica_message *m,
			const struct replica_out *out)
{
	if (m->config.version < n->r.adopted && m->kind == MESSAGE_APPEND &&
	    (out->write.cut || out->write.count > 0 || out->apply))
		check_fail(w, "I4", "node %u acts on version %llu and has adopted %llu", n->id.v,
			   (unsigned long long)m->config.version, (unsigned long long)n->r.adopted);
}

/* R9: nothing is acknowledged before the configuration was read, but to who leads it. */
static void check_asked(struct world *w, const struct sim_node *n, const struct replica_out *out)
{
	for (unsigned i = 0; i < out->send_count && !n->asked; i++)
		if (out->sends[i].kind == MESSAGE_ACK &&
		    out->sends[i].to.v != out->sends[i].config.leader.v)
			check_fail(w, "R9", "node %u acknowledges, and has not asked who leads",
				   n->id.v);
}

/* Leases: who has moved on to another version promises nothing to the leader of this one. */
void check_promise(struct world *w, const struct sim_node *n)
{
	if (n->promise.version != n->r.adopted)
		check_fail(w, "P7", "node %u promises in version %llu, and has adopted %llu",
			   n->id.v, (unsigned long long)n->promise.version,
			   (unsigned long long)n->r.adopted);
}

/* Leases: whoever finds itself named leader, by a swap that it did not know to have succeeded, lets
 * run out what it promised to one who still leads, as far as that one knows. */
static void check_claim(struct world *w, const struct sim_node *n, const struct replica_out *out)
{
	const struct sim_node *old = &w->nodes[n->promise.to];

	if (!out->swap || n->r.state != REPLICA_CLAIMING || out->wanted.leader.v != n->id.v ||
	    n->r.adopted <= n->promise.began)
		return;
	if (old->up && replica_leads(&old->r) && old->r.adopted == n->promise.version &&
	    node_ms(w, n) < n->promise.at_ms + HEARTBEAT_PROMISE_MILLISECONDS)
		check_fail(w, "P7", "node %u claims a version while %u has its promise", n->id.v,
			   old->id.v);
}

/* R21: a leader that hears of a restart no longer relies on the earlier acknowledgments. */
static void check_restarts_noticed(struct world *w, struct sim_node *n)
{
	for (unsigned i = 0; i < n->r.peer_count; i++) {
		const struct replica_peer *p = &n->r.peers[i];
		uint64_t boot = n->hearts[p->node.v].peer_boot, before = n->ticked[p->node.v].boot;

		if (n->ticked[p->node.v].version == n->r.adopted && before != 0 && boot != 0 &&
		    boot != before && p->answered)
			check_fail(w, "R21", "node %u relies on Acks from before node %u restarted",
				   n->id.v, p->node.v);
		n->ticked[p->node.v].boot = boot;
		n->ticked[p->node.v].version = n->r.adopted;
	}
}

void check_step(struct world *w, struct sim_node *n, const struct replica_input *in,
		const struct replica_out *out)
{
	check_asked(w, n, out);
	check_claim(w, n, out);
	if (in->kind == INPUT_TICK && replica_leads(&n->r))
		check_restarts_noticed(w, n);
	if (in->kind == INPUT_MESSAGE)
		check_lower(w, n, in->message, out);
	if (out->write.cut && out->write.cut_to.seq.v < n->r.committed.v)
		check_fail(w, "I5", "node %u drops what it knows to be committed", n->id.v);
	if (n->r.adopted_durable == n->r.adopted && n->r.adopted > n->adopted_ever)
		n->adopted_ever = n->r.adopted;
	if (n->adopted_ever > n->adopted_once)
		n->adopted_once = n->adopted_ever;
	if (n->disk.damaged && !n->r.damaged && n->r.state != REPLICA_STARTING &&
	    has_committed(w, &n->disk))
		n->disk.damaged = n->disk.old = false; /* healed */
}

/* I4: the adopted version is durable. */
void check_started(struct world *w, struct sim_node *n)
{
	if (n->disk.adopted < n->adopted_ever && !n->disk.damaged)
		check_fail(w, "I4", "node %u has forgotten that it adopted %llu", n->id.v,
			   (unsigned long long)n->adopted_ever);
	if (n->disk.damaged)
		n->adopted_ever = n->disk.adopted;
}

/* Each restart removes and adds a replica, but needs no other leader. */
void check_rest(struct world *w, uint64_t since_version, bool nodes_restart)
{
	enum { LEADERS_MAX = 6, CONFIGURATIONS_MAX = 20 };
	unsigned changes = (unsigned)(w->etcd.version - since_version), leaders = 0;

	for (uint64_t v = since_version; v < w->etcd.version; v++)
		leaders += w->history[v % VERSIONS_MAX].leader.v !=
			   w->history[(v + 1) % VERSIONS_MAX].leader.v;
	if (leaders > LEADERS_MAX || (changes > CONFIGURATIONS_MAX && !nodes_restart))
		check_fail(w, "rest", "%u leaders and %u configurations", leaders, changes);
}

void check_swapped(struct world *w)
{
	const struct configuration *c = &w->etcd;
	const struct sim_node *leader = &w->nodes[c->leader.v];

	/* An outdated disk that is the only member needs --accept-loss. */
	if (c->follower_count == 0 &&
	    (w->rolls_back ? leader->disk.is_outdated : leader->disk.damaged))
		w->excused = true;
	check_members(w);
}

/* ---- what clients see ---- */

void check_recovered(struct world *w, const struct sim_node *n)
{
	if (n->r.adopted > w->recovered)
		w->recovered = n->r.adopted;
	check_for_loss(w, n);
}

/* While a change of the leader is open, both may think that they lead, and one of them may read: as
 * long as nobody has recovered in a higher version nothing can be committed there. */
void check_lease(struct world *w, const struct sim_node *n)
{
	if (w->recovered > n->r.adopted)
		check_fail(w, "P7", "node %u uses its lease of version %llu, and %llu is served",
			   n->id.v, (unsigned long long)n->r.adopted,
			   (unsigned long long)w->recovered);
}

uint64_t check_floor(const struct world *w, unsigned key)
{
	return w->floors[key];
}

void check_answer(struct world *w, const struct client *c, const struct result *r)
{
	const struct op *op = &c->op;
	bool wrote = op->kind != OP_READ && r->outcome == DONE;

	w->reads += op->kind == OP_READ;
	if (w->rollback.has_lost)
		return;
	if (r->modseq > w->truth.keys[op->key].modseq ||
	    (r->modseq > 0 && w->written[op->key][r->modseq] != r->token))
		check_fail(w, "P1", "client %u is told what is not committed", op->client);
	if (wrote && r->token != op->token)
		check_fail(w, "P4", "client %u gets another's answer", op->client);
	if (wrote ? r->modseq <= c->floor : r->modseq < c->floor)
		check_fail(w, "P7", "client %u sees modseq %llu of key %u after %llu", op->client,
			   (unsigned long long)r->modseq, op->key, (unsigned long long)c->floor);
	if (r->modseq > w->floors[op->key])
		w->floors[op->key] = r->modseq;
}

/* ---- in the end ---- */

bool check_is_lost(const struct world *w)
{
	for (unsigned i = 1; i <= w->node_count; i++)
		if (configuration_has_member(&w->etcd, w->nodes[i].id) && i != w->lost.v &&
		    !w->nodes[i].disk.is_outdated)
			return false;
	return true;
}

/* All copies are members, and all have applied everything. */
bool check_is_available(struct world *w)
{
	unsigned nodes = w->node_count - (w->lost.v != 0);
	unsigned copies = nodes < 3 ? nodes : 3;
	const struct sim_node *leader = &w->nodes[w->etcd.leader.v];

	if (!leader->up || leader->r.state != REPLICA_LEADING ||
	    leader->r.config.version != w->etcd.version)
		return false;
	if (1 + w->etcd.follower_count < copies)
		return false;
	for (unsigned i = 0; i < w->etcd.follower_count; i++)
		if (w->nodes[w->etcd.followers[i].v].r.committed.v + 20 < leader->r.committed.v)
			return false;
	return true;
}

void check_free(struct world *w)
{
	free(w->committed);
	free(w->written);
	free(w->tokens_done);
}

/* A follower that has restarted needs the configuration, and its leader must not keep it waiting.
 * Outside patient lives, late copies of old Acks may look like answers for a long time. */
void check_streamed(struct world *w, const struct replica_message *m)
{
	enum { USELESS_MAX = 20, APART_MS = 150 };
	struct sim_node *to = &w->nodes[m->to.v];

	if (!w->patient || m->kind != MESSAGE_APPEND || !to->up ||
	    to->r.state != REPLICA_STARTING || w->now < to->useless_at + APART_MS * MS)
		return;
	to->useless_at = w->now;
	if (++to->useless_appends > USELESS_MAX)
		check_fail(w, "R19", "node %u has restarted, and gets no configuration", m->to.v);
}
