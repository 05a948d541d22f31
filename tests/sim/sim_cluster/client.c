/* client.c: clients, each with one op outstanding, which it repeats under the same number until it
 * is answered. The first answer counts. */
#include "tests/sim/sim_cluster/world.h"

void client_on_map(struct sim_node *n, const struct configuration *c)
{
	if (c->version > n->map.version)
		n->map = *c;
}

/* The node that it is connected to dies, or it tries another one now and then. What it has waited
 * at one that could serve counts there, too (avail.c). */
static struct sim_node *front_end(struct world *w, struct client *k, bool again)
{
	if (w->has_link_fault && !w->calm) { /* every node has a client, which stays there */
		k->via = 1 + k->op.client % w->node_count;
	} else if (k->via == 0 || !w->nodes[k->via].up || per_mille(w, again ? 50 : 10)) {
		if ((w->could >> k->via & 1) == 0)
			k->since = w->now;
		k->via = 1 + (unsigned)sim_below(&w->random, w->node_count);
	}
	return &w->nodes[k->via];
}

/* Who leads, as its front end knows; if nobody answers, the others may know better. Messages go
 * astray, too. */
static struct event *ask(struct world *w, const struct client *k, bool again)
{
	const struct sim_node *n = &w->nodes[k->via];
	unsigned to = n->map.version > 0 ? n->map.leader.v : k->via;

	node_id others[CONFIGURATION_OTHERS_MAX];
	unsigned count = configuration_others(&n->map, others);
	/* Where waits are measured closely, it keeps to a leader that it hears (O7). */
	bool strays = !w->has_link_fault ||
		      (to != k->via && node_ms(w, n) > n->hearts[to].heard_ms + 1000);

	if (again && count > 0 && per_mille(w, 500) && strays)
		to = others[sim_below(&w->random, count)].v;
	if (per_mille(w, w->calm ? 10 : 50) && !w->has_link_fault)
		to = 1 + (unsigned)sim_below(&w->random, w->node_count);
	return n->up ? net_event(w, EV_REQUEST, k->via, to) : NULL;
}

static void send(struct world *w, unsigned c, bool again)
{
	struct client *k = &w->clients[c];
	struct sim_node *n = front_end(w, k, again);

	client_on_map(n, &n->r.config); /* what its own replica has adopted */
	k->request = ++w->requests;
	struct event *e = ask(w, k, again);

	if (e == NULL)
		return;
	e->op.op = k->op;
	e->op.request = k->request;
}

/* Pieces of a large message: many entries at once. */
static void upload(struct world *w, unsigned c)
{
	unsigned pieces = (unsigned)between(w, 1, per_mille(w, 20) ? 300 : 12);

	for (unsigned i = 0; i < pieces; i++) {
		struct event *e = ask(w, &w->clients[c], false);

		if (e != NULL)
			e->op.op =
				(struct op){ .client = c, .kind = OP_CHUNK, .token = ++w->tokens };
	}
}

static void begin(struct world *w, unsigned c)
{
	struct client *k = &w->clients[c];

	k->busy = true;
	k->since = w->now;
	k->op.client = c;
	k->op.number++;
	k->op.key = (unsigned)sim_below(&w->random, KEYS);
	k->op.kind = per_mille(w, 500) ? OP_READ : per_mille(w, 500) ? OP_CLAIM : OP_SET;
	k->op.token = ++w->tokens;
	k->op.expect = k->seen[k->op.key];
	k->floor = check_floor(w, k->op.key);
	if (k->via != 0 && per_mille(w, w->uploads))
		upload(w, c);
	send(w, c, false);
}

static void timer(struct world *w, unsigned c, uint64_t delay)
{
	struct event *e = world_event(w, EV_CLIENT, delay);

	e->from = c;
	e->number = w->clients[c].op.number;
	e->flag = w->clients[c].busy;
}

/* "I do not lead": what is asked goes to who does, at once if that is news. */
void client_on_hint(struct world *w, struct sim_node *n, const struct event *e)
{
	bool news = e->config.version > n->map.version;
	const struct client *k = &w->clients[e->number];

	client_on_map(n, &e->config);
	if (!k->busy || k->request != e->request)
		return;
	struct event *again = world_event(w, EV_CLIENT, news ? 0 : 100 * MS);

	again->from = (unsigned)e->number;
	again->number = k->op.number;
	again->request = k->request;
	again->flag = true;
}

void client_start(struct world *w, unsigned c)
{
	timer(w, c, between(w, 0, SECOND));
}

void client_on_timer(struct world *w, const struct event *e)
{
	struct client *k = &w->clients[e->from];

	if (e->number != k->op.number || e->flag != k->busy)
		return;        /* of an op that was answered since */
	if (e->request != 0) { /* after a hint */
		if (e->request == k->request)
			send(w, e->from, false);
		return;
	}
	if (k->busy)
		send(w, e->from, true);
	else
		begin(w, e->from);
	timer(w, e->from, between(w, 200 * MS, 700 * MS));
}

void client_on_answer(struct world *w, const struct event *e)
{
	struct client *k = &w->clients[e->op.op.client];

	if (!k->busy || e->op.op.number != k->op.number)
		return; /* the first answer counted */
	check_answer(w, k, &e->result);
	k->seen[k->op.key] = e->result.modseq;
	k->busy = false;
	timer(w, e->op.op.client,
	      per_mille(w, w->has_link_fault ? 0 : 700) ? between(w, MS, 20 * MS)
							: between(w, 20 * MS, 400 * MS));
}
