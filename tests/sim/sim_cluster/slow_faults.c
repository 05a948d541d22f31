/* slow_faults.c: a life in which one node is slow for ten minutes (--slow), with a client on every
 * node. The clients of the others must soon be served quickly, and the configuration must come to
 * rest (N12, R24, G13). If all nodes are slow, or one merely stalls, nothing may move. */
#include "tests/sim/sim_cluster/world.h"

#include <glib.h>

enum {
	BEGIN_SECONDS = 15,
	SERVE_SECONDS = 20,
	LOOK_MILLISECONDS = 100,
	QUICK_MILLISECONDS =
		250, /* most ops take less, and no op that waits for a slow node does */
	LOOKS_MIN = 300,
};

static uint64_t from_ms(uint64_t count)
{
	return count * MS;
}

static uint64_t from_seconds(uint64_t count)
{
	return count * SECOND;
}

/* ---- the faults ---- */

static void set_disk(struct world *w, struct sim_node *n, bool is_slow)
{
	n->disk.sync_time = is_slow ? w->slow_fault.delay : 0;
	say(w, n, "its disk is %s", is_slow ? "slow" : "fast");
}

/* Returns a member other than the slow node. */
static struct sim_node *another_member(struct world *w)
{
	const struct configuration *c = &w->etcd;
	bool takes_leader = c->follower_count == 0 || c->followers[0].v == w->slow_fault.node ||
			    (c->leader.v != w->slow_fault.node && per_mille(w, 500));

	return &w->nodes[takes_leader ? c->leader.v : c->followers[0].v];
}

/* Returns the time in which the slow node must fetch what it lacks from the leader's log. A sync
 * usually stores two frames, which are half full on average. This assumes one frame per sync. */
static uint64_t backlog_time(const struct world *w)
{
	log_seq last = w->nodes[w->etcd.leader.v].r.log.last;
	log_seq held = w->nodes[w->slow_fault.node].r.durable;
	uint64_t entries = MIN(last.v - MIN(last.v, held.v), w->keeps);

	return entries / (w->frame / 2) * w->slow_fault.delay;
}

/* The slow node must return for the time of the outage. */
static void restart_another(struct world *w, uint64_t backlog)
{
	struct slow_fault *f = &w->slow_fault;
	struct sim_node *n = another_member(w);
	uint64_t length = between(w, from_seconds(3), from_seconds(20));

	node_crash(w, n, false);
	world_event(w, EV_START, length)->from = n->id.v;
	f->serves_at = w->now + from_seconds(8 + 2 * (uint64_t)w->snapshot_seconds) + backlog;
	f->rests_at = w->now + length + from_seconds(SERVE_SECONDS) + backlog;
	/* The leader continues alone, and changes later wait for the slow node's backlog (R7). */
	if (w->min_insync == 1)
		f->serves_at = f->rests_at;
}

static void begin_slowness(struct world *w)
{
	struct slow_fault *f = &w->slow_fault;
	unsigned member = (unsigned)sim_below(&w->random, w->etcd.follower_count + 1);

	f->node = member == 0 ? w->etcd.leader.v : w->etcd.followers[member - 1].v;
	f->serves_at = f->rests_at = w->now + from_seconds(SERVE_SECONDS);
	f->version = w->etcd.version;
	w->nodes[f->node].zone = f->kind == SLOW_FAULT_ONLY_ZONE;
	say(w, &w->nodes[f->node], "slow fault %d begins", (int)f->kind);
}

void slow_fault_on_event(struct world *w)
{
	struct slow_fault *f = &w->slow_fault;
	bool is_first = f->node == 0;

	if (w->calm)
		return;
	if (is_first)
		begin_slowness(w);
	struct sim_node *n = &w->nodes[f->node];

	switch (f->kind) {
	case SLOW_FAULT_DISK:
	case SLOW_FAULT_ONLY_ZONE: set_disk(w, n, true); return;
	case SLOW_FAULT_ALL_DISKS:
		for (unsigned i = 1; i <= w->node_count; i++)
			set_disk(w, &w->nodes[i], true);
		return;
	case SLOW_FAULT_FLAPS:
		set_disk(w, n, n->disk.sync_time == 0);
		world_event(
			w, EV_SLOW_FAULT,
			between(w, from_seconds(15), from_seconds(n->disk.sync_time ? 30 : 90)));
		return;
	case SLOW_FAULT_AND_RESTARTS: {
		/* It also delays the next restart, so that the checks resume in between. */
		uint64_t backlog = is_first ? 0 : backlog_time(w);

		if (is_first)
			set_disk(w, n, true);
		else
			restart_another(w, backlog);
		world_event(w, EV_SLOW_FAULT,
			    backlog + between(w, from_seconds(60), from_seconds(90)));
		return;
	}
	case SLOW_FAULT_STARVED: /* It runs 5 % of the time, which may be too little for etcd. */
		n->etcd_cut_until = w->seed % 2 == 0 ? w->now + 2 * f->delay : 0;
		n->paused_until = w->now + f->delay;
		world_event(w, EV_SLOW_FAULT, f->delay * 100 / 95);
		return;
	case SLOW_FAULT_STALLS: {
		uint64_t length = between(w, from_ms(200), from_seconds(15));

		n->paused_until = w->now + length;
		world_event(w, EV_SLOW_FAULT,
			    length + between(w, from_seconds(5), from_seconds(20)));
		return;
	}
	}
}

uint64_t slow_fault_plan(struct world *w)
{
	struct slow_fault *f = &w->slow_fault;
	uint64_t begins = from_seconds(BEGIN_SECONDS) + between(w, 0, SECOND);

	f->kind = (enum slow_fault_kind)(w->seed % (SLOW_FAULT_STALLS + 1));
	bool may_exceed_r4 = f->kind == SLOW_FAULT_DISK || f->kind == SLOW_FAULT_STARVED;

	f->delay = may_exceed_r4 && per_mille(w, 400) ? between(w, SECOND, from_seconds(4))
						      : between(w, from_ms(300), from_ms(900));
	/* A late copy of a refusal makes its sender a learner if the leader's log no longer has the
	 * position that it reports. That must not be mistaken for a verdict on slowness. */
	if (f->kind == SLOW_FAULT_ALL_DISKS)
		w->keeps = 100000;
	world_event(w, EV_SLOW_FAULT, begins);
	world_event(w, EV_SLOW_LOOK, begins + from_ms(LOOK_MILLISECONDS));
	return begins + from_seconds(600);
}

/* ---- the checks ---- */

static void check_blame(struct world *w)
{
	const struct slow_fault *f = &w->slow_fault;
	bool has_culprit = f->kind != SLOW_FAULT_ALL_DISKS && f->kind != SLOW_FAULT_STALLS;

	for (unsigned i = 1; i <= w->node_count; i++) {
		const struct slow_verdict *v = &w->nodes[i].slow;
		bool is_culprit = has_culprit && i == f->node;
		bool is_starved = is_culprit && f->kind == SLOW_FAULT_STARVED;

		if (!is_culprit && v->own.state != SLOW_NOT)
			check_fail(w, "N12", "node %u takes itself for slow", i);
		if (!is_starved && slow_verdict_refusal(v) != SLOW_SERVES)
			check_fail(w, "N13", "node %u would fail /serving", i);
		if (is_starved && w->now > f->serves_at && slow_verdict_refusal(v) == SLOW_SERVES)
			check_fail(w, "N13", "starved node %u would pass /serving", i);
	}
}

static void check_spared(struct world *w)
{
	const struct slow_fault *f = &w->slow_fault;
	bool is_member = configuration_has_member(&w->etcd, (node_id){ f->node });

	if (f->kind == SLOW_FAULT_ONLY_ZONE && !is_member)
		check_fail(w, "R24", "all members are in one zone");
	if (f->kind != SLOW_FAULT_AND_RESTARTS && w->etcd.follower_count == 0)
		check_fail(w, "R24", "one member is left");
	/* With min_insync 1 the leader continues alone, and the slow node may not catch up. */
	if (f->kind == SLOW_FAULT_AND_RESTARTS && w->now > f->serves_at && w->min_insync > 1 &&
	    w->etcd.follower_count == 0)
		check_fail(w, "R24", "the slow node has not returned");
	if (w->now > f->rests_at && f->kind != SLOW_FAULT_FLAPS && w->etcd.leader.v == f->node)
		check_fail(w, "G13", "the slow node leads");
}

/* Samples how long the clients of the other nodes have been waiting. */
static void check_speed(struct world *w)
{
	struct slow_fault *f = &w->slow_fault;

	for (unsigned c = 0; c < CLIENTS && w->now > f->serves_at; c++) {
		const struct client *k = &w->clients[c];
		uint64_t waited = k->busy && w->now > k->since ? w->now - k->since : 0;

		if (k->via == f->node || !w->nodes[k->via].up)
			continue;
		if (waited > from_seconds(8) && k->since > f->serves_at)
			check_fail(w, "serves", "a client of node %u waits", k->via);
		if (w->now <= f->rests_at)
			continue;
		f->looks++;
		f->late_looks += waited > from_ms(QUICK_MILLISECONDS);
	}
	if (f->looks >= LOOKS_MIN && f->kind != SLOW_FAULT_FLAPS && 4 * f->late_looks > f->looks)
		check_fail(w, "quick", "clients wait in %u of %u samples", f->late_looks, f->looks);
}

void slow_fault_on_look(struct world *w)
{
	enum slow_fault_kind kind = w->slow_fault.kind;

	if (w->calm)
		return;
	world_event(w, EV_SLOW_LOOK, from_ms(LOOK_MILLISECONDS));
	check_blame(w);
	if (kind == SLOW_FAULT_ALL_DISKS && w->etcd.version != w->slow_fault.version)
		check_fail(w, "N12", "the configuration has changed, although all nodes are slow");
	if (kind == SLOW_FAULT_ALL_DISKS || kind == SLOW_FAULT_STALLS)
		return;
	check_spared(w);
	if (kind != SLOW_FAULT_ONLY_ZONE)
		check_speed(w);
	if (kind != SLOW_FAULT_AND_RESTARTS)
		check_rest(w, w->slow_fault.version, false);
}
