/* rollback.c: lives in which disks are put back from copies, as when virtual machines are restored
 * after an outage (R20 to R22). Each episode has three steps, some seconds apart:
 *
 *   1  Perhaps a member fails, and stays away.
 *   2  One or two disks are copied, of running or of stopped nodes.
 *   3  Those nodes and some others are killed, and the copies are put back. The nodes start again
 *      in any order, some of them so late that the others may give up on them (R13).
 *
 * One old disk must lose nothing. The world knows when no node can notice a rollback in time; then
 * the history may fork, and check.c requires that the loss is reported. */
#include "tests/sim/sim_cluster/world.h"

#include "storage/base/mistakes.h"

#include <string.h>

static const uint64_t second = SECOND, millisecond = MS;

static bool is_well(const struct world *w, const struct sim_node *n)
{
	return n->up && n->paused_until <= w->now && !disk_is_damaged(&n->disk) && !n->r.damaged;
}

static struct sim_node *any_member(struct world *w)
{
	unsigned i = (unsigned)sim_below(&w->random, w->etcd.follower_count + 1);

	return &w->nodes[i == 0 ? w->etcd.leader.v : w->etcd.followers[i - 1].v];
}

static void start_after(struct world *w, const struct sim_node *n, uint64_t delay)
{
	world_event(w, EV_START, delay)->from = n->id.v;
}

static void fail_member(struct world *w)
{
	struct sim_node *n = any_member(w);

	if (!n->up || w->etcd.follower_count < 2 || per_mille(w, 400))
		return;
	node_crash(w, n, false);
	w->rollback.away = n->id.v;
}

/* A node that was stopped for the copy starts again, perhaps without etcd (R9). */
static void copy_disk(struct world *w, struct sim_node *n)
{
	bool stops = per_mille(w, 300);

	if (!is_well(w, n) || n->has_copy)
		return;
	if (stops && per_mille(w, 300))
		n->etcd_cut_until = w->now + 10 * second;
	if (stops)
		node_shut_down(w, n);
	if (stops && per_mille(w, 200))
		n->etcd_cut_until = w->now + 10 * second;
	disk_copy(&n->copy, &n->disk);
	n->has_copy = true;
	say(w, n, "its disk is copied");
	if (!stops && per_mille(w, 150))
		node_crash(w, n, false);
	if (!n->up)
		start_after(w, n, between(w, 10 * millisecond, 500 * millisecond));
}

static void copy_disks(struct world *w)
{
	bool any = per_mille(w, 150);

	copy_disk(w, any ? &w->nodes[1 + sim_below(&w->random, w->node_count)] : any_member(w));
	for (unsigned i = 0; i < 2 && w->seed % 32 < 16; i++)
		copy_disk(w, any_member(w));
}

static enum replica_origin find_origin(const struct sim_node *n)
{
	const struct sim_disk *d = &n->disk;

	if (n->etcd_boot == 0 || (d->stopped_boot == n->etcd_boot && d->boots[1] == n->etcd_boot))
		return ORIGIN_CLEAN_STOP;
	for (unsigned i = 0; i < BOOTS_REMEMBERED; i++)
		if (d->boots[i] == n->etcd_boot)
			return ORIGIN_CRASH;
	return ORIGIN_OUTDATED;
}

/* Returns true in the cases in which the manual says that a rollback loses changes. An outdated
 * disk counts as damaged (D2), even if it happens to hold every committed entry. */
static bool is_undetectable(const struct world *w)
{
	bool has_old_member = false;
	unsigned old = 0, bad_members = 0;

	for (unsigned i = 1; i <= w->node_count; i++) {
		const struct sim_node *n = &w->nodes[i];
		bool is_member = configuration_has_member(&w->etcd, n->id);

		old += n->disk.old;
		has_old_member = has_old_member || (is_member && n->disk.old);
		bad_members += is_member && (n->disk.old || find_origin(n) == ORIGIN_OUTDATED);
		if (n->disk.old && n->disk.stopped_boot == n->etcd_boot)
			return true; /* it has run since its clean stop, but never reached etcd */
		if (n->disk.old && w->etcd.follower_count == 0 && w->etcd.leader.v == i)
			return true;
	}
	return old > 1 || (has_old_member && bad_members > 1);
}

static void put_back(struct world *w)
{
	unsigned others_die = per_mille(w, 700) ? 850 : 0;
	bool dies[NODES_MAX + 1] = { 0 };

	for (unsigned i = 1; i <= w->node_count; i++) {
		struct sim_node *n = &w->nodes[i];

		dies[i] = n->has_copy || per_mille(w, others_die) || !n->up;
		if (dies[i] && n->up && !n->has_copy && per_mille(w, 200))
			node_shut_down(w, n);
		else if (dies[i] && n->up)
			node_crash(w, n, false);
	}
	for (unsigned i = 1; i <= w->node_count; i++) {
		struct sim_node *n = &w->nodes[i];
		bool late = per_mille(w, n->has_copy || i == w->rollback.away ? 150 : 600);

		if (dies[i] && late && i != w->rollback.away && !n->has_copy && w->node_count > 3 &&
		    w->lost.v == 0 && w->etcd.follower_count > 0 && per_mille(w, 200))
			w->lost = n->id;
		if (dies[i])
			start_after(
				w, n,
				late ? between(w, 45 * second, 60 * second)
				     : between(w, 0,
					       per_mille(w, 600) ? 500 * millisecond : 3 * second));
		if (n->has_copy)
			disk_put_back(w, n, &n->copy);
		n->has_copy = false;
	}
	w->rollback.away = 0;
	if (per_mille(w, 300))
		world_event(w, EV_ROLLBACK, between(w, 4 * second, 8 * second))->flag = true;
	w->rollback.may_fork = w->rollback.may_fork || is_undetectable(w);
}

/* The operator tries whether a restart helps the leader that waits. */
static void restart_leader(struct world *w)
{
	struct sim_node *n = &w->nodes[w->etcd.leader.v];

	if (!n->up || n->r.state != REPLICA_RECOVERING)
		return;
	node_shut_down(w, n);
	start_after(w, n, 100 * millisecond);
}

void rollback_on_event(struct world *w, const struct event *e)
{
	uint64_t delay = between(w, 2 * second, 4 * second);

	if (w->calm || w->rollback.has_lost)
		return;
	if (e->flag) {
		restart_leader(w);
		return;
	}
	if (w->lost.v != 0)
		return;
	if (w->rollback.step == 0 && (disk_is_old_somewhere(w) || !check_is_available(w))) {
		world_event(w, EV_ROLLBACK, SECOND);
		return;
	}
	switch (w->rollback.step++) {
	case 0:
		w->rollback.may_fork = false;
		fail_member(w);
		break;
	case 1: copy_disks(w); break;
	default:
		put_back(w);
		w->rollback.step = 0;
		delay = between(w, 15 * second, 20 * second);
		break;
	}
	world_event(w, EV_ROLLBACK, delay);
}

/* ---- what replication/partition/last_run.c does on a real node ---- */

void rollback_on_start(struct sim_node *n)
{
	struct sim_disk *d = &n->disk;

	memmove(d->boots + 1, d->boots, (BOOTS_REMEMBERED - 1) * sizeof(d->boots[0]));
	d->boots[0] = n->boot;
}

void rollback_register(struct world *w, struct sim_node *n)
{
	if (n->r.origin != ORIGIN_OUTDATED && !n->r.damaged)
		n->disk.is_outdated = false;
	if (n->etcd_boot == n->boot || !etcd_is_reached(w, n))
		return;
	enum replica_origin origin = find_origin(n);

	n->etcd_boot = n->boot;
	if (origin == ORIGIN_OUTDATED)
		say(w, n, "its disk is outdated");
	if (!n->disk.is_outdated)
		node_step(w, n, &(struct replica_input){ .kind = INPUT_ORIGIN, .origin = origin });
	n->disk.is_outdated = n->disk.is_outdated || origin == ORIGIN_OUTDATED;
}

void rollback_on_shutdown(const struct world *w, struct sim_node *n)
{
	if (etcd_is_reached(w, n) &&
	    (replica_is_verified(&n->r) || mistake_active("any-clean-stop-counts")))
		n->disk.stopped_boot = n->boot;
}

void rollback_release_lost(struct world *w)
{
	struct sim_node *lost = &w->nodes[w->lost.v];
	node_id awaited[FOLLOWERS_MAX];

	if (w->lost.v == 0 || lost->removed ||
	    replica_awaited(&w->nodes[w->etcd.leader.v].r, awaited) == 0)
		return;
	lost->removed = true;
	say(w, lost, "is removed as lost");
}
