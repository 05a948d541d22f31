/* place.c: who holds a replica of what (G1 to G4, G6). First everyone keeps what was planned or is
 * held, then what is missing is given to those that have least, then what is too much at one node
 * goes to one that has too little, replicas first that are only planned yet. Among equal choices,
 * both steps prefer a set of nodes that other partitions have (G9). Between them, nodes that are
 * short of space give replicas away (G15). */
#include "replication/placement/place.h"

#include "replication/placement/place_private.h"
#include "storage/base/bisect.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <string.h>

bool place_wants(const struct place_wanted *w, node_id node)
{
	for (unsigned i = 0; i < w->count; i++)
		if (w->nodes[i].v == node.v)
			return true;
	return false;
}

bool place_wanted_eq(const struct place_wanted *a, const struct place_wanted *b)
{
	if (a->count != b->count)
		return false;
	for (unsigned i = 0; i < a->count; i++)
		if (a->nodes[i].v != b->nodes[i].v)
			return false;
	return true;
}

void place_wanted_add(struct place_wanted *w, node_id node)
{
	unsigned at = w->count++;

	assert(w->count <= PLACE_COPIES_MAX);
	for (; at > 1 && w->nodes[at - 1].v > node.v; at--)
		w->nodes[at] = w->nodes[at - 1];
	w->nodes[at] = node;
}

bool place_holds(const struct configuration *c, node_id node)
{
	return configuration_has_member(c, node) || (node.v != 0 && c->learner.v == node.v);
}

struct configuration place_initial(partition_id p, unsigned partitions, unsigned nodes,
				   unsigned copies)
{
	assert(p.v < partitions && nodes > 0 && copies <= PLACE_COPIES_MAX);
	unsigned first = partitions <= nodes ? p.v : p.v * nodes / partitions;
	struct configuration c = { .leader = { first + 1 } };

	for (unsigned i = 1; i < copies && i < nodes; i++)
		c.followers[c.follower_count++].v = (first + i) % nodes + 1;
	return c;
}

/* ---- nodes and zones ---- */

uint32_t place_spot_of(const struct place *a, node_id node)
{
	struct bisect b = bisect_all(a->spot_count);

	while (bisect_next(&b))
		bisect_go(&b, a->spots[b.at].id.v < node.v);
	return b.lo < a->spot_count && a->spots[b.lo].id.v == node.v ? (uint32_t)b.lo : NOBODY;
}

static bool is_usable(const struct place_node *n, bool gone_too)
{
	return n->state == NODE_MEMBER && (gone_too || !n->gone);
}

/* G1. True: there are enough for all copies. */
static bool find_spots(struct place *a, bool gone_too)
{
	a->spot_count = 0;
	for (unsigned i = 0; i < a->in->node_count; i++) {
		const struct place_node *n = &a->in->nodes[i];

		if (!is_usable(n, gone_too))
			continue;
		assert(a->spot_count == 0 || a->spots[a->spot_count - 1].id.v < n->id.v);
		a->spots[a->spot_count++] =
			(struct place_spot){ .id = n->id, .node = n, .seats = NOBODY };
	}
	return a->spot_count >= a->in->copies;
}

/* A zone has no number but the place of its first node. */
static void find_zones(struct place *a)
{
	for (unsigned i = 0; i < a->spot_count; i++) {
		unsigned k = 0;

		while (strcmp(a->spots[k].node->zone, a->spots[i].node->zone) != 0)
			k++;
		a->spots[i].zone = k < i ? a->spots[k].zone : a->zone_count++;
		a->zones[a->spots[i].zone].spots++;
	}
}

static unsigned at_most(unsigned n, unsigned max)
{
	return n < max ? n : max;
}

/* G3: the smallest number with which all copies have a place. */
static void bound_zones(struct place *a)
{
	for (unsigned each = 1;; each++) {
		unsigned room = 0;

		for (unsigned z = 0; z < a->zone_count; z++) {
			a->zones[z].per_partition = at_most(a->zones[z].spots, each);
			room += a->zones[z].per_partition;
		}
		if (room >= a->copies)
			return;
	}
}

/* ---- seats ---- */

struct place_seat *place_seats(const struct place *a, unsigned p)
{
	return &a->seats[p * PLACE_COPIES_MAX];
}

static unsigned in_zone(const struct place *a, unsigned p, unsigned zone)
{
	const struct place_seat *s = place_seats(a, p);
	unsigned n = 0;

	for (unsigned i = 0; i < PLACE_COPIES_MAX; i++)
		n += s[i].spot != NOBODY && a->spots[s[i].spot].zone == zone;
	return n;
}

bool place_sits_at(const struct place *a, unsigned p, uint32_t spot)
{
	const struct place_seat *s = place_seats(a, p);

	for (unsigned i = 0; i < PLACE_COPIES_MAX; i++)
		if (s[i].spot == spot)
			return true;
	return false;
}

static void sit(struct place *a, uint32_t seat, uint32_t spot)
{
	struct place_spot *n = &a->spots[spot];
	struct place_zone *z = &a->zones[n->zone];

	a->seats[seat] = (struct place_seat){ spot, n->seats, NOBODY };
	if (n->seats != NOBODY)
		a->seats[n->seats].previous = seat;
	n->seats = seat;
	ranking_raise(&a->loads, spot);
	place_charge(a, seat / PLACE_COPIES_MAX, spot, 1);
	replica_sets_toggle(&a->sets, seat / PLACE_COPIES_MAX, spot);
	z->open -= in_zone(a, seat / PLACE_COPIES_MAX, n->zone) == z->per_partition;
}

static void leave(struct place *a, uint32_t seat)
{
	struct place_seat *s = &a->seats[seat];
	struct place_spot *n = &a->spots[s->spot];
	struct place_zone *z = &a->zones[n->zone];

	z->open += in_zone(a, seat / PLACE_COPIES_MAX, n->zone) == z->per_partition;
	if (s->previous != NOBODY)
		a->seats[s->previous].next = s->next;
	else
		n->seats = s->next;
	if (s->next != NOBODY)
		a->seats[s->next].previous = s->previous;
	ranking_lower(&a->loads, s->spot);
	place_charge(a, seat / PLACE_COPIES_MAX, s->spot, -1);
	replica_sets_toggle(&a->sets, seat / PLACE_COPIES_MAX, s->spot);
	s->spot = NOBODY;
}

static unsigned seats_taken(const struct place *a, unsigned p)
{
	unsigned n = 0;

	for (unsigned i = 0; i < PLACE_COPIES_MAX; i++)
		n += place_seats(a, p)[i].spot != NOBODY;
	return n;
}

static bool may_sit(const struct place *a, unsigned p, uint32_t spot)
{
	unsigned z = a->spots[spot].zone;

	return !place_sits_at(a, p, spot) && in_zone(a, p, z) < a->zones[z].per_partition;
}

static void sit_somewhere(struct place *a, unsigned p, uint32_t spot)
{
	const struct place_seat *s = place_seats(a, p);
	unsigned i = 0;

	while (s[i].spot != NOBODY)
		i++;
	assert(i < a->copies);
	sit(a, p * PLACE_COPIES_MAX + i, spot);
}

/* ---- what stays (G6) ---- */

/* How much of a move it is to take a replica away. */
enum hold { HOLDS_NOTHING, HOLDS_LEARNER, HOLDS_FOLLOWER, HOLDS_LEADER };

static enum hold hold_of(const struct place *a, unsigned p, uint32_t spot)
{
	const struct configuration *c = &a->in->configs[p];
	node_id id = a->spots[spot].id;

	if (c->leader.v == id.v)
		return HOLDS_LEADER;
	if (c->learner.v == id.v)
		return HOLDS_LEARNER;
	return configuration_has_member(c, id) ? HOLDS_FOLLOWER : HOLDS_NOTHING;
}

/* G14. A node that returns with its copy needs no space. */
static bool has_space_for(const struct place *a, unsigned p, uint32_t spot)
{
	enum hold hold = hold_of(a, p, spot);

	if (a->spots[spot].node->is_scarce)
		return hold >= HOLDS_FOLLOWER;
	return hold != HOLDS_NOTHING || place_has_current_copy(a, p, spot) ||
	       place_fits(a, p, spot, MARGIN_NEEDED);
}

enum { CANDIDATES_MAX = PLACE_COPIES_MAX + FOLLOWERS_MAX + 2 };

struct candidates {
	unsigned count;
	uint32_t spots[CANDIDATES_MAX];
};

static void offer(const struct place *a, unsigned p, struct candidates *c, node_id node)
{
	uint32_t spot = place_spot_of(a, node);

	for (unsigned i = 0; i < c->count; i++)
		if (c->spots[i] == spot)
			return;
	if (spot != NOBODY && has_space_for(a, p, spot))
		c->spots[c->count++] = spot;
}

/* Who was planned; and who holds it, if nothing was planned, or not enough is left of that. */
static void find_candidates(const struct place *a, unsigned p, const struct place_wanted *before,
			    struct candidates *ret)
{
	const struct configuration *c = &a->in->configs[p];

	ret->count = 0;
	for (unsigned i = 0; i < before->count; i++)
		offer(a, p, ret, before->nodes[i]);
	if (ret->count >= a->copies)
		return;
	offer(a, p, ret, c->leader);
	for (unsigned i = 0; i < c->follower_count; i++)
		offer(a, p, ret, c->followers[i]);
	offer(a, p, ret, c->learner);
}

static bool breaks_zone(const struct place *a, const struct candidates *c, unsigned at)
{
	unsigned zone = a->spots[c->spots[at]].zone, n = 0;

	for (unsigned i = 0; i < c->count; i++)
		n += a->spots[c->spots[i]].zone == zone;
	return n > a->zones[zone].per_partition;
}

static bool is_too_much(const struct place *a, const struct candidates *c)
{
	for (unsigned i = 0; i < c->count; i++)
		if (breaks_zone(a, c, i))
			return true;
	return c->count > a->copies;
}

static bool is_short_of_space(const struct place *a, uint32_t spot)
{
	const struct place_node *n = a->spots[spot].node;

	return n->is_scarce || n->is_short;
}

/* Is x better dropped than y? */
static bool is_worse(const struct place *a, unsigned p, const struct candidates *c, unsigned x,
		     unsigned y)
{
	bool bx = breaks_zone(a, c, x), by = breaks_zone(a, c, y);
	enum hold hx = hold_of(a, p, c->spots[x]), hy = hold_of(a, p, c->spots[y]);
	unsigned lx = a->loads.value[c->spots[x]], ly = a->loads.value[c->spots[y]];

	if (bx != by)
		return bx;
	if (is_short_of_space(a, c->spots[x]) != is_short_of_space(a, c->spots[y]))
		return is_short_of_space(a, c->spots[x]);
	if (hx == HOLDS_LEADER || hy == HOLDS_LEADER || hx == HOLDS_NOTHING || hy == HOLDS_NOTHING)
		return hx < hy;
	return lx != ly ? lx > ly : hx < hy;
}

static void drop_worst(const struct place *a, unsigned p, struct candidates *c)
{
	unsigned worst = 0;

	for (unsigned i = 1; i < c->count; i++)
		if (is_worse(a, p, c, i, worst))
			worst = i;
	memmove(&c->spots[worst], &c->spots[worst + 1],
		(c->count - worst - 1) * sizeof(c->spots[0]));
	c->count--;
}

/* Where there is a choice, it is made when the loads without it are known. */
static void keep(struct place *a)
{
	for (unsigned turn = 0; turn < 2; turn++)
		for (unsigned p = 0; p < a->in->partitions; p++) {
			struct candidates c;

			if (a->in->configs[p].version == 0 || seats_taken(a, p) > 0)
				continue;
			find_candidates(a, p, &a->before[p], &c);
			if (turn == 0 && is_too_much(a, &c))
				continue;
			while (is_too_much(a, &c))
				drop_worst(a, p, &c);
			for (unsigned i = 0; i < c.count; i++)
				sit_somewhere(a, p, c.spots[i]);
		}
}

/* ---- what is missing (G2) ---- */

/* Where a replica may go, the best first. From CHOICE_TIGHT on, only a copy that is missing. */
enum choice {
	CHOICE_REGULAR,
	CHOICE_PLANNED, /* a holder from the previous plan, so that a move in progress continues */
	CHOICE_HOLDER,  /* keeps what one of the choices below has given it */
	CHOICE_DRAIN,   /* was short of space lately (G15), but the operator is waiting */
	CHOICE_TIGHT,   /* takes the space for a repair */
	CHOICE_OTHER_ZONE,
	CHOICE_OTHER_ZONE_TIGHT,
	CHOICE_ALL_SCARCE, /* returns to a partition whose leader is no better off (R4) */
	CHOICES,
};

static bool lacks_copy(const struct place *a, unsigned p)
{
	return a->in->configs[p].follower_count + 1 < a->copies;
}

static bool has_scarce_leader(const struct place *a, unsigned p)
{
	uint32_t leader = place_spot_of(a, a->in->configs[p].leader);

	return leader != NOBODY && a->spots[leader].node->is_scarce;
}

/* G15: a replica that can wait does not go to such a node, which would soon give it away. */
static bool was_short(const struct place *a, uint32_t spot)
{
	const struct disk_report *disk = a->spots[spot].node->disk;

	return disk != NULL && disk->was_short;
}

static bool has_draining_member(const struct place *a, unsigned p)
{
	for (unsigned i = 0; i < a->in->node_count; i++)
		if (a->in->nodes[i].state == NODE_DRAINING &&
		    configuration_has_member(&a->in->configs[p], a->in->nodes[i].id))
			return true;
	return false;
}

static bool is_choice(const struct place *a, unsigned p, uint32_t spot, enum choice choice)
{
	const struct place_node *n = a->spots[spot].node;
	bool is_holder = hold_of(a, p, spot) != HOLDS_NOTHING;
	bool may_wait = was_short(a, spot) && !is_holder && !lacks_copy(a, p);

	if (place_sits_at(a, p, spot))
		return false;
	switch (choice) {
	case CHOICE_REGULAR: return may_sit(a, p, spot) && !may_wait && has_space_for(a, p, spot);
	case CHOICE_PLANNED:
		return is_holder && place_wants(&a->before[p], n->id) && has_space_for(a, p, spot);
	case CHOICE_HOLDER: return is_holder && has_space_for(a, p, spot);
	case CHOICE_DRAIN:
		return may_wait && may_sit(a, p, spot) && has_space_for(a, p, spot) &&
		       has_draining_member(a, p);
	case CHOICE_TIGHT: return may_sit(a, p, spot) && place_fits(a, p, spot, MARGIN_SHORT);
	case CHOICE_OTHER_ZONE: return has_space_for(a, p, spot);
	case CHOICE_OTHER_ZONE_TIGHT: return place_fits(a, p, spot, MARGIN_SHORT);
	case CHOICE_ALL_SCARCE:
		return has_scarce_leader(a, p) &&
		       (n->disk == NULL || place_has_current_copy(a, p, spot));
	case CHOICES: break;
	}
	return false;
}

/* Returns the least loaded spot, unless another one below the fair load forms a more common set. */
static uint32_t choose(const struct place *a, unsigned p, enum choice choice)
{
	uint32_t best = NOBODY;
	unsigned most = 0, seen = 0;

	for (unsigned i = 0; i < a->spot_count; i++) {
		uint32_t spot = a->loads.order[i];

		if (best != NOBODY &&
		    (a->loads.value[spot] >= a->fair_load || seen++ == PLACE_SEARCH_MAX_STEPS))
			break;
		if (!is_choice(a, p, spot, choice))
			continue;
		unsigned same = replica_sets_count(&a->sets, p, NOBODY, spot);

		if (best == NOBODY || same > most) {
			best = spot;
			most = same;
		}
	}
	return best;
}

/* Only a lack of space leaves a seat empty, because bound_zones() allows for all copies. */
static void fill(struct place *a)
{
	for (unsigned p = 0; p < a->in->partitions; p++) {
		enum choice end = lacks_copy(a, p) ? CHOICES : CHOICE_TIGHT;

		for (enum choice choice = CHOICE_REGULAR; choice < end;) {
			if (a->in->configs[p].version == 0 || seats_taken(a, p) == a->copies)
				break;
			uint32_t spot = choose(a, p, choice);

			if (spot == NOBODY)
				choice++;
			else
				sit_somewhere(a, p, spot);
		}
	}
}

/* ---- what a disk cannot hold (G15) ---- */

static bool may_move(const struct place *a, unsigned p, uint32_t from, uint32_t to)
{
	if (a->spots[from].zone == a->spots[to].zone)
		return !place_sits_at(a, p, to);
	return may_sit(a, p, to);
}

/* Moves one seat of at least `least_bytes` to the least loaded spot that can take one. Returns what
 * that frees, or 0. */
static uint64_t shed_one(struct place *a, uint32_t from, uint64_t least_bytes)
{
	for (unsigned i = 0; i < a->spot_count; i++) {
		uint32_t to = a->loads.order[i];

		if (was_short(a, to) || !place_takes_bytes(a, to, a->smallest_bytes, MARGIN_NEEDED))
			continue;
		for (uint32_t s = a->spots[from].seats; s != NOBODY; s = a->seats[s].next) {
			unsigned p = s / PLACE_COPIES_MAX;

			if (!may_move(a, p, from, to) ||
			    place_local_bytes(a, p, from) < least_bytes ||
			    !place_fits(a, p, to, MARGIN_NEEDED))
				continue;
			leave(a, s);
			sit(a, s, to);
			return place_local_bytes(a, p, from);
		}
	}
	return 0;
}

static void shed_from(struct place *a, uint32_t from, uint64_t least_bytes)
{
	for (uint64_t excess = place_excess_bytes(a, from); excess > 0;) {
		uint64_t freed = shed_one(a, from, least_bytes);

		excess = freed == 0 || freed > excess ? 0 : excess - freed;
	}
}

/* Large partitions move first, so that fewer do. Tiny ones would free nothing. */
static void shed(struct place *a)
{
	for (uint32_t spot = 0; spot < a->spot_count; spot++) {
		shed_from(a, spot, a->mean_bytes / 2 + 1);
		shed_from(a, spot, a->mean_bytes / 16 + 1);
	}
}

/* ---- what is too much (G4) ---- */

/* What it means to move a seat. */
struct move {
	uint32_t seat;
	enum hold hold;
	unsigned joins, leaves; /* so many partitions have its new set, and its old one */
};

/* G6, then G9: a move should join a common set, and help to empty a rare one. */
static bool is_easier(const struct move *x, const struct move *y)
{
	if (x->hold != y->hold)
		return x->hold < y->hold;
	if ((x->joins > 0) != (y->joins > 0))
		return x->joins > 0;
	return x->leaves + y->joins < y->leaves + x->joins;
}

/* Saves counting the sets for most seats. */
static bool may_be_easier(const struct place *a, const struct move *x, const struct move *y)
{
	if (x->hold != y->hold)
		return x->hold < y->hold;
	return a->sets.hashes[x->seat / PLACE_COPIES_MAX] !=
	       a->sets.hashes[y->seat / PLACE_COPIES_MAX];
}

/* The seat at `from` that is moved with least trouble; NOBODY: none can be. Where there are very
 * many, a good one is good enough. */
static uint32_t easiest(const struct place *a, uint32_t from, uint32_t to)
{
	struct move best = { .seat = NOBODY };
	unsigned seen = 0;

	for (uint32_t s = a->spots[from].seats; s != NOBODY; s = a->seats[s].next) {
		unsigned p = s / PLACE_COPIES_MAX;
		struct move m = { .seat = s, .hold = hold_of(a, p, from) };

		if (best.seat != NOBODY && seen++ == PLACE_SEARCH_MAX_STEPS)
			break;
		if ((best.seat != NOBODY && !may_be_easier(a, &m, &best)) ||
		    !may_move(a, p, from, to) || !place_fits(a, p, to, MARGIN_BALANCE))
			continue;
		m.joins = replica_sets_count(&a->sets, p, from, to);
		m.leaves = replica_sets_count(&a->sets, p, NOBODY, NOBODY);
		if (best.seat == NOBODY || is_easier(&m, &best))
			best = m;
	}
	return best.seat;
}

/* Give `to` a replica of somebody who has at least two more. */
static bool relieve(struct place *a, uint32_t to)
{
	const struct ranking *r = &a->loads;
	unsigned zone = a->spots[to].zone;

	if (!place_takes_bytes(a, to, a->smallest_bytes, MARGIN_BALANCE))
		return false;
	for (unsigned i = r->count; i-- > 0;) {
		uint32_t from = r->order[i];

		if (r->value[from] < r->value[to] + 2)
			return false;
		if (a->spots[from].zone != zone && a->zones[zone].open == 0)
			continue;
		uint32_t seat = easiest(a, from, to);

		if (seat == NOBODY)
			continue;
		leave(a, seat);
		sit(a, seat, to);
		return true;
	}
	return false;
}

/* One pass, the poorest first. True: something was moved. Each move makes the sum of the squares of
 * the loads smaller, so this ends. */
static bool balance_once(struct place *a)
{
	bool moved = false;

	for (unsigned i = 0; i < a->spot_count; i++)
		a->spots[i].stuck = false;
	for (unsigned i = 0; i < a->spot_count;) {
		uint32_t to = a->loads.order[i];

		if (!a->spots[to].stuck && relieve(a, to)) {
			moved = true;
		} else {
			a->spots[to].stuck = true;
			i++;
		}
	}
	return moved;
}

/* ---- the whole ---- */

/* With equal weights, the loads are just the numbers of replicas. */
static void start_loads(struct place *a, unsigned known)
{
	unsigned largest = 0;

	ranking_init(&a->loads, a->spot_count, 2 * a->in->partitions);
	a->fair_load = known * a->copies / a->spot_count;
	if (!place_divide(a, known))
		return;
	for (unsigned i = 0; i < a->spot_count; i++)
		largest = a->spots[i].share > largest ? a->spots[i].share : largest;
	assert(largest <= known);
	for (unsigned i = 0; i < a->spot_count; i++)
		for (unsigned k = a->spots[i].share; k < largest; k++)
			ranking_raise(&a->loads, i);
	a->fair_load = largest;
}

static void plan_replicas(struct place *a, const struct place_wanted *before)
{
	unsigned seats = a->in->partitions * PLACE_COPIES_MAX, known = 0;

	a->seats = mem_zalloc(seats, sizeof(*a->seats));
	for (unsigned s = 0; s < seats; s++)
		a->seats[s].spot = NOBODY;
	for (unsigned p = 0; p < a->in->partitions; p++)
		known += a->in->configs[p].version != 0;
	for (unsigned z = 0; z < a->zone_count; z++)
		a->zones[z].open = known;
	start_loads(a, known);
	replica_sets_init(&a->sets, a->in->partitions);
	a->before = before;
	keep(a);
	fill(a);
	shed(a);
	while (balance_once(a))
		;
}

/* G5: takes the seats of full nodes out of the choice of leaders, if others remain. */
static void withhold_full(struct place *a, unsigned p, struct place_wanted *withheld)
{
	const struct place_seat *s = place_seats(a, p);
	bool has_other = false;

	for (unsigned i = 0; i < PLACE_COPIES_MAX; i++)
		has_other |= s[i].spot != NOBODY && !a->spots[s[i].spot].node->was_full;
	for (unsigned i = 0; has_other && i < PLACE_COPIES_MAX; i++)
		if (s[i].spot != NOBODY && a->spots[s[i].spot].node->was_full) {
			place_wanted_add(withheld, a->spots[s[i].spot].id);
			leave(a, p * PLACE_COPIES_MAX + i);
		}
}

/* G14: a member without a substitute stays, even on a node that is being drained. */
static void keep_irreplaceable(const struct place *a, unsigned p, struct place_wanted *w)
{
	const struct configuration *c = &a->in->configs[p];

	w->lacks_space = c->version != 0 && w->count < a->copies;
	for (unsigned i = 0; w->lacks_space && i <= c->follower_count; i++) {
		node_id member = i == 0 ? c->leader : c->followers[i - 1];

		if (w->count < a->copies && !place_wants(w, member))
			place_wanted_add(w, member);
	}
}

void place_open(struct place *a, const struct place_input *in)
{
	assert(in->copies >= 1 && in->copies <= PLACE_COPIES_MAX);
	*a = (struct place){ .in = in };
	a->spots = mem_zalloc(in->node_count, sizeof(*a->spots));
	a->zones = mem_zalloc(in->node_count, sizeof(*a->zones));
	if (!find_spots(a, false))
		(void)find_spots(a, true);
	a->copies = at_most(in->copies, a->spot_count);
	find_zones(a);
	bound_zones(a);
}

void place_make(struct place *a, struct place_wanted *plan)
{
	unsigned partitions = a->in->partitions;

	place_measure(a);
	if (a->copies == 0) {
		memset(plan, 0, partitions * sizeof(*plan));
		return;
	}
	struct place_wanted *withheld = mem_zalloc(partitions, sizeof(*withheld));

	plan_replicas(a, plan);
	for (unsigned p = 0; p < partitions; p++)
		withhold_full(a, p, &withheld[p]);
	place_leaders(a, plan);
	for (unsigned p = 0; p < partitions; p++) {
		for (unsigned i = 0; i < withheld[p].count; i++)
			place_wanted_add(&plan[p], withheld[p].nodes[i]);
		keep_irreplaceable(a, p, &plan[p]);
	}
	free(withheld);
}

void place_close(struct place *a)
{
	ranking_free(&a->loads);
	replica_sets_free(&a->sets);
	free(a->sizes);
	free(a->seats);
	free(a->zones);
	free(a->spots);
}

void place_plan(const struct place_input *in, struct place_wanted *plan)
{
	struct place a;

	place_open(&a, in);
	place_make(&a, plan);
	place_close(&a);
}
