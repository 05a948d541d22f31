/* place_shares.c: divides replicas among nodes of different weights (G4), and mail among disks of
 * different sizes. Both obey the same two limits: a node holds a partition at most once, and a zone
 * at most as often as G3 allows. What exceeds them is divided among the other nodes. */
#include "replication/placement/place_private.h"
#include "storage/base/mem.h"

#include <string.h>

enum { BISECTIONS = 80 };
#define ROUNDING 1e-12 /* the relative error that a sum may have */

static double lesser(double x, double y)
{
	return x < y ? x : y;
}

/* Sets `sums` to what each zone holds if its nodes hold `scales[zone] * amounts[spot]`, but at most
 * `whole`, which stands for one copy of everything. Returns the total within the limits of G3. */
static double sum_zones(const struct place *a, const double *amounts, const double *scales,
			double whole, double *sums)
{
	double total = 0;

	memset(sums, 0, a->zone_count * sizeof(*sums));
	for (unsigned i = 0; i < a->spot_count; i++)
		sums[a->spots[i].zone] += lesser(whole, scales[a->spots[i].zone] * amounts[i]);
	for (unsigned z = 0; z < a->zone_count; z++)
		total += lesser(sums[z], whole * a->zones[z].per_partition);
	return total;
}

/* ---- weights ---- */

/* A node without a weight counts as an average one. Returns false if all are equal. */
static bool read_weights(const struct place *a, double *weights)
{
	double sum = 0;
	unsigned known = 0;
	uint64_t first = 0;
	bool differ = false;

	for (unsigned i = 0; i < a->spot_count; i++) {
		uint64_t weight = a->spots[i].node->weight;

		first = first == 0 ? weight : first;
		differ = differ || (a->in->by_weight && weight != 0 && weight != first);
		sum += (double)weight;
		known += weight != 0;
	}
	for (unsigned i = 0; i < a->spot_count; i++) {
		uint64_t weight = a->spots[i].node->weight;

		weights[i] = !differ ? 1 : weight != 0 ? (double)weight : sum / known;
	}
	return differ;
}

/* Raises the replicas per unit of weight in all zones together, by ever smaller steps. A zone stays
 * behind when it is at its limit. */
static void find_scales(const struct place *a, const double *weights, double whole, double *scales)
{
	double *trial = mem_zalloc(a->zone_count, sizeof(*trial));
	double *sums = mem_zalloc(a->zone_count, sizeof(*sums));
	double common = 0, lightest = weights[0];

	for (unsigned i = 1; i < a->spot_count; i++)
		lightest = lesser(lightest, weights[i]);
	double step = whole / lightest;

	for (unsigned i = 0; i < BISECTIONS; i++) {
		step /= 2;
		for (unsigned z = 0; z < a->zone_count; z++)
			trial[z] = common + step;
		if (sum_zones(a, weights, trial, whole, sums) < whole * a->copies * (1 - ROUNDING))
			common += step;
	}
	step = common;
	for (unsigned i = 0; i < BISECTIONS; i++) {
		step /= 2;
		for (unsigned z = 0; z < a->zone_count; z++)
			trial[z] = scales[z] + step;
		(void)sum_zones(a, weights, trial, whole, sums);
		for (unsigned z = 0; z < a->zone_count; z++)
			if (sums[z] <= whole * a->zones[z].per_partition)
				scales[z] = trial[z];
	}
	free(sums);
	free(trial);
}

bool place_divide(struct place *a, unsigned partitions)
{
	double *weights = mem_zalloc(a->spot_count, sizeof(*weights));
	double *scales = mem_zalloc(a->zone_count, sizeof(*scales));
	bool differ = read_weights(a, weights);

	find_scales(a, weights, partitions, scales);
	for (unsigned i = 0; i < a->spot_count; i++)
		a->spots[i].share =
			(unsigned)(lesser(partitions, scales[a->spots[i].zone] * weights[i]) + 0.5);
	free(scales);
	free(weights);
	return differ;
}

/* ---- capacity ---- */

/* Returns the smallest disk among those that could not take their part of `whole`. */
static node_id limiting_node(const struct place *a, const double *spaces, const double *sums,
			     double whole)
{
	uint32_t best = NOBODY;

	for (unsigned i = 0; i < a->spot_count; i++) {
		unsigned z = a->spots[i].zone;

		if (sums[z] < whole * a->zones[z].per_partition &&
		    (best == NOBODY || spaces[i] < spaces[best]))
			best = i;
	}
	return a->spots[best == NOBODY ? 0 : best].id;
}

struct place_capacity place_capacity_of(const struct place *a, uint64_t stored_bytes)
{
	struct place_capacity c = { .copies = a->copies };

	for (unsigned i = 0; i < a->spot_count; i++)
		if (a->spots[i].node->disk == NULL)
			return c;
	if (a->spot_count == 0)
		return c;
	double *spaces = mem_zalloc(a->spot_count, sizeof(*spaces));
	double *ones = mem_zalloc(a->zone_count, sizeof(*ones));
	double *sums = mem_zalloc(a->zone_count, sizeof(*sums));
	double whole = 0, step = 0;

	for (unsigned i = 0; i < a->spot_count; i++) {
		const struct disk_report *disk = a->spots[i].node->disk;
		double usable = (double)disk_usable_bytes(disk);

		spaces[i] = usable - lesser(usable, (double)disk_margin_bytes(disk, MARGIN_SHORT));
		ones[a->spots[i].zone] = 1;
		step += spaces[i];
	}
	for (unsigned i = 0; i < BISECTIONS; i++) {
		double trial = whole + step;

		if (sum_zones(a, spaces, ones, trial, sums) >= trial * a->copies * (1 - ROUNDING))
			whole = trial;
		step /= 2;
	}
	(void)sum_zones(a, spaces, ones, whole + 1, sums);
	c.limit = limiting_node(a, spaces, sums, whole + 1);
	c.bytes = (int64_t)lesser(whole, (double)(INT64_MAX / 2)) - (int64_t)stored_bytes;
	free(sums);
	free(ones);
	free(spaces);
	return c;
}
