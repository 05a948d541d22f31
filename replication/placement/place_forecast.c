#include "replication/placement/place_forecast.h"

#include "replication/placement/place_private.h"
#include "storage/base/bisect.h"
#include "storage/base/mem.h"

#include <string.h>

/* In a larger cluster, only the loss of the largest disk is tried. */
enum { LOSSES_TRIED_MAX = 64 };

/* A node without a row is counted in the element after the last. */
static struct place_node_forecast *forecast_of(const struct place_input *in,
					       struct place_forecast *f, node_id node)
{
	struct bisect b = bisect_all(in->node_count);

	while (bisect_next(&b))
		bisect_go(&b, in->nodes[b.at].id.v < node.v);
	return &f->nodes[b.lo < in->node_count && in->nodes[b.lo].id.v == node.v ? b.lo
										 : in->node_count];
}

static bool crowds_a_zone(const struct place *a, const struct place_wanted *w)
{
	for (unsigned i = 0; i < w->count; i++) {
		uint32_t spot = place_spot_of(a, w->nodes[i]);
		unsigned same = 1;

		for (unsigned k = 0; spot != NOBODY && k < i; k++) {
			uint32_t other = place_spot_of(a, w->nodes[k]);

			same += other != NOBODY && a->spots[other].zone == a->spots[spot].zone;
		}
		if (spot != NOBODY && same > a->zones[a->spots[spot].zone].per_partition)
			return true;
	}
	return false;
}

static void count_partition(const struct place *a, unsigned p, const struct place_wanted *w,
			    struct place_forecast *f)
{
	const struct configuration *c = &a->in->configs[p];

	for (unsigned i = 0; i < w->count; i++) {
		struct place_node_forecast *n = forecast_of(a->in, f, w->nodes[i]);
		bool is_aside =
			c->learner.v == w->nodes[i].v && a->in->nodes[n - f->nodes].is_aside;

		n->planned++;
		if (is_aside || configuration_has_member(c, w->nodes[i]))
			continue;
		n->arriving++;
		f->moving_bytes += a->sizes[p].bytes;
	}
	for (unsigned i = 0; w->count > 0 && i <= c->follower_count; i++) {
		node_id member = i == 0 ? c->leader : c->followers[i - 1];

		forecast_of(a->in, f, member)->leaving += !place_wants(w, member);
	}
	f->crowded += crowds_a_zone(a, w);
	if (!w->lacks_space)
		return;
	f->unplaced++;
	f->unplaced_bytes += a->sizes[p].bytes;
	f->missing += w->count < a->copies;
}

static uint32_t largest_spot(const struct place *a)
{
	uint32_t largest = 0;

	for (uint32_t i = 1; i < a->spot_count; i++)
		if (disk_usable_bytes(a->spots[i].node->disk) >
		    disk_usable_bytes(a->spots[largest].node->disk))
			largest = i;
	return largest;
}

/* All disks are known. */
static struct place_capacity find_worst_loss(const struct place *a)
{
	struct place_capacity worst = { 0 };
	struct place_node *nodes = mem_zalloc(a->spot_count, sizeof(*nodes));
	struct place_input in = *a->in;
	uint32_t largest = largest_spot(a);

	in.nodes = nodes;
	in.node_count = a->spot_count;
	for (uint32_t i = 0; i < a->spot_count; i++)
		nodes[i] = *a->spots[i].node;
	for (uint32_t i = 0; i < a->spot_count; i++) {
		struct place without;

		if (a->spot_count > LOSSES_TRIED_MAX && i != largest)
			continue;
		nodes[i].state = NODE_REMOVED;
		place_open(&without, &in);
		struct place_capacity c = place_capacity_of(&without, a->all_bytes);

		place_close(&without);
		nodes[i].state = NODE_MEMBER;
		if (c.limit.v != 0 && (worst.lost.v == 0 || c.bytes < worst.bytes)) {
			worst = c;
			worst.lost = nodes[i].id;
		}
	}
	free(nodes);
	return worst;
}

static struct place_capacities find_capacities(const struct place *a)
{
	struct place_capacities c = { .now = place_capacity_of(a, a->all_bytes) };

	if (c.now.limit.v != 0)
		c.after_loss = find_worst_loss(a);
	return c;
}

struct place_capacities place_forecast_capacity(const struct place_input *in)
{
	struct place a;

	place_open(&a, in);
	place_measure(&a);
	struct place_capacities c = find_capacities(&a);

	place_close(&a);
	return c;
}

struct place_forecast *place_forecast(const struct place_input *in, struct place_wanted *plan)
{
	struct place_forecast *f =
		mem_zalloc(1, sizeof(*f) + (in->node_count + 1) * sizeof(f->nodes[0]));
	struct place a;

	place_open(&a, in);
	place_make(&a, plan);
	for (unsigned p = 0; p < in->partitions; p++)
		count_partition(&a, p, &plan[p], f);
	for (uint32_t spot = 0; spot < a.spot_count; spot++) {
		struct place_node_forecast *n = forecast_of(in, f, a.spots[spot].id);

		n->share = a.spots[spot].share;
		n->lacks_space = !a.spots[spot].node->is_unmeasured &&
				 n->planned + 1 < n->share + (f->unplaced > 0) &&
				 !place_takes_bytes(&a, spot, 2 * a.mean_bytes, MARGIN_BALANCE);
	}
	f->capacity = find_capacities(&a);
	place_close(&a);
	return f;
}
