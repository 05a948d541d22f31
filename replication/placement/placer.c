/* placer.c: what is known of nodes and partitions; the plan; the orders.
 *
 * A plan is made when a node or its disk has changed, at most once a second. In each tick the
 * placer looks through the partitions that are not as planned, and sends orders to their leaders,
 * as long as not too many move at a time. What came of an order stands in the news, so the next one
 * follows within a tick. An order of which nothing comes is repeated, more and more rarely. */
#include "replication/placement/placer.h"

#include "replication/placement/placer_private.h"
#include "storage/base/bisect.h"
#include "storage/base/logfmt.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <string.h>

enum {
	BACK_FOR_GOOD_MILLISECONDS = 2 * HEARTBEAT_SILENT_MILLISECONDS,
	REPEATS_MAX_DOUBLED = 3,
	TOLD_MAX_PER_TICK = 1000, /* nodes that hear of an order, together */
};

struct placer *placer_new(const struct placer_options *o)
{
	struct placer *p = mem_zalloc(1, sizeof(*p));

	p->options = *o;
	if (p->options.gone_ms == 0)
		p->options.gone_ms = (uint64_t)NODE_GONE_SECONDS * 1000;
	p->configs = mem_zalloc(o->partitions, sizeof(*p->configs));
	p->plan = mem_zalloc(o->partitions, sizeof(*p->plan));
	p->progress = mem_zalloc(o->partitions, sizeof(*p->progress));
	return p;
}

void placer_free(struct placer **pp)
{
	struct placer *p = *pp;

	if (p == NULL)
		return;
	placer_wish_end_all(p);
	for (unsigned i = 0; i < p->node_count; i++)
		free(p->nodes[i].disk);
	free(p->nodes);
	free(p->configs);
	free(p->plan);
	free(p->progress);
	free(p);
	*pp = NULL;
}

/* ---- nodes ---- */

static unsigned rank_of(const struct placer *p, node_id id)
{
	struct bisect b = bisect_all(p->node_count);

	while (bisect_next(&b))
		bisect_go(&b, p->nodes[b.at].row.id.v < id.v);
	return (unsigned)b.lo;
}

struct known_node *placer_find(const struct placer *p, node_id id)
{
	unsigned i = rank_of(p, id);

	return i < p->node_count && p->nodes[i].row.id.v == id.v ? &p->nodes[i] : NULL;
}

static bool is_self(const struct placer *p, const struct known_node *n)
{
	return n->row.id.v == p->options.self.v;
}

static uint64_t silent_ms(const struct placer *p, const struct known_node *n)
{
	uint64_t since = p->options.silent_since_ms(p->options.data, n->row.id);

	return is_self(p, n) || since > p->now_ms ? 0 : p->now_ms - since;
}

bool placer_is_here(const struct placer *p, const struct known_node *n)
{
	return n->row.state != NODE_REMOVED && n->row.boot[0] != '\0' &&
	       silent_ms(p, n) < HEARTBEAT_SILENT_MILLISECONDS;
}

/* G10: the plan treats such a node as absent. */
static bool is_impaired(const struct placer *p, const struct known_node *n)
{
	return p->options.is_impaired != NULL && p->options.is_impaired(p->options.data, n->row.id);
}

/* The heartbeats forget a silence when this node itself was late; that does not bring anybody
 * back. Who is back stays so for a while, or has registered as a new incarnation. */
static void look_at(struct placer *p, struct known_node *n)
{
	bool was_gone = n->gone;

	if (n->boot_ms == 0)
		n->boot_ms = p->now_ms;
	if (!placer_is_here(p, n) || is_impaired(p, n)) {
		n->back_ms = 0;
		if (n->away_ms == 0)
			n->away_ms = p->now_ms;
	} else {
		if (n->back_ms == 0)
			n->back_ms = p->now_ms;
		if (n->anew || p->now_ms >= n->back_ms + BACK_FOR_GOOD_MILLISECONDS)
			n->away_ms = 0;
		n->anew = false;
	}
	n->gone = n->away_ms != 0 &&
		  (p->now_ms >= n->away_ms + p->options.gone_ms || placer_is_replaced(p, n));
	if (n->gone == was_gone)
		return;
	p->stale = true;
	if (p->elected && n->gone && n->row.state != NODE_REMOVED)
		log_warn(placer_is_here(p, n)
				 ? "a node's lanes stay blocked; re-replicating its partitions"
				 : "node presumed dead; re-replicating its partitions",
			 LOG_U64("gone-node", n->row.id.v));
}

static bool means_the_same(const struct node_row *a, const struct node_row *b)
{
	return a->state == b->state && strcmp(a->zone, b->zone) == 0 &&
	       a->disk_bytes == b->disk_bytes && a->weight_bytes == b->weight_bytes &&
	       (a->boot[0] == '\0') == (b->boot[0] == '\0');
}

static void on_meta(struct placer *p, const struct coordinator_row *row, bool written)
{
	if (written && row->revision <= p->meta_revision)
		return;
	if (p->meta.by_size != row->meta.by_size)
		p->stale = true;
	p->meta = row->meta;
	p->meta_revision = row->revision;
}

static void on_node(struct placer *p, const struct coordinator_row *row, bool written)
{
	unsigned at = rank_of(p, row->node.id);
	struct known_node *n = placer_find(p, row->node.id);

	if (row->revision == 0 || row->node.id.v == 0)
		return;
	if (n == NULL) {
		p->nodes = mem_resize(p->nodes, p->node_count + 1, sizeof(*p->nodes));
		n = &p->nodes[at];
		memmove(n + 1, n, (p->node_count - at) * sizeof(*n));
		p->node_count++;
		*n = (struct known_node){ .revision = 0 };
	}
	if (written && row->revision <= n->revision)
		return;
	if (n->revision == 0 || !means_the_same(&n->row, &row->node))
		p->stale = true;
	if (strcmp(n->row.boot, row->node.boot) != 0) {
		n->anew = true;
		n->boot_ms = n->next_report_ms = n->first_revision = 0;
	}
	if (n->first_revision == 0 || row->revision < n->first_revision)
		n->first_revision = row->revision;
	n->row = row->node;
	n->revision = row->revision;
}

/* ---- what the coordinator tells ---- */

/* Rows are told in their order; their revisions begin anew when etcd was made anew. What answers a
 * write of ours may be older than what was told. */
static void on_row(struct placer *p, const struct coordinator_row *row, bool written)
{
	switch (row->kind) {
	case COORDINATOR_ROW_META: on_meta(p, row, written); return;
	case COORDINATOR_ROW_NODE: on_node(p, row, written); return;
	case COORDINATOR_ROW_PARTITION: return; /* those are news */
	}
}

void placer_on_news(struct placer *p, const struct coordinator_news *n)
{
	for (size_t i = 0; i < n->count; i++) {
		const struct configuration *c = &n->news[i].config;
		unsigned id = n->news[i].partition.v;

		if (id >= p->options.partitions || c->version <= p->configs[id].version)
			continue;
		if (p->configs[id].version == 0)
			p->stale = true;
		else if (p->configs[id].leader.v != c->leader.v)
			p->progress[id].led_ms = p->now_ms;
		p->configs[id] = *c;
	}
}

/* What another placer had in mind is not known; the configurations show what it had begun. */
static void on_elected(struct placer *p)
{
	p->elected = true;
	p->stale = true;
	p->planned_ms = 0;
	memset(p->plan, 0, p->options.partitions * sizeof(*p->plan));
	log_info("this node now decides on the placement of partitions");
}

void placer_on_event(struct placer *p, const struct coordinator_event *e)
{
	switch (e->kind) {
	case COORDINATOR_ROW: on_row(p, &e->row, false); return;
	case COORDINATOR_WRITTEN:
	case COORDINATOR_NOT_WRITTEN:
		on_row(p, &e->row, true);
		placer_wish_settle(p, e);
		return;
	case COORDINATOR_LISTED: p->complete = true; return;
	case COORDINATOR_PLACER_WON: on_elected(p); return;
	case COORDINATOR_PLACER_LOST: p->elected = false; return;
	case COORDINATOR_HEALTH:
	case COORDINATOR_REGISTERED:
	case COORDINATOR_UNREGISTERED:
	case COORDINATOR_CLONED:
	case COORDINATOR_BAD_ROW: return;
	}
}

/* ---- the plan ---- */

static bool is_named(const struct placer *p, node_id id)
{
	for (unsigned i = 0; i < p->options.partitions; i++)
		if (place_holds(&p->configs[i], id))
			return true;
	return false;
}

/* A row without an incarnation is a promise; the cluster is made with such rows, and then they are
 * named. */
static enum node_state state_of(const struct placer *p, const struct known_node *n)
{
	if (n->row.state == NODE_MEMBER && n->row.boot[0] == '\0' && !is_named(p, n->row.id))
		return NODE_REMOVED;
	return n->row.state;
}

struct place_node placer_describe(const struct placer *p, const struct known_node *n)
{
	return (struct place_node){ .id = n->row.id,
				    .zone = n->row.zone,
				    .state = state_of(p, n),
				    .gone = n->gone,
				    .is_scarce = n->is_scarce,
				    .is_short = n->is_short,
				    .was_full = n->was_full,
				    .is_unmeasured = n->is_unmeasured,
				    .weight = placer_weight_of(&n->row, n->disk),
				    .disk = n->disk };
}

static void make_plan(struct placer *p)
{
	struct place_node *nodes = mem_zalloc(p->node_count, sizeof(*nodes));
	struct place_input in = {
		.nodes = nodes,
		.node_count = p->node_count,
		.configs = p->configs,
		.partitions = p->options.partitions,
		.copies = p->options.copies,
		.loops = p->options.loops,
		.by_weight = p->meta.by_size,
	};

	for (unsigned i = 0; i < p->node_count; i++)
		nodes[i] = placer_describe(p, &p->nodes[i]);
	place_plan(&in, p->plan);
	free(nodes);
	p->stale = p->has_new_reports = false;
	p->planned_ms = p->now_ms;
}

/* ---- orders ---- */

/* G12: the planned leader would only hand the partition back. */
static bool is_held_by_penalty(const struct placer *p, unsigned id)
{
	const struct placer_options *o = &p->options;
	node_id leader = p->configs[id].leader;

	return o->leader_penalty != NULL && place_wants(&p->plan[id], leader) &&
	       o->leader_penalty(o->data, p->plan[id].nodes[0]) >
		       o->leader_penalty(o->data, leader);
}

/* A leader that came by a takeover may rest, unless it is not wanted at all: whoever was to lead
 * has just failed, or has given it away. */
static node_id leader_now(const struct placer *p, unsigned id)
{
	const struct progress *g = &p->progress[id];
	bool rests = g->led_ms != 0 && p->now_ms < g->led_ms + PLACER_LEADER_REST_MILLISECONDS;

	if ((rests && place_wants(&p->plan[id], p->configs[id].leader)) ||
	    is_held_by_penalty(p, id))
		return (node_id){ 0 };
	return p->plan[id].nodes[0];
}

bool placer_is_aside(const struct placer *p, node_id node)
{
	return p->options.is_aside != NULL && p->options.is_aside(p->options.data, node);
}

/* R24: nothing is being copied to such a learner, so it must not hold up the moves of others. */
static bool has_learner_aside(const struct placer *p, unsigned id)
{
	node_id learner = p->configs[id].learner;

	return learner.v != 0 && placer_is_aside(p, learner);
}

bool placer_has_other_learners(const struct placer *p)
{
	for (unsigned id = 0; id < p->options.partitions; id++) {
		const struct known_node *n = placer_find(p, p->configs[id].learner);

		if (n != NULL && !is_self(p, n) && placer_is_here(p, n) &&
		    !has_learner_aside(p, id))
			return true;
	}
	return false;
}

static void make_order(const struct placer *p, unsigned id, struct place_order *o)
{
	const struct place_wanted *w = &p->plan[id];

	*o = (struct place_order){ .version = p->configs[id].version, .count = w->count };
	o->leader = leader_now(p, id);
	o->is_learner_aside = has_learner_aside(p, id);
	for (unsigned i = 0; i < w->count; i++) {
		const struct known_node *n = placer_find(p, w->nodes[i]);

		o->wanted[i].node = w->nodes[i];
		o->wanted[i].ready = n != NULL && n->away_ms == 0 && placer_is_here(p, n) &&
				     (!n->is_unmeasured || place_holds(&p->configs[id], n->row.id));
	}
}

/* What moves in one tick. */
struct traffic {
	unsigned all, all_max;
	unsigned orders, orders_max; /* of this tick */
	unsigned *to;                /* by rank of the node */
};

static void count_one(const struct placer *p, struct traffic *t, node_id learner)
{
	unsigned at = rank_of(p, learner);

	t->all++;
	if (learner.v != 0 && at < p->node_count)
		t->to[at]++;
}

/* Each node copies for others, so with more of them more moves at a time. But each order is a swap
 * or two, and etcd tells each node of every swap. PLACER_MOVING_MAX_PARTITIONS is for small
 * clusters: in larger ones as many partitions move as there are nodes. */
static void bound_traffic(const struct placer *p, struct traffic *t)
{
	unsigned here = 1;

	for (unsigned i = 0; i < p->node_count; i++)
		here += placer_is_here(p, &p->nodes[i]);
	t->all_max = here > PLACER_MOVING_MAX_PARTITIONS ? here : PLACER_MOVING_MAX_PARTITIONS;
	t->orders_max = 1 + TOLD_MAX_PER_TICK / here;
}

static bool may_pass(const struct placer *p, const struct traffic *t, struct place_step s)
{
	if (t->all >= t->all_max)
		return false;
	return s.kind != PLACE_TAKE_ON || t->to[rank_of(p, s.node)] < PLACER_MOVING_MAX_PER_LEARNER;
}

/* An order is under way, and its outcome should be seen soon. */
static bool is_under_way(const struct placer *p, unsigned id)
{
	const struct progress *g = &p->progress[id];

	return g->version == p->configs[id].version && g->version != 0 &&
	       p->now_ms < g->ordered_ms + PLACER_REPEAT_MILLISECONDS;
}

static bool must_wait(const struct placer *p, unsigned id)
{
	const struct progress *g = &p->progress[id];
	unsigned doublings = g->repeats < REPEATS_MAX_DOUBLED ? g->repeats : REPEATS_MAX_DOUBLED;

	return g->version == p->configs[id].version && g->version != 0 &&
	       p->now_ms < g->ordered_ms + ((uint64_t)PLACER_REPEAT_MILLISECONDS << doublings);
}

static bool leader_is_here(const struct placer *p, unsigned id)
{
	const struct known_node *n = placer_find(p, p->configs[id].leader);

	return n != NULL && placer_is_here(p, n);
}

static void send_order(struct placer *p, unsigned id, const struct place_order *o)
{
	struct progress *g = &p->progress[id];

	g->repeats = g->version == o->version ? g->repeats + 1 : 0;
	g->version = o->version;
	g->ordered_ms = p->now_ms;
	p->options.send(p->options.data, p->configs[id].leader, (partition_id){ (uint16_t)id }, o);
}

static bool is_as_planned(const struct placer *p, unsigned id)
{
	const struct configuration *c = &p->configs[id];
	const struct place_wanted *w = &p->plan[id];
	bool all = c->follower_count + 1 == w->count && c->learner.v == 0;

	for (unsigned i = 0; i < w->count; i++)
		all = all && configuration_has_member(c, w->nodes[i]);
	return all;
}

static bool has_work(const struct placer *p, unsigned id)
{
	if (p->configs[id].version == 0 || p->plan[id].count == 0)
		return false;
	return !is_as_planned(p, id) || p->configs[id].leader.v != p->plan[id].nodes[0].v;
}

static void count_moving(const struct placer *p, struct traffic *t)
{
	for (unsigned id = 0; id < p->options.partitions; id++) {
		struct place_order o;

		if (!has_work(p, id) || has_learner_aside(p, id))
			continue;
		if (p->configs[id].learner.v != 0) {
			count_one(p, t, p->configs[id].learner);
		} else if (is_under_way(p, id)) {
			make_order(p, id, &o);
			struct place_step s = place_next(&p->configs[id], &o);

			count_one(p, t, s.kind == PLACE_TAKE_ON ? s.node : (node_id){ 0 });
		}
	}
}

/* The next step of one partition, if it is its turn. What makes room is not counted. */
static void order_one(struct placer *p, unsigned id, struct traffic *t)
{
	struct place_order o;

	if (t->orders >= t->orders_max || !has_work(p, id) || must_wait(p, id) ||
	    !leader_is_here(p, id))
		return;
	make_order(p, id, &o);
	struct place_step s = place_next(&p->configs[id], &o);
	bool frees = p->configs[id].learner.v != 0;

	if (s.kind == PLACE_NOTHING || (!frees && !may_pass(p, t, s)))
		return;
	if (!frees)
		count_one(p, t, s.kind == PLACE_TAKE_ON ? s.node : (node_id){ 0 });
	t->orders++;
	send_order(p, id, &o);
}

/* From another partition each time, so that those of which nothing comes hold nobody up. */
static void order_all(struct placer *p)
{
	struct traffic t = { .to = mem_zalloc(p->node_count + 1, sizeof(*t.to)) };
	unsigned partitions = p->options.partitions;

	bound_traffic(p, &t);
	count_moving(p, &t);
	for (unsigned i = 0; i < partitions; i++)
		order_one(p, (p->first + i) % partitions, &t);
	p->first = (p->first + t.all_max) % partitions;
	free(t.to);
}

void placer_tick(struct placer *p, uint64_t now_ms)
{
	p->now_ms = now_ms;
	if (p->first_tick_ms == 0)
		p->first_tick_ms = now_ms;
	for (unsigned i = 0; i < p->node_count; i++)
		look_at(p, &p->nodes[i]);
	placer_wish_tick(p);
	placer_disks_tick(p);
	if (!p->elected || !p->complete)
		return;
	if (p->stale && !placer_awaits_reports(p) &&
	    (p->planned_ms == 0 || now_ms >= p->planned_ms + PLACER_PLAN_MILLISECONDS))
		make_plan(p);
	order_all(p);
	placer_remove_replaced(p);
}

/* ---- for people ---- */

void placer_figures(const struct placer *p, struct placer_figures *ret)
{
	*ret = (struct placer_figures){ .is_placer = p->elected, .complete = p->complete };
	for (unsigned id = 0; id < p->options.partitions; id++) {
		bool planned = p->elected && p->configs[id].version != 0 && p->plan[id].count != 0;

		ret->partitions += p->configs[id].version != 0;
		ret->moving += p->configs[id].learner.v != 0 && !has_learner_aside(p, id);
		if (planned && !is_as_planned(p, id))
			ret->unfinished++;
		else if (planned && p->configs[id].leader.v != p->plan[id].nodes[0].v &&
			 !is_held_by_penalty(p, id))
			ret->led_elsewhere++;
	}
}

/* Who has no row is counted behind the others. */
static struct placer_node *node_in(const struct placer *p, node_id id, struct placer_node *nodes)
{
	unsigned at = rank_of(p, id);

	return at < p->node_count && p->nodes[at].row.id.v == id.v ? &nodes[at]
								   : &nodes[p->node_count];
}

static void count_config(const struct placer *p, const struct configuration *c,
			 struct placer_node *nodes)
{
	node_in(p, c->leader, nodes)->leads++;
	node_in(p, c->leader, nodes)->replicas++;
	for (unsigned i = 0; i < c->follower_count; i++)
		node_in(p, c->followers[i], nodes)->replicas++;
	node_in(p, c->learner, nodes)->learns++;
}

unsigned placer_nodes(const struct placer *p, struct placer_node **ret)
{
	struct placer_node *nodes = mem_zalloc(p->node_count + 1, sizeof(*nodes));

	for (unsigned i = 0; i < p->node_count; i++) {
		nodes[i].row = p->nodes[i].row;
		nodes[i].silent_ms = silent_ms(p, &p->nodes[i]);
		nodes[i].known_ms = p->nodes[i].boot_ms == 0 ? 0 : p->now_ms - p->nodes[i].boot_ms;
		nodes[i].is_replaced = placer_is_replaced(p, &p->nodes[i]);
		nodes[i].here = placer_is_here(p, &p->nodes[i]);
	}
	for (unsigned id = 0; id < p->options.partitions; id++)
		count_config(p, &p->configs[id], nodes);
	*ret = nodes;
	return p->node_count;
}

void placer_describe_unlisted(const struct placer *p, struct placer_node *node)
{
	const struct known_node n = { .row = node->row };

	node->here = is_self(p, &n) || placer_is_here(p, &n);
	node->silent_ms = silent_ms(p, &n);
	node->known_ms = p->now_ms - p->first_tick_ms;
}

const struct configuration *placer_config(const struct placer *p, partition_id id)
{
	assert(id.v < p->options.partitions);
	return &p->configs[id.v];
}
