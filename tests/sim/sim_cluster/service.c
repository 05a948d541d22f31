/* service.c: ops and reads at a node, as replication/partition/partition.c does them: one evaluated
 * batch in flight, group commit, answers after the commit, reads under the lease. */
#include "tests/sim/sim_cluster/world.h"

#include "storage/base/mistakes.h"

#include <assert.h>
#include <string.h>

static void answer(struct world *w, struct sim_node *n, const struct waiting_op *op,
		   const struct result *r)
{
	struct event *e = net_event(w, EV_ANSWER, n->id.v, 0);

	if (e == NULL)
		return;
	e->op = *op;
	e->result = *r;
}

static bool may_read(struct world *w, struct sim_node *n, const struct read_point *at)
{
	struct peer_facts facts[REPLICA_PEERS_MAX];
	struct replica_input now = node_facts(w, n, facts);

	return replica_may_read(&n->r, at, &now, w->strict);
}

/* ---- reads: pin, then look at the lease (the mistake: the other way round) ---- */

static void begin_read(struct world *w, struct sim_node *n, const struct waiting_op *op,
		       const struct result *r)
{
	struct read_point at = replica_read_point(&n->r, node_ms(w, n));
	struct event *e;

	if (mistake_active("lease-before-pin") && !may_read(w, n, &at))
		return;
	/* The process may stand still between the two halves. */
	e = node_event(w, n, EV_READ,
		       per_mille(w, w->calm || w->has_link_fault ? 0 : 30)
			       ? between(w, 1, 3 * SECOND)
			       : between(w, 1, 2 * MS));
	e->op = *op;
	e->result = *r;
	e->point = at;
}

/* reads: strict. Without it the client asks again. */
static void wait_for_round(struct world *w, struct sim_node *n, const struct event *e)
{
	if (!w->strict || e->number == 20)
		return;
	struct event *again = node_event(w, n, EV_READ, 20 * MS);

	again->op = e->op;
	again->result = e->result;
	again->point = e->point;
	again->number = e->number + 1;
}

void service_on_read(struct world *w, struct sim_node *n, const struct event *e)
{
	struct result r = e->result;

	if (mistake_active("lease-before-pin"))
		r = e->op.op.kind == OP_READ ? machine_read(&n->machine, e->op.op.key) : r;
	else if (!may_read(w, n, &e->point)) {
		wait_for_round(w, n, e);
		return;
	}
	if (!w->strict)
		check_lease(w, n);
	answer(w, n, &e->op, &r);
}

/* ---- ops ---- */

static void propose(struct world *w, struct sim_node *n, const struct change *changes,
		    unsigned count)
{
	n->proposing = span_of(changes, count * sizeof(*changes));
	node_step(w, n, &(struct replica_input){ .kind = INPUT_PROPOSE });
}

/* Who is asked and does not lead says who does, as far as it knows. */
static void refuse(struct world *w, const struct sim_node *n, const struct event *asked)
{
	struct event *e = asked->from == 0 || n->r.config.version == 0
				  ? NULL
				  : net_event(w, EV_HINT, n->id.v, asked->from);

	if (e == NULL)
		return;
	e->config = n->r.config;
	e->number = asked->op.op.client;
	e->request = asked->op.request;
}

void service_on_request(struct world *w, struct sim_node *n, const struct event *e)
{
	struct result r;

	if (!replica_leads(&n->r)) {
		refuse(w, n, e);
		return;
	}
	if (e->op.op.kind == OP_READ) {
		r = machine_read(&n->machine, e->op.op.key);
		begin_read(w, n, &e->op, &r);
		return;
	}
	if (e->op.op.kind == OP_CHUNK) {
		if (replica_may_propose(&n->r) && narrow_admits(w, n))
			propose(w, n, &(struct change){ .op = e->op.op }, 1);
		return;
	}
	if (n->waiting_count == WAITING_MAX)
		return;
	n->waiting[n->waiting_count++] = e->op;
	service_turn(w, n);
}

static bool in_batch(const struct sim_node *n, const struct op *op)
{
	if (mistake_active("no-dedup"))
		return false;
	for (unsigned i = 0; i < n->batch_count; i++)
		if (n->batch[i].op.client == op->client)
			return true;
	return false;
}

static void evaluate(struct world *w, struct sim_node *n, struct machine *overlay,
		     const struct waiting_op *op)
{
	struct result r;

	switch (machine_look(&n->machine, &op->op)) {
	case SAME: answer(w, n, op, &n->machine.last[op->op.client].result); return;
	case OLDER: return;
	case NEWER: break;
	}
	if (machine_evaluate(overlay, &op->op, &r))
		n->changes[n->change_count++] = (struct change){ op->op, r };
	n->batch[n->batch_count] = *op;
	n->results[n->batch_count++] = r;
}

static void evaluate_waiting(struct world *w, struct sim_node *n)
{
	struct machine overlay = n->machine;
	unsigned kept = 0;

	n->batch_count = n->change_count = 0;
	for (unsigned i = 0; i < n->waiting_count; i++) {
		struct waiting_op op = n->waiting[i];

		if (n->batch_count == ENTRY_CHANGES_MAX || in_batch(n, &op.op))
			n->waiting[kept++] = op;
		else
			evaluate(w, n, &overlay, &op);
	}
	n->waiting_count = kept;
}

/* As partition_refuse_waiting(). Here what is refused goes on to wait; all that counts is whether
 * it had to be. */
static void look_at_refusals(struct world *w, struct sim_node *n)
{
	struct read_point now = replica_read_point(&n->r, node_ms(w, n));
	bool full = w->now < n->full_until;

	if (n->r.state == REPLICA_LEADING &&
	    (full ? !replica_has_heirs(&n->r) : replica_refuses(&n->r)) && may_read(w, n, &now))
		avail_on_refusal(w, n);
}

void service_turn(struct world *w, struct sim_node *n)
{
	if (n->waiting_count > 0)
		look_at_refusals(w, n);
	if (n->waiting_count == 0 || n->in_flight || !replica_may_propose(&n->r))
		return;
	evaluate_waiting(w, n);
	if (n->change_count > 0) {
		n->in_flight = true;
		n->flight_seq.v = 0;
		propose(w, n, n->changes, n->change_count);
		return;
	}
	/* Without a record it is a read: the lease decides, after the evaluation. */
	for (unsigned i = 0; i < n->batch_count; i++)
		begin_read(w, n, &n->batch[i], &n->results[i]);
	n->batch_count = 0;
}

void service_propose(struct world *w, struct sim_node *n, const struct replica_out *out)
{
	struct log_entry *e = log_entry_new((partition_id){ 0 }, out->proposed.seq,
					    out->proposed.version, n->proposing);

	check_proposed(w, n, e);
	sim_log_add(&n->log, e);
	if (n->in_flight && n->flight_seq.v == 0)
		n->flight_seq = e->seq;
	disk_submit(w, n, &out->write, &e, 1);
	log_entry_unref(&e);
}

void service_applied(struct world *w, struct sim_node *n, log_seq seq)
{
	if (!n->in_flight || seq.v != n->flight_seq.v)
		return;
	n->in_flight = false;
	for (unsigned i = 0; i < n->batch_count; i++)
		answer(w, n, &n->batch[i], &n->results[i]);
	n->batch_count = 0;
}

/* R8: of unknown outcome; the clients repeat it elsewhere. */
void service_deposed(struct sim_node *n)
{
	n->in_flight = false;
	n->batch_count = 0;
	n->waiting_count = 0;
}
