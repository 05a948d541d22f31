/* etcd.c: the coordinator: one configuration, compare-and-swap. Requests and answers are late or
 * lost; a request that was given up by its sender may still be carried out, seconds later. */
#include "tests/sim/sim_cluster/world.h"

#include "storage/base/mistakes.h"

enum { WATCH_SECONDS = 8 };

static uint64_t way(struct world *w)
{
	if (per_mille(w, w->etcd_slow))
		return between(w, 100 * MS, 8 * SECOND);
	return between(w, MS, 10 * MS);
}

bool etcd_is_reached(const struct world *w, const struct sim_node *n)
{
	return !w->emptied && w->now >= w->etcd_down_until && w->now >= n->etcd_cut_until;
}

static bool lost(struct world *w, const struct sim_node *n)
{
	return !etcd_is_reached(w, n) || per_mille(w, w->etcd_slow);
}

/* ---- requests ---- */

/* Seen with a real one: applied seconds after its leader died. */
static uint64_t swap_takes(struct world *w)
{
	return per_mille(w, w->calm ? 0 : 50) ? between(w, 500 * MS, 6 * SECOND) : way(w);
}

static void attempt(struct world *w, struct sim_node *n)
{
	uint64_t repeat = 500u * MS << (n->attempts < 3 ? n->attempts : 3);

	n->attempts++;
	if (!lost(w, n) && n->etcd_boot == n->boot) { /* D2 */
		struct event *e = world_event(w, EV_ETCD_SWAP, swap_takes(w));

		e->from = n->id.v;
		e->other_boot = n->boot;
		e->config = n->wanted;
	}
	struct event *e = node_event(w, n, EV_SWAP_TIMER, repeat);

	e->number = n->wanted.by.counter;
}

void etcd_swap(struct world *w, struct sim_node *n, const struct configuration *wanted)
{
	n->wanted = *wanted;
	n->swapping = true;
	n->attempts = 0;
	n->wanted_at = w->now;
	attempt(w, n);
	fault_moment(w, n);
}

void etcd_on_timer(struct world *w, struct sim_node *n, const struct event *e)
{
	if (!n->swapping || n->wanted.by.counter != e->number)
		return;
	attempt(w, n);
	node_step(w, n, &(struct replica_input){ .kind = INPUT_SWAP_OPEN });
}

void etcd_read(struct world *w, struct sim_node *n)
{
	if (lost(w, n))
		return;
	struct event *e = world_event(w, EV_ETCD_READ, way(w));

	e->from = n->id.v;
	e->other_boot = n->boot;
}

/* ---- at etcd ---- */

static void answer(struct world *w, const struct event *asked, enum config_how how,
		   const struct configuration *c)
{
	struct sim_node *n = &w->nodes[asked->from];

	if (lost(w, n) || !n->up || n->boot != asked->other_boot)
		return;
	struct event *e = node_event(w, n, EV_CONFIG, way(w));

	e->how = how;
	e->config = *c;
	e->number = asked->config.by.counter;
	e->request = w->remade;
}

/* What a watch does not show at once it shows when it is resumed. */
static void tell_watcher(struct world *w, struct sim_node *n)
{
	bool missed = lost(w, n) || per_mille(w, w->calm ? 0 : w->blind);
	struct event *e = node_event(w, n, missed ? EV_WATCH : EV_CONFIG,
				     missed ? between(w, SECOND, WATCH_SECONDS * SECOND) : way(w));

	e->how = CONFIG_WATCHED;
	e->config = w->etcd;
	e->request = w->remade;
}

void etcd_on_watch(struct world *w, struct sim_node *n)
{
	tell_watcher(w, n);
}

static void tell_watchers(struct world *w)
{
	for (unsigned i = 1; i <= w->node_count; i++)
		if (w->nodes[i].up)
			tell_watcher(w, &w->nodes[i]);
}

static bool compare(const struct world *w, const struct configuration *wanted)
{
	if (mistake_active("swap-does-not-compare"))
		return wanted->version >= w->etcd.version;
	return w->etcd.version == wanted->version - 1;
}

void etcd_becomes(struct world *w, const struct configuration *c)
{
	avail_on_swap(w, c);
	w->etcd = *c;
	w->history[c->version % VERSIONS_MAX] = *c;
	w->changed_at[c->version % VERSIONS_MAX] = w->now;
	say(w, NULL, "etcd: version %llu leader %u followers %u %u %u learner %u",
	    (unsigned long long)c->version, c->leader.v, c->followers[0].v, c->followers[1].v,
	    c->followers[2].v, c->learner.v);
	check_swapped(w);
	tell_watchers(w);
}

void etcd_on_swap(struct world *w, const struct event *e)
{
	bool ours = swap_id_eq(&w->etcd.by, &e->config.by);

	if (w->emptied)
		return;
	if (!ours && compare(w, &e->config)) {
		etcd_becomes(w, &e->config);
		ours = true;
	}
	answer(w, e, ours ? CONFIG_SWAPPED : CONFIG_LOST, ours ? &e->config : &w->etcd);
}

void etcd_on_read(struct world *w, const struct event *e)
{
	struct configuration c = w->etcd;

	if (w->emptied)
		return;
	/* As a member of etcd would answer that lags behind by seconds. */
	if (mistake_active("stale-reads-of-etcd"))
		while (c.version > 1 &&
		       w->changed_at[c.version % VERSIONS_MAX] + 5 * SECOND > w->now)
			c = w->history[(c.version - 1) % VERSIONS_MAX];
	answer(w, e, CONFIG_READ, &c);
}
