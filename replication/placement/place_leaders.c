/* place_leaders.c: who of its replicas leads a partition (G5, G6). Everyone keeps what was planned
 * for it, or what it leads; then whoever leads too much gives a partition to a replica that leads
 * at least two less, if need be through others: to one that then gives away another. */
#include "replication/placement/place_private.h"
#include "storage/base/limits.h"
#include "storage/base/mem.h"

#include <string.h>

struct leaders {
	const struct place *a;
	uint32_t *leader;      /* of each partition: a spot, or NOBODY */
	uint32_t *next;        /* partition led by the same spot */
	uint32_t *previous;    /* ... */
	uint32_t *led;         /* by each spot: the first */
	struct ranking counts; /* spots by leaderships */
	uint32_t *queue;       /* of one search */
	uint32_t *came_by;     /* ... to each spot: the partition that would go to it */
	uint64_t work;         /* that is left */
};

static void give(struct leaders *l, unsigned p, uint32_t spot)
{
	l->leader[p] = spot;
	l->next[p] = l->led[spot];
	l->previous[p] = NOBODY;
	if (l->led[spot] != NOBODY)
		l->previous[l->led[spot]] = p;
	l->led[spot] = p;
	ranking_raise(&l->counts, spot);
}

static void take(struct leaders *l, unsigned p)
{
	if (l->previous[p] != NOBODY)
		l->next[l->previous[p]] = l->next[p];
	else
		l->led[l->leader[p]] = l->next[p];
	if (l->next[p] != NOBODY)
		l->previous[l->next[p]] = l->previous[p];
	ranking_lower(&l->counts, l->leader[p]);
}

/* ---- what stays ---- */

static bool give_to(struct leaders *l, unsigned p, node_id node)
{
	uint32_t spot = place_spot_of(l->a, node);
	const struct place_seat *s = place_seats(l->a, p);

	for (unsigned i = 0; spot != NOBODY && i < PLACE_COPIES_MAX; i++)
		if (s[i].spot == spot) {
			give(l, p, spot);
			return true;
		}
	return false;
}

static void give_to_least(struct leaders *l, unsigned p)
{
	const struct place_seat *s = place_seats(l->a, p);
	uint32_t least = NOBODY;

	for (unsigned i = 0; i < PLACE_COPIES_MAX; i++)
		if (s[i].spot != NOBODY &&
		    (least == NOBODY || l->counts.value[s[i].spot] < l->counts.value[least]))
			least = s[i].spot;
	if (least != NOBODY)
		give(l, p, least);
}

static void keep(struct leaders *l, const struct place_wanted *before)
{
	unsigned partitions = l->a->in->partitions;

	for (unsigned p = 0; p < partitions; p++) {
		const struct configuration *c = &l->a->in->configs[p];

		l->leader[p] = NOBODY;
		if (c->version == 0 || (before[p].count > 0 && give_to(l, p, before[p].nodes[0])))
			continue;
		(void)give_to(l, p, c->leader);
	}
	for (unsigned p = 0; p < partitions; p++)
		if (l->a->in->configs[p].version != 0 && l->leader[p] == NOBODY)
			give_to_least(l, p);
}

/* ---- balance ---- */

/* The replica of p that leads least; NOBODY: none at least two less than `from`. */
static uint32_t heir(const struct leaders *l, unsigned p, uint32_t from)
{
	const struct place_seat *s = place_seats(l->a, p);
	unsigned least = l->counts.value[from] - 1;
	uint32_t best = NOBODY;

	for (unsigned i = 0; i < PLACE_COPIES_MAX; i++)
		if (s[i].spot != NOBODY && l->counts.value[s[i].spot] < least) {
			best = s[i].spot;
			least = l->counts.value[best];
		}
	return best;
}

/* One partition from `from` to a replica of it; one that `from` only should lead, and does not, is
 * the best. */
static bool give_away(struct leaders *l, uint32_t from)
{
	uint32_t best = NOBODY, to = NOBODY;
	unsigned seen = 0;

	for (uint32_t p = l->led[from]; p != NOBODY; p = l->next[p]) {
		uint32_t h = heir(l, p, from);
		bool leads = l->a->in->configs[p].leader.v == l->a->spots[from].id.v;

		if (best != NOBODY && seen++ == PLACE_SEARCH_MAX_STEPS)
			break;
		if (h == NOBODY || (best != NOBODY && leads))
			continue;
		best = p;
		to = h;
		if (!leads)
			break;
	}
	if (best == NOBODY)
		return false;
	take(l, best);
	give(l, best, to);
	return true;
}

/* The way that led to `to`, from its end: each gives a partition to the next. */
static void walk(struct leaders *l, uint32_t from, uint32_t to)
{
	while (to != from) {
		unsigned p = l->came_by[to];
		uint32_t giver = l->leader[p];

		take(l, p);
		give(l, p, to);
		to = giver;
	}
}

/* Breadth first: what `at` could give away leads to others. True: one was found. */
static bool look_around(struct leaders *l, uint32_t from, uint32_t at, unsigned *queued)
{
	for (uint32_t p = l->led[at]; p != NOBODY && l->work > 0; p = l->next[p]) {
		const struct place_seat *s = place_seats(l->a, p);

		l->work--;
		for (unsigned i = 0; i < PLACE_COPIES_MAX; i++) {
			uint32_t to = s[i].spot;

			if (to == NOBODY || to == from || l->came_by[to] != NOBODY)
				continue;
			l->came_by[to] = p;
			if (l->counts.value[to] + 2 <= l->counts.value[from]) {
				walk(l, from, to);
				return true;
			}
			l->queue[(*queued)++] = to;
		}
	}
	return false;
}

static bool give_away_through_others(struct leaders *l, uint32_t from)
{
	unsigned queued = 0;

	memset(l->came_by, 0xff, l->a->spot_count * sizeof(*l->came_by));
	l->queue[queued++] = from;
	for (unsigned i = 0; i < queued; i++)
		if (look_around(l, from, l->queue[i], &queued))
			return true;
	return false;
}

static void balance(struct leaders *l)
{
	for (unsigned i = l->a->spot_count; i-- > 0;) {
		uint32_t most = l->counts.order[i];

		if (l->counts.value[most] < l->counts.value[l->counts.order[0]] + 2)
			return;
		if (give_away(l, most) || give_away_through_others(l, most))
			i++; /* the same place once more */
	}
}

/* ---- the whole ---- */

static void write_one(const struct leaders *l, unsigned p, struct place_wanted *w)
{
	const struct place_seat *s = place_seats(l->a, p);

	*w = (struct place_wanted){ 0 };
	if (l->leader[p] == NOBODY)
		return;
	place_wanted_add(w, l->a->spots[l->leader[p]].id);
	for (unsigned i = 0; i < PLACE_COPIES_MAX; i++)
		if (s[i].spot != NOBODY && s[i].spot != l->leader[p])
			place_wanted_add(w, l->a->spots[s[i].spot].id);
}

void place_leaders(const struct place *a, struct place_wanted *plan)
{
	unsigned partitions = a->in->partitions;
	struct leaders l = {
		.a = a,
		.leader = mem_zalloc(partitions, sizeof(uint32_t)),
		.next = mem_zalloc(partitions, sizeof(uint32_t)),
		.previous = mem_zalloc(partitions, sizeof(uint32_t)),
		.led = mem_zalloc(a->spot_count, sizeof(uint32_t)),
		.queue = mem_zalloc(a->spot_count, sizeof(uint32_t)),
		.came_by = mem_zalloc(a->spot_count, sizeof(uint32_t)),
		.work = (uint64_t)partitions * PLACE_SEARCH_MAX_STEPS,
	};

	memset(l.led, 0xff, a->spot_count * sizeof(*l.led));
	ranking_init(&l.counts, a->spot_count, partitions);
	keep(&l, plan);
	balance(&l);
	place_balance_loops(a, l.leader);
	for (unsigned p = 0; p < partitions; p++)
		write_one(&l, p, &plan[p]);
	ranking_free(&l.counts);
	free(l.came_by);
	free(l.queue);
	free(l.led);
	free(l.previous);
	free(l.next);
	free(l.leader);
}
