/* heart.c: heartbeats between nodes, and what they promise (L1 to L3). */
#include "tests/sim/sim_cluster/world.h"

#include "storage/base/mistakes.h"

/* R12: the version that this node led, if it says that it does so no more. */
static uint64_t stopped_version(const struct sim_node *n)
{
	if (n->gone != 0)
		return n->gone;
	return replica_leads(&n->r) && n->r.yields ? n->r.adopted : 0;
}

static bool deals_with(const struct sim_node *n, unsigned node)
{
	node_id peers[REPLICA_PEERS_MAX];
	unsigned count = replica_peers(&n->r, peers);

	for (unsigned i = 0; i < count; i++)
		if (peers[i].v == node)
			return true;
	return false;
}

/* The partition is named to those who have to do with it. */
static void beat(struct world *w, struct sim_node *n, unsigned to)
{
	struct sim_heart *h = &n->hearts[to];
	bool concerns = deals_with(n, to);
	uint64_t number = ++h->number, stopped = concerns ? stopped_version(n) : 0;
	uint64_t names = concerns ? replica_names(&n->r) : 0;

	h->sent_ms[number % BEATS_KEPT] = node_ms(w, n);
	h->named[number % BEATS_KEPT] = names;
	struct event *e = net_event(w, EV_BEAT, n->id.v, to);

	if (e == NULL)
		return;
	e->boot = w->nodes[to].boot; /* sealed for this incarnation */
	e->number = number;
	e->other_boot = n->boot;
	e->version = stopped != 0 ? stopped : names;
	e->flag = stopped != 0;
	e->stuck = n->stuck;
	e->full = w->now < n->full_until;
	verdicts_put_beat(n, e);
}

static bool loops_are_stuck(const struct world *w, const struct sim_node *n)
{
	uint64_t until = fault_starves_until(w, n);

	return until > w->now && w->now + n->starves >= until + HEARTBEAT_STUCK_MILLISECONDS * MS;
}

/* A node whose disk hangs while its heartbeats go on gives up its leaderships; what it was promised
 * before it says that it is well again counts no more. */
static void look_at_disk(struct world *w, struct sim_node *n)
{
	bool stuck = disk_is_stuck(w, &n->disk) || loops_are_stuck(w, n);

	if (stuck != n->stuck)
		say(w, n, stuck ? "is stuck" : "is not stuck any more");
	if (n->stuck && !stuck)
		n->stuck_ms = node_ms(w, n);
	n->stuck = stuck;
}

void heart_on_timer(struct world *w, struct sim_node *n)
{
	look_at_disk(w, n);
	verdicts_tick(w, n);
	for (unsigned i = 1; i <= w->node_count; i++)
		if (i != n->id.v)
			beat(w, n, i);
	node_event(w, n, EV_BEAT_TIMER, 100 * MS);
}

/* Another incarnation: what the former said is void. */
static void meet(struct sim_heart *h, uint64_t boot, uint64_t now_ms)
{
	if (h->peer_boot == boot)
		return;
	h->peer_boot = boot;
	h->heard_number = 0;
	h->stuck = h->full = false;
	h->stopped_version = 0;
	h->names = 0;
	h->slow = (struct slow_report){ 0 };
	link_verdict_meet(&h->verdict, now_ms);
	lane_probe_restart(&h->probe);
}

void heart_on_beat(struct world *w, struct sim_node *n, const struct event *e)
{
	struct sim_heart *h = &n->hearts[e->from];

	if (h->peer_boot != e->other_boot && w->nodes[e->from].boot != e->other_boot)
		return; /* of a dead incarnation: its key is unknown by now */
	meet(h, e->other_boot, node_ms(w, n));
	if (e->number <= h->heard_number)
		return;
	h->heard_number = e->number;
	h->heard_ms = node_ms(w, n);
	h->stuck = e->stuck;
	h->full = e->full;
	h->stopped_version = e->flag ? e->version : 0;
	h->names = e->version;
	verdicts_on_beat(n, e);
	struct event *a = net_event(w, EV_BEAT_ANSWER, n->id.v, e->from);

	if (a == NULL)
		return;
	a->number = e->number;
	a->other_boot = e->other_boot;
	verdicts_put_answer(w, n, e, a);
	a->flag = replica_promises(&n->r) == e->version;
	if (mistake_active("promise-in-any-version"))
		a->flag = replica_promises(&n->r) != 0;
	if (a->flag && e->version != 0) {
		n->promise.to = e->from;
		n->promise.version = e->version;
		n->promise.at_ms = node_ms(w, n);
		check_promise(w, n);
	}
}

void heart_on_answer(struct world *w, struct sim_node *n, const struct event *e)
{
	struct sim_heart *h = &n->hearts[e->from];

	if (e->other_boot != n->boot || e->number <= h->answered ||
	    e->number + BEATS_KEPT <= h->number)
		return;
	h->answered = e->number;
	verdicts_on_answer(w, n, e);
	if (!e->flag || h->named[e->number % BEATS_KEPT] == 0)
		return;
	h->promise_ms = h->sent_ms[e->number % BEATS_KEPT];
	h->promise_version = h->named[e->number % BEATS_KEPT];
}
