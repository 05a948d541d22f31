#include "replication/placement/place_order.h"

#include "storage/base/err.h"

#include <assert.h>

/* ---- the wire form ---- */

size_t place_order_put(uint8_t out[static PLACE_ORDER_BYTES], const struct place_order *o)
{
	size_t at = 13;

	assert(o->count >= 1 && o->count <= PLACE_COPIES_MAX);
	be64_put(out, o->version);
	be32_put(out + 8, o->leader.v);
	out[12] = (uint8_t)o->count;
	for (unsigned i = 0; i < o->count; i++, at += 5) {
		be32_put(out + at, o->wanted[i].node.v);
		out[at + 4] = o->wanted[i].ready;
	}
	return at;
}

static bool wants(const struct place_order *o, node_id node)
{
	for (unsigned i = 0; i < o->count; i++)
		if (o->wanted[i].node.v == node.v)
			return true;
	return false;
}

int place_order_take(struct span bytes, struct place_order *ret)
{
	const uint8_t *at = (const uint8_t *)bytes.at;
	struct place_order o = { 0 };

	if (bytes.bytes < 13)
		return ERR_BAD_INPUT;
	unsigned count = at[12];
	if (count < 1 || count > PLACE_COPIES_MAX || bytes.bytes < 13 + (size_t)count * 5)
		return ERR_BAD_INPUT;
	o.version = be64_get(at);
	o.leader.v = be32_get(at + 8);
	for (at += 13; o.count < count; at += 5) {
		node_id node = { be32_get(at) };

		if (node.v == 0 || wants(&o, node) || at[4] > 1)
			return ERR_BAD_INPUT;
		o.wanted[o.count].node = node;
		o.wanted[o.count++].ready = at[4] == 1;
	}
	if (o.leader.v != 0 && !wants(&o, o.leader))
		return ERR_BAD_INPUT;
	*ret = o;
	return OK;
}

/* ---- what is to be done ---- */

/* Wanted, ready, and not a member yet: the first. 0: nobody. */
static node_id who_is_missing(const struct configuration *c, const struct place_order *o)
{
	for (unsigned i = 0; i < o->count; i++)
		if (o->wanted[i].ready && !configuration_has_member(c, o->wanted[i].node))
			return o->wanted[i].node;
	return (node_id){ 0 };
}

static bool is_ready(const struct place_order *o, node_id node)
{
	for (unsigned i = 0; i < o->count; i++)
		if (o->wanted[i].node.v == node.v)
			return o->wanted[i].ready;
	return false;
}

static bool is_complete(const struct configuration *c, const struct place_order *o)
{
	for (unsigned i = 0; i < o->count; i++)
		if (!configuration_has_member(c, o->wanted[i].node))
			return false;
	return true;
}

/* A follower that is not wanted; 0: there is none. */
static node_id who_is_too_much(const struct configuration *c, const struct place_order *o)
{
	for (unsigned i = 0; i < c->follower_count; i++)
		if (!wants(o, c->followers[i]))
			return c->followers[i];
	return (node_id){ 0 };
}

static struct place_step about_learner(const struct configuration *c, const struct place_order *o)
{
	bool wanted = wants(o, c->learner);

	if (!wanted || (!is_ready(o, c->learner) && who_is_missing(c, o).v != 0))
		return (struct place_step){ PLACE_LEAVE_OUT, c->learner };
	return (struct place_step){ .kind = PLACE_NOTHING };
}

static bool can_lead(const struct configuration *c, const struct place_order *o, node_id node)
{
	return configuration_has_member(c, node) && is_ready(o, node);
}

/* Returns the follower that should lead, or 0. A leader that only remains to be removed does not
 * wait for the planned one. */
static node_id choose_successor(const struct configuration *c, const struct place_order *o)
{
	if (o->leader.v == 0 || o->leader.v == c->leader.v)
		return (node_id){ 0 };
	if (can_lead(c, o, o->leader))
		return o->leader;
	for (unsigned i = 0; !wants(o, c->leader) && is_complete(c, o) && i < o->count; i++)
		if (can_lead(c, o, o->wanted[i].node))
			return o->wanted[i].node;
	return (node_id){ 0 };
}

struct place_step place_next(const struct configuration *c, const struct place_order *o)
{
	node_id missing = who_is_missing(c, o), spare = who_is_too_much(c, o);
	bool room = c->follower_count < FOLLOWERS_MAX;

	if (c->learner.v != 0) {
		struct place_step step = about_learner(c, o);

		if (step.kind != PLACE_NOTHING || !o->is_learner_aside)
			return step;
	} else if (missing.v != 0 && room) {
		return (struct place_step){ PLACE_TAKE_ON, missing };
	} else if (spare.v != 0 && (is_complete(c, o) || (missing.v != 0 && !room))) {
		return (struct place_step){ PLACE_LEAVE_OUT, spare };
	}
	node_id successor = choose_successor(c, o);

	return (struct place_step){ successor.v != 0 ? PLACE_HAND_OVER : PLACE_NOTHING, successor };
}

/* ---- penalties ---- */

node_id place_better_leader(const struct configuration *c, partition_id p,
			    const struct place_penalties *view)
{
	unsigned lowest = view->penalty(view->data, c->leader);
	node_id best = { 0 };

	for (unsigned i = 0; lowest > 0 && i < c->follower_count; i++) {
		node_id node = c->followers[(i + p.v) % c->follower_count];
		unsigned penalty = view->penalty(view->data, node);

		if (penalty < lowest && view->may_win(view->data, node)) {
			lowest = penalty;
			best = node;
		}
	}
	return best;
}

/* ---- too few members ---- */

/* The place of a node, or of who was a member longest ago. */
static unsigned place_in(const struct place_memory *m, node_id node)
{
	unsigned oldest = 0;

	for (unsigned i = 0; i < PLACE_MEMORY_MAX; i++) {
		if (m->members[i].node.v == node.v)
			return i;
		if (m->members[i].version < m->members[oldest].version)
			oldest = i;
	}
	return oldest;
}

/* As a member, or as one that was left out since: that changes nothing about what it lacks. */
static void remember(struct place_memory *m, node_id node, uint64_t version, bool member)
{
	unsigned at = place_in(m, node);
	bool known = m->members[at].node.v == node.v;

	if (m->members[at].version >= version)
		return;
	m->members[at].lacks_much = known && !member && m->members[at].lacks_much;
	m->members[at].node = node;
	m->members[at].version = version;
}

void place_remember(struct place_memory *m, const struct configuration *c)
{
	if (c->version <= m->version)
		return;
	m->version = c->version;
	for (unsigned i = 0; i < c->former_count; i++)
		remember(m, c->former[i].node, c->former[i].version, false);
	remember(m, c->leader, c->version, true);
	for (unsigned i = 0; i < c->follower_count; i++)
		remember(m, c->followers[i], c->version, true);
}

void place_lacks_much(struct place_memory *m, node_id node)
{
	unsigned at = place_in(m, node);

	if (node.v != 0 && m->members[at].node.v == node.v)
		m->members[at].lacks_much = true;
}

uint64_t place_was_member(const struct place_memory *m, node_id node)
{
	unsigned at = place_in(m, node);
	bool known = node.v != 0 && m->members[at].node.v == node.v;

	return known && !m->members[at].lacks_much ? m->members[at].version : 0;
}

static bool may_join(const struct configuration *c, const struct place_rescue *r, node_id node)
{
	return node.v != 0 && !configuration_has_member(c, node) && r->is_usable(r->data, node) &&
	       (r->is_deaf == NULL || !r->is_deaf(r->data, node));
}

/* The learner stays, unless another one lacks less. */
static node_id former_member(const struct configuration *c, const struct place_rescue *r)
{
	const struct place_memory *m = r->memory;
	node_id best = { 0 };

	if (may_join(c, r, c->learner) && place_was_member(m, c->learner) > 0)
		best = c->learner;
	for (unsigned i = 0; i < PLACE_MEMORY_MAX; i++)
		if (place_was_member(m, m->members[i].node) > place_was_member(m, best) &&
		    may_join(c, r, m->members[i].node))
			best = m->members[i].node;
	return best;
}

static node_id wanted_node(const struct configuration *c, const struct place_rescue *r)
{
	if (may_join(c, r, c->learner))
		return c->learner;
	for (unsigned i = 0; r->order != NULL && i < r->order->count; i++)
		if (r->order->wanted[i].ready && may_join(c, r, r->order->wanted[i].node))
			return r->order->wanted[i].node;
	return (node_id){ 0 };
}

/* It lacks much, and is there. */
static node_id any_member(const struct configuration *c, const struct place_rescue *r)
{
	for (unsigned i = 0; i < PLACE_MEMORY_MAX; i++)
		if (may_join(c, r, r->memory->members[i].node))
			return r->memory->members[i].node;
	return (node_id){ 0 };
}

static node_id who_joins(const struct configuration *c, const struct place_rescue *r)
{
	node_id node = former_member(c, r);

	if (node.v == 0)
		node = wanted_node(c, r);
	return node.v != 0 ? node : any_member(c, r);
}

struct place_step place_rescue(const struct configuration *c, const struct place_rescue *r)
{
	struct place_rescue anybody = *r;
	node_id node = who_joins(c, r);

	anybody.is_deaf = NULL;
	if (node.v == 0) /* who was deaf may hear again */
		node = who_joins(c, &anybody);
	if (node.v == 0 || node.v == c->learner.v)
		return (struct place_step){ .kind = PLACE_NOTHING };
	return (struct place_step){ PLACE_TAKE_ON, node };
}
