/* check_cold.c: verifies the locations of packed bodies against the packs (CO2 in
 * storage/state/cut_cold.c). The object store is not read. */
#include "storage/base/mem.h"
#include "storage/check/check_census.h"

#include <inttypes.h>
#include <stdlib.h>

struct pack_sums {
	uint64_t bytes;
	uint32_t bodies;
};

/* This is the order of the keys. */
static int by_pack_name(const void *a, const void *b)
{
	const struct census_pack_name *x = a, *y = b;
	int order = memcmp(x->id.b, y->id.b, sizeof(x->id.b));

	return order != 0 ? order : strcmp(x->store, y->store);
}

static void report_pack(struct census *c, const struct census_pack_name *name, const char *problem)
{
	census_say(c, "pack %016" PRIx64 "%016" PRIx64 " of store %s: %s", be64_get(name->id.b),
		   be64_get(name->id.b + 8), name->store, problem);
}

static void add_location(struct census *c, const struct census_location *location,
			 struct pack_sums *sums)
{
	const struct census_pack *packs = c->packs.at;
	const struct census_pack *pack = c->packs.count == 0
						 ? NULL
						 : bsearch(&location->pack, packs, c->packs.count,
							   sizeof(*packs), by_pack_name);

	if (pack == NULL) {
		report_pack(c, &location->pack, "a body is in this pack, but the pack has no row");
		return;
	}
	if (location->offset + location->packed_bytes > pack->row.bytes)
		report_pack(c, &pack->name, "a body extends beyond the end of the pack");
	sums[pack - packs].bytes += location->packed_bytes;
	sums[pack - packs].bodies++;
}

void check_packs(struct census *c)
{
	const struct census_location *locations = c->locations.at;
	const struct census_pack *packs = c->packs.at;
	struct pack_sums *sums = mem_zalloc(c->packs.count + 1, sizeof(*sums));

	for (size_t i = 0; i < c->locations.count; i++)
		add_location(c, &locations[i], sums);
	for (size_t i = 0; i < c->packs.count; i++) {
		const Tm__PackRow *row = &packs[i].row;
		bool is_live = row->state == TM__PACK_STATE__PACK_LIVE;

		if (row->live_bytes != sums[i].bytes || row->live_bodies != sums[i].bodies)
			report_pack(c, &packs[i].name,
				    "its live bytes do not match the bodies in it");
		if (is_live != (sums[i].bodies > 0))
			report_pack(c, &packs[i].name,
				    is_live ? "it is live, but contains no body"
					    : "it contains a body, but is not live");
		if (row->death_round > c->partition.cold_round)
			report_pack(c, &packs[i].name, "it died in a round that has not begun");
	}
	free(sums);
}
