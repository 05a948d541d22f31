/* link_faults.c: a life with one fault that lasts for ten minutes (--links), and a client on every
 * node. If the fault is that of a link, all clients must soon be served, and the configuration must
 * come to rest (G12). If nodes fail instead, no node may blame a link (N10). */
#include "tests/sim/sim_cluster/world.h"

enum {
	BEGIN_SECONDS = 15,
	SERVE_SECONDS = 20,       /* after the fault has begun, */
	WAIT_MILLISECONDS = 2500, /* no client waits longer than for a few retries */
	LOOK_MILLISECONDS = 100,
	NODE_FAULTS_SECONDS = 120,
};

static uint64_t seconds(uint64_t count)
{
	return count * SECOND;
}

static uint64_t milliseconds(uint64_t count)
{
	return count * MS;
}

/* ---- the faults of a link ---- */

static void set_cut(struct world *w, bool is_cut)
{
	const struct link_fault *f = &w->link_fault;

	w->cut[f->a][f->b] = is_cut;
	w->cut[f->b][f->a] = is_cut && !f->is_one_way;
	say(w, NULL, "the link between %u and %u is %s", f->a, f->b, is_cut ? "down" : "up");
}

static void flap(struct world *w)
{
	const struct link_fault *f = &w->link_fault;
	bool is_cut = !w->cut[f->a][f->b];

	set_cut(w, is_cut);
	world_event(w, EV_LINK_FAULT, is_cut ? f->down : f->up);
}

bool link_fault_drops_large(struct world *w, unsigned from, unsigned to)
{
	const struct link_fault *f = &w->link_fault;
	bool is_affected =
		(from == f->a && to == f->b) || (from == f->b && to == f->a && !f->is_one_way);

	if (f->kind != FAULT_SIZE || f->began == 0 || w->calm || !is_affected)
		return false;
	w->mute_until[from][to] = w->now + between(w, SECOND, seconds(3)); /* N3 */
	return true;
}

bool link_fault_drops(struct world *w, const struct event *e)
{
	bool is_large = e->kind == EV_SNAPSHOT || (e->kind == EV_MESSAGE && e->message.count > 1) ||
			(e->kind == EV_REQUEST && e->op.op.kind == OP_CHUNK);

	return is_large && link_fault_drops_large(w, e->from, e->node);
}

/* An end that has just started has no verdict yet, and must not get its leadership back. */
static void restart_an_end(struct world *w)
{
	struct sim_node *n = &w->nodes[per_mille(w, 500) ? w->link_fault.a : w->link_fault.b];

	if (w->link_fault.events > 1) {
		node_crash(w, n, false);
		world_event(w, EV_START, between(w, milliseconds(100), seconds(5)))->from = n->id.v;
		w->link_fault.serves_at = w->now + seconds(12);
	}
	world_event(w, EV_LINK_FAULT, between(w, seconds(40), seconds(60)));
}

/* ---- the faults of nodes ---- */

/* Cuts the node off until then. It reconnects to one peer after the other. */
static void delay_reconnections(struct world *w, unsigned node, uint64_t back_at)
{
	for (unsigned i = 1; i <= w->node_count; i++)
		if (i != node)
			w->dialing_until[node][i] = w->dialing_until[i][node] =
				back_at + between(w, 0, seconds(2));
}

static void fail_a_node(struct world *w)
{
	struct sim_node *n = &w->nodes[between(w, 1, w->node_count)];
	uint64_t length =
		between(w, milliseconds(200), per_mille(w, 500) ? seconds(2) : seconds(15));

	switch (sim_below(&w->random, 4)) {
	case 0:
		node_crash(w, n, false);
		world_event(w, EV_START, length)->from = n->id.v;
		delay_reconnections(w, n->id.v, w->now + length);
		break;
	case 1:
		say(w, n, "is paused");
		n->paused_until = w->now + length;
		break;
	case 2:
		if (w->now < w->link_fault.isolated_until + seconds(20))
			break; /* links that fail so often are bad */
		say(w, n, "is cut off");
		length += SECOND; /* its connections survive a shorter interruption */
		w->link_fault.isolated_until = w->now + length;
		delay_reconnections(w, n->id.v, w->now + length);
		break;
	default: fault_starve(w, n, length); break;
	}
	world_event(w, EV_LINK_FAULT, length + between(w, seconds(3), seconds(8)));
}

/* ---- the life ---- */

static void begin(struct world *w)
{
	struct link_fault *f = &w->link_fault;

	f->a = per_mille(w, 700) ? w->etcd.leader.v : (unsigned)between(w, 1, w->node_count);
	f->b = 1 + (f->a + (unsigned)sim_below(&w->random, w->node_count - 1)) % w->node_count;
	f->began = w->now;
	f->serves_at = w->now + seconds(SERVE_SECONDS);
	f->version = w->etcd.version;
	say(w, NULL, "fault %d begins between %u and %u", (int)f->kind, f->a, f->b);
	if (f->kind == FAULT_CUT || f->kind == FAULT_CUT_AND_RESTARTS)
		set_cut(w, true);
}

void link_fault_on_event(struct world *w)
{
	if (w->calm)
		return;
	if (w->link_fault.events++ == 0)
		begin(w);
	switch (w->link_fault.kind) {
	case FAULT_CUT:
	case FAULT_SIZE: return;
	case FAULT_FLAPS:
	case FAULT_RARE_FLAPS: flap(w); return;
	case FAULT_CUT_AND_RESTARTS: restart_an_end(w); return;
	case FAULT_OF_NODES: fail_a_node(w); return;
	}
}

uint64_t link_fault_plan(struct world *w)
{
	struct link_fault *f = &w->link_fault;
	uint64_t begins = seconds(BEGIN_SECONDS) + between(w, 0, SECOND);

	f->kind = (enum link_fault_kind)(w->seed % (FAULT_OF_NODES + 1));
	f->is_one_way = per_mille(w, 250);
	f->down = per_mille(w, 300) ? between(w, SECOND, seconds(2))
				    : between(w, seconds(2), seconds(8));
	/* A shorter interruption that is rare gets no verdict, and costs a failover each time. */
	if (f->kind == FAULT_RARE_FLAPS && f->down < seconds(2))
		f->down += SECOND;
	f->up = f->kind == FAULT_FLAPS ? between(w, milliseconds(500), seconds(8))
				       : between(w, seconds(20), seconds(200));
	world_event(w, EV_LINK_FAULT, begins);
	world_event(w, EV_LINK_LOOK, begins + milliseconds(LOOK_MILLISECONDS));
	return begins + seconds(f->kind == FAULT_OF_NODES ? NODE_FAULTS_SECONDS : 600);
}

/* ---- the checks ---- */

static void check_verdicts(struct world *w)
{
	const struct link_fault *f = &w->link_fault;

	for (unsigned a = 1; a <= w->node_count; a++) {
		for (unsigned b = 1; b <= w->node_count; b++) {
			bool is_faulty = f->kind != FAULT_OF_NODES &&
					 ((a == f->a && b == f->b) || (a == f->b && b == f->a));

			if (!is_faulty && w->nodes[a].hearts[b].verdict.own != LINK_GOOD)
				check_fail(w, "N10", "node %u blames its good link to %u", a, b);
		}
		if (w->nodes[a].up && link_survey_is_outcast(&w->nodes[a].survey))
			check_fail(w, "G12", "node %u would fail /serving", a);
	}
}

/* Rare interruptions end the first verdict, so each costs a failover until it recurs. */
static void check_clients(struct world *w)
{
	const struct link_fault *f = &w->link_fault;
	uint64_t limit = f->kind == FAULT_RARE_FLAPS ? 3 * WAIT_MILLISECONDS : WAIT_MILLISECONDS;

	for (unsigned c = 0; c < CLIENTS && w->now > f->serves_at; c++) {
		const struct client *k = &w->clients[c];
		uint64_t since = k->since > f->serves_at ? k->since : f->serves_at;

		if (k->busy && w->now > since + limit * MS)
			check_fail(w, "serves", "a client of node %u waits, %llu s into fault %d",
				   k->via, (unsigned long long)(w->now - f->began) / SECOND,
				   (int)f->kind);
	}
}

void link_fault_on_look(struct world *w)
{
	if (w->calm)
		return;
	world_event(w, EV_LINK_LOOK, milliseconds(LOOK_MILLISECONDS));
	check_verdicts(w);
	if (w->link_fault.kind == FAULT_OF_NODES)
		return;
	check_clients(w);
	check_rest(w, w->link_fault.version, w->link_fault.kind == FAULT_CUT_AND_RESTARTS);
}
