/* place.c: who should hold a copy, decided by what decides on real nodes: each node has a placer
 * (replication/placement/placer.h), one of them is elected at etcd, its orders travel to the
 * leader, and that takes the next step (place_order.h), or recalls former members when too few are
 * left. Beside that there are people with wishes, and nodes that want to leave. */
#include "tests/sim/sim_cluster/world.h"

#include "storage/base/mistakes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { GONE_SECONDS = 10, PLACER_SECONDS = 10 };

/* What the placer of one node is asked, and was told. */
struct sim_placer {
	struct world *w;
	struct sim_node *n;
	struct placer *placer;
	struct coordinator nobody; /* nothing is written by it */
	uint64_t boots[NODES_MAX + 1];
	bool draining[NODES_MAX + 1];
	uint64_t revision;
	bool listed, elected;
};

/* ---- what it is told ---- */

static uint64_t silent_since(void *data, node_id node)
{
	const struct sim_placer *p = data;
	const struct link_verdict *v = &p->n->hearts[node.v].verdict;
	uint64_t heard = p->n->hearts[node.v].heard_ms;

	if (link_verdict_state(v, p->n->survey.now_ms) != LINK_GOOD &&
	    link_verdict_alive_ms(v) > heard)
		heard = link_verdict_alive_ms(v);
	return heard > p->n->started_ms ? heard : p->n->started_ms;
}

static unsigned penalty_of(const void *data, node_id node)
{
	const struct sim_placer *p = data;

	return verdicts_penalty(p->w, p->n, node);
}

static unsigned leader_penalty(void *data, node_id node)
{
	return penalty_of(data, node);
}

static bool is_aside(void *data, node_id node)
{
	const struct sim_placer *p = data;

	return verdicts_is_aside(p->w, p->n, node);
}

static void send_order(void *data, node_id leader, partition_id id, const struct place_order *o)
{
	const struct sim_placer *p = data;
	struct event *e = leader.v == p->n->id.v ? node_event(p->w, p->n, EV_ORDER, 0)
						 : net_event(p->w, EV_ORDER, p->n->id.v, leader.v);

	(void)id;
	if (e != NULL)
		e->place = *o;
}

static void tell_row(struct sim_placer *p, unsigned node)
{
	const struct sim_node *n = &p->w->nodes[node];
	struct coordinator_event e = { .kind = COORDINATOR_ROW };

	if (p->boots[node] == n->registered && p->draining[node] == n->draining)
		return;
	p->boots[node] = n->registered;
	p->draining[node] = n->draining;
	e.row.kind = COORDINATOR_ROW_NODE;
	e.row.revision = ++p->revision;
	e.row.node.id = n->id;
	e.row.node.state = n->draining ? NODE_DRAINING : NODE_MEMBER;
	snprintf(e.row.node.boot, sizeof(e.row.node.boot), "%llx",
		 (unsigned long long)n->registered);
	placer_on_event(p->placer, &e);
}

static void tell(struct sim_placer *p, enum coordinator_event_kind kind)
{
	placer_on_event(p->placer, &(struct coordinator_event){ .kind = kind });
}

/* Whoever was first keeps it, as long as it reaches etcd. */
static void elect(struct world *w, struct sim_placer *p)
{
	bool reaches = etcd_is_reached(w, p->n);
	bool holds = w->placer_boot == p->n->boot && w->now < w->placer_until;

	if (reaches && (holds || w->now >= w->placer_until)) {
		w->placer_boot = p->n->boot;
		w->placer_until = w->now + PLACER_SECONDS * SECOND;
		holds = true;
	}
	if (holds != p->elected)
		tell(p, holds ? COORDINATOR_PLACER_WON : COORDINATOR_PLACER_LOST);
	p->elected = holds;
}

void place_on_news(struct sim_node *n, const struct configuration *c)
{
	struct coordinator_news *news = calloc(1, sizeof(*news) + sizeof(news->news[0]));

	news->count = 1;
	news->news[0].config = *c;
	placer_on_news(n->placer->placer, news);
	free(news);
}

/* ---- the leader ---- */

static bool is_usable(const void *data, node_id node)
{
	const struct sim_placer *p = data;
	const struct sim_heart *h = &p->n->hearts[node.v];

	return !h->full && !h->stuck && node_ms(p->w, p->n) < h->heard_ms + 1000;
}

static bool is_deaf(const void *data, node_id node)
{
	const struct sim_placer *p = data;

	return replica_is_deaf(&p->n->r, node);
}

static void take_step(struct world *w, struct sim_node *n, struct place_step s)
{
	struct replica_input in = { .node = s.node };

	switch (s.kind) {
	case PLACE_NOTHING: return;
	case PLACE_TAKE_ON: in.kind = INPUT_TAKE_ON; break;
	case PLACE_LEAVE_OUT: in.kind = INPUT_LEAVE_OUT; break;
	case PLACE_HAND_OVER:
		in.kind = INPUT_HAND_OVER;
		w->hand_overs++;
		break;
	}
	if (n->r.swap.open || n->r.state == REPLICA_HANDING_OVER)
		return;
	if (s.kind == PLACE_LEAVE_OUT || is_usable(n->placer, s.node))
		node_step(w, n, &in);
}

static void rescue(struct world *w, struct sim_node *n, const struct place_order *o)
{
	struct place_rescue r = { &n->memory, o, is_usable, n->placer, is_deaf };

	place_lacks_much(&n->memory, replica_far_learner(&n->r));

	take_step(w, n, place_rescue(&n->r.config, &r));
}

/* As replication/partition/place_carry.c does. */
static void follow_order(struct world *w, struct sim_node *n, struct place_order o)
{
	for (unsigned i = 0; i < o.count; i++)
		if (configuration_has_member(&n->r.config, o.wanted[i].node) &&
		    verdicts_penalty(w, n, o.wanted[i].node) > verdicts_penalty(w, n, n->id))
			o.wanted[i].ready = false;
	o.is_learner_aside = verdicts_is_aside(w, n, n->r.config.learner);
	take_step(w, n, place_next(&n->r.config, &o));
}

static bool may_win(const void *data, node_id node)
{
	const struct sim_placer *p = data;

	return is_usable(data, node) && (p->n->hearts[node.v].verdict.reported.is_settled ||
					 mistake_active("unsettled-node-wins"));
}

/* As partition_hand_over_by_penalty() does. */
static void avoid_bad_links(struct world *w, struct sim_node *n)
{
	struct place_penalties view = { penalty_of, may_win, n->placer };
	node_id heir =
		place_better_leader(&n->r.config, (partition_id){ (uint16_t)w->seed }, &view);

	if (heir.v != 0 && n->r.state == REPLICA_LEADING)
		take_step(w, n, (struct place_step){ PLACE_HAND_OVER, heir });
}

void place_on_order(struct world *w, struct sim_node *n, const struct event *e)
{
	const struct configuration *c = &n->r.config;

	if (e->place.version != c->version || c->leader.v != n->id.v)
		return;
	if (replica_lacks_members(&n->r))
		rescue(w, n, &e->place);
	else if (n->rescued_at == 0 || w->now >= n->rescued_at + PLACE_RESCUED_MILLISECONDS * MS)
		follow_order(w, n, e->place);
}

/* People, and nodes that are about to stop. */
static void wish(struct world *w, struct sim_node *n)
{
	node_id other = { 1 + (uint32_t)sim_below(&w->random, w->node_count) };
	enum place_step_kind kind = per_mille(w, 600)   ? PLACE_HAND_OVER
				    : per_mille(w, 500) ? PLACE_LEAVE_OUT
							: PLACE_TAKE_ON;

	if (other.v != n->id.v)
		take_step(w, n, (struct place_step){ kind, other });
}

void place_hand_over(struct world *w)
{
	struct sim_node *n = &w->nodes[w->etcd.leader.v];

	if (n->up && n->paused_until <= w->now && w->etcd.follower_count > 0)
		take_step(w, n, (struct place_step){ PLACE_HAND_OVER, w->etcd.followers[0] });
}

void place_tick(struct world *w, struct sim_node *n)
{
	struct sim_placer *p = n->placer;
	const struct configuration *c = &n->r.config;

	for (unsigned i = 1; i <= w->node_count && etcd_is_reached(w, n); i++)
		tell_row(p, i);
	if (!p->listed && n->asked)
		tell(p, COORDINATOR_LISTED);
	p->listed = n->asked;
	elect(w, p);
	placer_tick(p->placer, node_ms(w, n));
	if (c->leader.v != n->id.v)
		return;
	avoid_bad_links(w, n);
	if (replica_lacks_members(&n->r)) {
		n->rescued_at = w->now;
		rescue(w, n, NULL);
	} else if (!w->calm && per_mille(w, w->restless))
		wish(w, n);
}

/* ---- life ---- */

void place_start(struct world *w, struct sim_node *n)
{
	struct sim_placer *p = calloc(1, sizeof(*p));
	struct placer_options o = {
		.self = n->id,
		.partitions = 1,
		.copies = 3,
		.gone_ms = GONE_SECONDS * 1000,
		.coordinator = &p->nobody,
		.silent_since_ms = silent_since,
		.leader_penalty = leader_penalty,
		.is_aside = is_aside,
		.send = send_order,
		.data = p,
	};

	p->w = w;
	p->n = n;
	p->placer = placer_new(&o);
	n->placer = p;
	n->memory = (struct place_memory){ 0 };
}

void place_stop(struct sim_node *n)
{
	if (n->placer == NULL)
		return;
	placer_free(&n->placer->placer);
	free(n->placer);
	n->placer = NULL;
}
