/* place_loops.c: spreads the leaderships of each node over its loops (G11).
 *
 * A partition has the same loop on all its replicas, so an overloaded loop can only hand it over to
 * another node. To preserve G5, that node hands over another partition, and so on, until the chain
 * returns to the first node or ends at one that leads less. A breadth-first search finds the
 * shortest chain that makes no loop as busy as the overloaded one was. Pure. */
#include "replication/placement/place_private.h"
#include "storage/base/mem.h"

#include <assert.h>
#include <string.h>

/* The placer runs on an event loop, so a plan ends after this many steps, or about 20 ms. The next
 * plan continues from its result. */
enum { PLAN_MAX_STEPS = 4 * 1000 * 1000 };

struct loop_plan {
	const struct place *place;
	unsigned loops;
	uint32_t *leader;     /* the spot of each partition */
	unsigned *spot_leads; /* the number of partitions that each spot leads */
	unsigned *loop_leads; /* the same for each loop; see loop_at() */
	uint64_t steps;

	/* The state of one search. */
	uint32_t *queue; /* partitions that could be handed over */
	unsigned queued;
	uint32_t *replaced_by; /* for each of them, what its leader gets; itself: nothing */
	bool *is_expanded;     /* for each spot, whether all that it leads is queued */
};

/* Returns the counter of the loop that would lead `p` on this spot. */
static unsigned *loop_at(const struct loop_plan *l, uint32_t spot, uint32_t p)
{
	return &l->loop_leads[(size_t)spot * l->loops + p % l->loops];
}

/* Queues what `spot` could hand over if it got `incoming`: with `any_loop` all that it leads,
 * and otherwise the partitions of the same loop. */
static void queue_led(struct loop_plan *l, uint32_t spot, uint32_t incoming, bool any_loop)
{
	const struct place *a = l->place;

	for (uint32_t s = a->spots[spot].seats; s != NOBODY; s = a->seats[s].next) {
		uint32_t p = s / PLACE_COPIES_MAX;

		l->steps++;
		if (l->leader[p] != spot || l->replaced_by[p] != NOBODY ||
		    (!any_loop && p % l->loops != incoming % l->loops))
			continue;
		l->replaced_by[p] = l->leader[incoming] == spot ? p : incoming;
		l->queue[l->queued++] = p;
	}
	l->is_expanded[spot] = any_loop;
}

/* Hands `p` over to `to`, and then the partitions before it in its chain. */
static void shift_chain(struct loop_plan *l, uint32_t p, uint32_t to)
{
	for (;; p = l->replaced_by[p]) {
		uint32_t from = l->leader[p];

		assert(from != to && *loop_at(l, from, p) > 0);
		--*loop_at(l, from, p);
		++*loop_at(l, to, p);
		l->spot_leads[from]--;
		l->spot_leads[to]++;
		l->leader[p] = to;
		if (l->replaced_by[p] == p)
			return;
		to = from;
	}
}

/* Takes one partition from the loop that leads `first`. Returns false if no chain allows that. */
static bool relieve_loop(struct loop_plan *l, uint32_t first)
{
	uint32_t origin = l->leader[first];
	unsigned load = *loop_at(l, origin, first);

	while (l->queued > 0)
		l->replaced_by[l->queue[--l->queued]] = NOBODY;
	memset(l->is_expanded, 0, l->place->spot_count * sizeof(*l->is_expanded));
	queue_led(l, origin, first, false);
	for (unsigned next = 0; next < l->queued && l->steps < PLAN_MAX_STEPS; next++) {
		uint32_t p = l->queue[next];

		for (unsigned i = 0; i < PLACE_COPIES_MAX; i++) {
			uint32_t to = place_seats(l->place, p)[i].spot;

			if (to == NOBODY || to == l->leader[p] || l->is_expanded[to])
				continue;
			bool fits = *loop_at(l, to, p) + 1 < load;

			if (fits && (to == origin || l->spot_leads[to] < l->spot_leads[origin])) {
				shift_chain(l, p, to);
				return true;
			}
			queue_led(l, to, p, fits);
		}
	}
	return false;
}

/* Relieves the loops above their share. Returns whether it has changed anything. Each chain lowers
 * one load and raises only lower ones, so repeated calls come to an end. */
static bool relieve_loops(struct loop_plan *l)
{
	unsigned partitions = l->place->in->partitions;
	unsigned share = (partitions - 1) / (l->place->spot_count * l->loops) + 1;
	bool has_changed = false;

	for (uint32_t p = 0; p < partitions && l->steps < PLAN_MAX_STEPS; p++)
		if (l->leader[p] != NOBODY && *loop_at(l, l->leader[p], p) > share &&
		    relieve_loop(l, p))
			has_changed = true;
	return has_changed;
}

void place_balance_loops(const struct place *a, uint32_t *leader)
{
	unsigned partitions = a->in->partitions, loops = a->in->loops;

	if (loops <= 1)
		return;
	struct loop_plan l = {
		.place = a,
		.loops = loops,
		.spot_leads = mem_zalloc(a->spot_count, sizeof(unsigned)),
		.loop_leads = mem_zalloc((size_t)a->spot_count * loops, sizeof(unsigned)),
		.queue = mem_zalloc(partitions, sizeof(uint32_t)),
		.replaced_by = mem_zalloc(partitions, sizeof(uint32_t)),
		.is_expanded = mem_zalloc(a->spot_count, sizeof(bool)),
	};

	l.leader = leader;
	for (uint32_t p = 0; p < partitions; p++) {
		l.replaced_by[p] = NOBODY;
		if (leader[p] != NOBODY) {
			l.spot_leads[leader[p]]++;
			++*loop_at(&l, leader[p], p);
		}
	}
	while (relieve_loops(&l))
		;
	free(l.is_expanded);
	free(l.replaced_by);
	free(l.queue);
	free(l.loop_leads);
	free(l.spot_leads);
}
