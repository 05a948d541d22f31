/* trouble.c: a patient life: troubles that last, one or a few at the same moment, and then nothing
 * new for a while, in which who is left must serve (avail.c). */
#include "tests/sim/sim_cluster/world.h"

enum { QUIET_MIN_SECONDS = 10, QUIET_MAX_SECONDS = 25 };

static struct sim_node *any_node(struct world *w)
{
	return &w->nodes[1 + sim_below(&w->random, w->node_count)];
}

/* Who matters, more often than not. */
static struct sim_node *somebody(struct world *w)
{
	if (per_mille(w, 400))
		return &w->nodes[w->etcd.leader.v];
	if (per_mille(w, 500) && w->etcd.follower_count > 0)
		return &w->nodes[w->etcd.followers[0].v];
	return any_node(w);
}

/* From a moment to longer than the quiet after it. */
static uint64_t a_while(struct world *w)
{
	return per_mille(w, 500) ? between(w, 500 * MS, 5 * SECOND)
				 : between(w, 5 * SECOND, 40 * SECOND);
}

static void crash(struct world *w, struct sim_node *n)
{
	if (!n->up || n->paused_until > w->now)
		return;
	node_crash(w, n, false);
	world_event(w, EV_START, a_while(w))->from = n->id.v;
}

static void pause(struct world *w, struct sim_node *n)
{
	if (!n->up || n->paused_until > w->now)
		return;
	n->paused_until = w->now + a_while(w) / 2;
	say(w, n, "is paused until %.1f", (double)n->paused_until / SECOND);
}

static void lose_etcd(struct world *w, struct sim_node *n)
{
	uint64_t until = w->now + a_while(w);

	if (n != NULL)
		n->etcd_cut_until = until;
	else
		w->etcd_down_until = until;
	say(w, n, "etcd is not reached until %.1f", (double)until / SECOND);
}

/* One connection is lost without a word, until its sender dials again. */
static void mute(struct world *w, struct sim_node *a, struct sim_node *b)
{
	w->mute_until[a->id.v][b->id.v] = w->now + between(w, 500 * MS, 4 * SECOND);
	say(w, a, "its messages to node %u get lost, and heartbeats do not", b->id.v);
}

static void split_off(struct world *w, struct sim_node *n)
{
	for (unsigned i = 1; i <= w->node_count; i++)
		w->cut[n->id.v][i] = w->cut[i][n->id.v] = i != n->id.v;
	say(w, n, "is cut off");
}

static void join_all(struct world *w)
{
	for (unsigned i = 1; i <= w->node_count; i++)
		for (unsigned k = 1; k <= w->node_count; k++)
			w->cut[i][k] = false;
}

static void drain(struct world *w, struct sim_node *n)
{
	n->draining = !n->draining;
	avail_expect_wishes(w, w->now);
	say(w, n, n->draining ? "is to be emptied" : "may hold something again");
}

/* For so long that the leader goes on as the only member (R13). Then that one restarts, and the
 * others come back in any order. */
static void leave_alone(struct world *w)
{
	struct sim_node *leader = &w->nodes[w->etcd.leader.v];

	say(w, leader, "is left alone, and will restart");
	for (unsigned i = 1; i <= w->node_count; i++) {
		struct sim_node *n = &w->nodes[i];

		if (n == leader || !n->up || n->paused_until > w->now)
			continue;
		node_crash(w, n, false);
		world_event(w, EV_START, between(w, 34 * SECOND, 37 * SECOND))->from = n->id.v;
	}
	world_event(w, EV_FAULT, between(w, 32 * SECOND, 34 * SECOND))->from = leader->id.v;
}

static void damage(struct world *w, struct sim_node *n)
{
	if (!n->up || n->paused_until > w->now)
		return;
	node_crash(w, n, false);
	if (fault_may_damage(w, n))
		disk_damage(w, n);
	world_event(w, EV_START, a_while(w))->from = n->id.v;
}

/* Only in some lives: one trouble more, and others than before would follow in all of them. */
static bool has_bad_disks(struct world *w)
{
	if (w->seed % 4 != 2 || per_mille(w, 500))
		return false;
	switch (sim_below(&w->random, 5)) {
	case 0: fault_fill_disk(w, somebody(w), a_while(w)); break;
	case 1: fault_slow_down(w, somebody(w), a_while(w)); break;
	case 2: fault_stop(w, somebody(w), a_while(w)); break;
	case 3: recover_begin(w); break;
	default: damage(w, somebody(w)); break;
	}
	return true;
}

static bool is_overloaded(struct world *w)
{
	if (w->seed % 4 != 3 || per_mille(w, 500))
		return false;
	fault_starve(w, somebody(w), a_while(w));
	return true;
}

static void one_trouble(struct world *w)
{
	switch (sim_below(&w->random, 13)) {
	case 0:
	case 1:
	case 2: crash(w, somebody(w)); return;
	case 3: pause(w, somebody(w)); return;
	case 4: lose_etcd(w, NULL); return;
	case 5:
	case 6: lose_etcd(w, somebody(w)); return;
	case 7: mute(w, somebody(w), any_node(w)); return;
	case 8: split_off(w, somebody(w)); return;
	case 9: drain(w, any_node(w)); return;
	case 10: leave_alone(w); return;
	default: join_all(w); return;
	}
}

static void plan(struct world *w, uint64_t delay)
{
	world_event(w, EV_TROUBLE, delay);
}

/* A hand-over that begins in the same moment makes it worse. */
void trouble_on_event(struct world *w)
{
	if (w->calm)
		return;
	if (w->troubles == 0) {
		w->troubles = 1 + (unsigned)sim_below(&w->random, 3);
		if (per_mille(w, 500))
			place_hand_over(w);
	}
	if (!has_bad_disks(w) && !is_overloaded(w))
		one_trouble(w);
	if (--w->troubles > 0)
		plan(w, per_mille(w, 500) ? between(w, 0, 20 * MS) : between(w, 0, 3 * SECOND));
	else
		plan(w, between(w, QUIET_MIN_SECONDS * SECOND, QUIET_MAX_SECONDS * SECOND));
}

void trouble_plan(struct world *w)
{
	plan(w, between(w, SECOND, 4 * SECOND));
}
