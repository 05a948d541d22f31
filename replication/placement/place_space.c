/* place_space.c: the size of each partition, and whether it fits on a node (G14).
 *
 * A node is charged for every replica that it has or should get, less the copy that its report
 * lists. An old report therefore never frees space that a move has taken since. The space of a
 * replica that leaves counts only when a report shows it. */
#include "replication/placement/place_private.h"
#include "storage/base/mem.h"

#include <assert.h>

enum { LAG_PART = 16 }; /* of a partition, by which the reports of its copies may differ */

static const struct disk_report *disk_of(const struct place *a, uint32_t spot)
{
	return a->spots[spot].node->disk;
}

static const struct disk_copy *copy_at(const struct place *a, unsigned p, uint32_t spot)
{
	const struct disk_report *disk = disk_of(a, spot);

	return disk == NULL ? NULL : disk_report_find(disk, (partition_id){ (uint16_t)p });
}

/* Returns what the spot lacks of the partition. */
static struct place_size cost_of(const struct place *a, unsigned p, uint32_t spot)
{
	const struct disk_copy *copy = copy_at(a, p, spot);
	struct place_size size = a->sizes[p];

	if (copy == NULL)
		return size;
	if (place_has_current_copy(a, p, spot))
		return (struct place_size){ 0 };
	double lacking = 1 - (double)copy->usage / (double)size.usage;

	return (struct place_size){ .bytes = (uint64_t)((double)size.bytes * lacking),
				    .repair_bytes =
					    (uint64_t)((double)size.repair_bytes * lacking) };
}

bool place_has_current_copy(const struct place *a, unsigned p, uint32_t spot)
{
	const struct disk_copy *copy = copy_at(a, p, spot);

	return copy != NULL && copy->usage >= a->sizes[p].usage - a->sizes[p].usage / LAG_PART;
}

static void add_to_charge(struct place *a, unsigned p, uint32_t spot, int sign)
{
	struct place_size cost = cost_of(a, p, spot);

	a->spots[spot].charged.bytes += (uint64_t)sign * cost.bytes;
	a->spots[spot].charged.repair_bytes += (uint64_t)sign * cost.repair_bytes;
}

void place_charge(struct place *a, unsigned p, uint32_t spot, int sign)
{
	assert(sign == 1 || sign == -1);
	if (!place_holds(&a->in->configs[p], a->spots[spot].id))
		add_to_charge(a, p, spot, sign);
}

/* Adds the node's copies to the sizes of the partitions of which it is a member. */
static void add_report(struct place *a, const struct place_node *n, uint8_t *reports)
{
	double repair_part = (double)n->disk->state_bytes / (double)(n->disk->data_bytes + 1);

	for (unsigned i = 0; i < n->disk->count; i++) {
		const struct disk_copy *copy = &n->disk->copies[i];
		unsigned p = copy->partition.v;

		assert(p < a->in->partitions);
		if (!configuration_has_member(&a->in->configs[p], n->id))
			continue;
		a->sizes[p].bytes += copy->bytes;
		a->sizes[p].repair_bytes += (uint64_t)((double)copy->bytes * repair_part);
		if (copy->usage > a->sizes[p].usage)
			a->sizes[p].usage = copy->usage;
		reports[p]++;
	}
}

/* An empty partition has no copy on any disk, so it is in no report either. */
static bool has_reporting_member(const struct place *a, const struct configuration *c)
{
	for (unsigned i = 0; i <= c->follower_count; i++) {
		uint32_t spot = place_spot_of(a, i == 0 ? c->leader : c->followers[i - 1]);

		if (spot != NOBODY && disk_of(a, spot) != NULL)
			return true;
	}
	return false;
}

/* A partition has the mean size of its members' copies, or otherwise that of all partitions. */
static void estimate_sizes(struct place *a)
{
	uint8_t *reports = mem_zalloc(a->in->partitions, sizeof(*reports));
	struct place_size sum = { 0 };
	unsigned known = 0;

	for (unsigned i = 0; i < a->in->node_count; i++)
		if (a->in->nodes[i].disk != NULL)
			add_report(a, &a->in->nodes[i], reports);
	for (unsigned p = 0; p < a->in->partitions; p++) {
		if (reports[p] == 0)
			continue;
		sum.bytes += a->sizes[p].bytes /= reports[p];
		sum.repair_bytes += a->sizes[p].repair_bytes /= reports[p];
		known++;
	}
	a->smallest_bytes = UINT64_MAX;
	for (unsigned p = 0; p < a->in->partitions; p++) {
		if (known > 0 && reports[p] == 0 && !has_reporting_member(a, &a->in->configs[p]))
			a->sizes[p] =
				(struct place_size){ .bytes = sum.bytes / known,
						     .repair_bytes = sum.repair_bytes / known };
		if (a->sizes[p].bytes < a->smallest_bytes)
			a->smallest_bytes = a->sizes[p].bytes;
		a->all_bytes += a->sizes[p].bytes;
	}
	a->mean_bytes = known == 0 ? 0 : sum.bytes / known;
	free(reports);
}

void place_measure(struct place *a)
{
	a->sizes = mem_zalloc(a->in->partitions, sizeof(*a->sizes));
	estimate_sizes(a);
	for (unsigned p = 0; p < a->in->partitions; p++) {
		const struct configuration *c = &a->in->configs[p];

		for (unsigned i = 0; a->sizes[p].bytes > 0 && i < c->follower_count + 2; i++) {
			node_id holder = i == 0   ? c->leader
					 : i == 1 ? c->learner
						  : c->followers[i - 2];
			uint32_t spot = place_spot_of(a, holder);

			if (spot != NOBODY)
				add_to_charge(a, p, spot, 1);
		}
	}
}

static bool has_space(const struct place_spot *s, struct place_size more, enum disk_margin m)
{
	const struct disk_report *disk = s->node->disk;

	if (s->node->is_scarce)
		return false;
	if (disk == NULL)
		return m != MARGIN_BALANCE || !s->node->is_unmeasured;
	if (m == MARGIN_BALANCE && disk->was_short)
		return false;
	uint64_t needed = s->charged.bytes + more.bytes + disk_margin_bytes(disk, m);

	if (m != MARGIN_SHORT)
		needed += disk->state_bytes + s->charged.repair_bytes + more.repair_bytes;
	return needed <= disk->free_bytes;
}

bool place_fits(const struct place *a, unsigned p, uint32_t spot, enum disk_margin m)
{
	bool is_paid = place_holds(&a->in->configs[p], a->spots[spot].id);

	return has_space(&a->spots[spot], is_paid ? (struct place_size){ 0 } : cost_of(a, p, spot),
			 m);
}

bool place_takes_bytes(const struct place *a, uint32_t spot, uint64_t bytes, enum disk_margin m)
{
	return has_space(&a->spots[spot], (struct place_size){ .bytes = bytes }, m);
}

uint64_t place_excess_bytes(const struct place *a, uint32_t spot)
{
	const struct disk_report *disk = disk_of(a, spot);

	if (disk == NULL || !a->spots[spot].node->is_short)
		return 0;
	uint64_t wanted = disk_margin_bytes(disk, MARGIN_NEEDED) + a->spots[spot].charged.bytes;
	uint64_t expected = disk->free_bytes + disk->log_bytes + disk->freeing_bytes;

	for (unsigned i = 0; i < disk->count; i++)
		if (!place_sits_at(a, disk->copies[i].partition.v, spot))
			expected += disk->copies[i].bytes;
	return wanted > expected ? wanted - expected : 0;
}

uint64_t place_local_bytes(const struct place *a, unsigned p, uint32_t spot)
{
	const struct disk_copy *copy = copy_at(a, p, spot);

	return (copy == NULL ? 0 : copy->bytes) + cost_of(a, p, spot).bytes;
}
