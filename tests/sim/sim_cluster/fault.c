/* fault.c: what goes wrong, and when it stops. */
#include "tests/sim/sim_cluster/world.h"

static struct sim_node *any_node(struct world *w)
{
	return &w->nodes[1 + sim_below(&w->random, w->node_count)];
}

/* Half of all misfortunes meet who matters. */
static struct sim_node *victim(struct world *w)
{
	return per_mille(w, 400) ? &w->nodes[w->etcd.leader.v] : any_node(w);
}

/* R11 asks for one undamaged member; more than one damaged log at a time, or one beside a machine
 * that is gone for good, proves nothing. */
bool fault_may_damage(const struct world *w, const struct sim_node *n)
{
	if (w->lost.v != 0 || w->emptied) /* without etcd nobody repairs it */
		return false;
	for (unsigned i = 1; i <= w->node_count; i++)
		if (disk_is_damaged(&w->nodes[i].disk))
			return false;
	/* A power cut has cost the mark its last second, and it has not been renewed. */
	if (!log_pos_reaches(n->disk.mark, sim_log_last(&n->disk.log)))
		return false;
	return w->etcd.follower_count > 0 && n->disk.log.count > 0;
}

/* What a node's clock makes of it. */
static int64_t clock_span(const struct sim_node *n, uint64_t us)
{
	return ((int64_t)us + (int64_t)us * n->drift_ppm / SECOND) / MS;
}

/* Its clock has stood still until now only (pause()). */
static void end_pause(struct world *w, struct sim_node *n)
{
	if (n->paused_until <= w->now)
		return;
	if (w->strict)
		n->clock_offset += clock_span(n, n->paused_until - w->now) + 1;
	n->paused_until = w->now;
}

static void crash(struct world *w, struct sim_node *n)
{
	if (!n->up)
		return;
	end_pause(w, n);
	bool damage = per_mille(w, 150);

	node_crash(w, n, !damage && per_mille(w, 500));
	if (damage && fault_may_damage(w, n))
		disk_damage(w, n);
	struct event *e = world_event(w, EV_START,
				      per_mille(w, 600) ? between(w, 10 * MS, SECOND)
							: between(w, SECOND, 8 * SECOND));

	e->from = n->id.v;
}

static void cut(struct world *w)
{
	unsigned a = any_node(w)->id.v, b = any_node(w)->id.v;

	w->cut[a][b] = true;
	if (per_mille(w, 500))
		w->cut[b][a] = true;
	if (per_mille(w, 300)) /* one against all */
		for (unsigned i = 1; i <= w->node_count; i++)
			w->cut[a][i] = w->cut[i][a] = i != a;
	say(w, NULL, "cut between %u and %u", a, b);
}

static void mend(struct world *w)
{
	for (unsigned i = 0; i <= w->node_count; i++)
		for (unsigned k = 0; k <= w->node_count; k++)
			w->cut[i][k] = false;
}

static void pause(struct world *w, struct sim_node *n)
{
	uint64_t length =
		per_mille(w, 500) ? between(w, 200 * MS, SECOND) : between(w, SECOND, 6 * SECOND);

	if (!n->up || n->paused_until > w->now)
		return;
	n->paused_until = w->now + length;
	if (w->strict) /* a virtual machine, and its clock with it */
		n->clock_offset -= clock_span(n, length);
	say(w, n, "is paused for %llu ms", (unsigned long long)length / MS);
}

void fault_fill_disk(struct world *w, struct sim_node *n, uint64_t length)
{
	n->full_until = w->now + length;
	say(w, n, "its disk is full for %llu ms", (unsigned long long)length / MS);
}

void fault_slow_down(struct world *w, struct sim_node *n, uint64_t length)
{
	n->disk.slow_until = w->now + length;
	n->disk.slow_by = per_mille(w, 700) ? between(w, 20 * MS, 500 * MS) : 6 * SECOND;
	say(w, n, "has a slow disk");
}

void fault_starve(struct world *w, struct sim_node *n, uint64_t length)
{
	n->starving_since = w->now;
	n->starving_until = w->now + length;
	n->starves = between(w, 200 * MS, STARVE_ROUND - 200 * MS);
	avail_expect_wishes(w, n->starving_until); /* it is left out and comes back in each round */
	say(w, n, "gets no CPU for %llu of %d ms, until %.1f", (unsigned long long)n->starves / MS,
	    STARVE_ROUND / MS, (double)n->starving_until / SECOND);
}

uint64_t fault_starves_until(const struct world *w, const struct sim_node *n)
{
	if (w->now >= n->starving_until)
		return 0;
	return w->now - (w->now - n->starving_since) % STARVE_ROUND + n->starves;
}

/* Somebody looks after it in the end, and starts it anew. */
void fault_stop(struct world *w, struct sim_node *n, uint64_t length)
{
	if (!n->up || n->r.state == REPLICA_STOPPED)
		return;
	node_stop(w, n);
	world_event(w, EV_FAULT, length)->from = n->id.v;
}

/* Whatever comes of its swap, it hears nothing for a second, and its disk is full: others will want
 * to go on without it, and it may still read. */
static void leave_in_the_dark(struct world *w, struct sim_node *n)
{
	n->full_until = n->etcd_cut_until = w->now + SECOND;
	for (unsigned i = 1; i <= w->node_count; i++)
		w->mute_until[i][n->id.v] = w->now + SECOND;
	say(w, n, "hears nothing for a second, and its disk is full");
}

void fault_moment(struct world *w, struct sim_node *n)
{
	if (!w->calm && !w->patient && per_mille(w, 20))
		leave_in_the_dark(w, n);
	if (!w->calm && !w->patient && per_mille(w, 30))
		world_event(w, EV_FAULT, between(w, 0, 30 * MS))->from = n->id.v;
}

static void change_weather(struct world *w)
{
	static const unsigned losses[] = { 0, 0, 10, 50, 200 };
	static const unsigned slows[] = { 0, 0, 5, 50, 300 };

	w->loss = losses[sim_below(&w->random, 5)];
	w->slow = slows[sim_below(&w->random, 5)];
	w->etcd_slow = slows[sim_below(&w->random, 5)];
	if (per_mille(w, 200))
		w->etcd_down_until = w->now + between(w, SECOND, 5 * SECOND);
}

void fault_on_event(struct world *w, const struct event *e)
{
	if (w->calm)
		return;
	if (e->from != 0) {
		crash(w, &w->nodes[e->from]);
		return;
	}
	if (w->forgets && per_mille(w, 80))
		recover_begin(w);
	switch (sim_below(&w->random, 11)) {
	case 0:
	case 1:
	case 2: crash(w, victim(w)); break;
	case 3: pause(w, victim(w)); break;
	case 4: cut(w); break;
	case 5: mend(w); break;
	case 6: change_weather(w); break;
	case 7: fault_fill_disk(w, victim(w), between(w, 100 * MS, 10 * SECOND)); break;
	case 8: fault_slow_down(w, victim(w), between(w, 500 * MS, 5 * SECOND)); break;
	case 9:
		if (per_mille(w, 200))
			fault_stop(w, victim(w), between(w, 500 * MS, 6 * SECOND));
		break;
	default:
		if (per_mille(w, 100))
			for (unsigned i = 1; i <= w->node_count; i++)
				crash(w, &w->nodes[i]);
		break;
	}
	fault_plan(w);
}

void fault_plan(struct world *w)
{
	world_event(w, EV_FAULT,
		    per_mille(w, 200) ? between(w, MS, 50 * MS) : between(w, 100 * MS, 2500 * MS));
}

/* One machine may be gone for good, if what it has stands elsewhere. */
static void lose_one(struct world *w)
{
	struct sim_node *n = any_node(w);

	if (per_mille(w, 600) || w->etcd.follower_count == 0 || w->emptied || w->lost.v != 0)
		return;
	if (w->node_count == w->min_insync) /* the rest would stay read-only */
		return;
	for (unsigned i = 1; i <= w->node_count; i++)
		if (w->nodes[i].disk.damaged)
			return;
	w->lost = n->id;
	say(w, n, "is gone for good");
	if (n->up)
		node_crash(w, n, true);
}

/* From here on everything works; whoever else is down or paused comes back. */
void fault_calm(struct world *w)
{
	lose_one(w);
	w->calm = true;
	mend(w);
	w->loss = w->slow = w->etcd_slow = 0;
	w->etcd_down_until = 0;
	avail_expect_wishes(w, w->now);
	for (unsigned i = 1; i <= w->node_count; i++) {
		struct sim_node *n = &w->nodes[i];

		n->etcd_cut_until = 0;
		n->starving_until = 0;
		n->draining = false;
		if (n->full_until > w->now)
			n->full_until = w->now;
		if (n->r.state == REPLICA_STOPPED)
			crash(w, n);
		if (!n->up)
			world_event(w, EV_START, between(w, 0, 2 * SECOND))->from = i;
		end_pause(w, n);
	}
	say(w, NULL, "the faults have stopped");
}
