#include "replication/router/map.h"

#include "storage/base/mem.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

struct map {
	unsigned count;
	struct {
		uint64_t version;
		_Atomic uint32_t leader;
		unsigned followers;
		node_id others[CONFIGURATION_OTHERS_MAX]; /* 0: none */
	} at[];
};

struct map *map_new(unsigned partitions)
{
	struct map *m = mem_zalloc(1, sizeof(*m) + partitions * sizeof(m->at[0]));

	m->count = partitions;
	return m;
}

void map_free(struct map **m)
{
	free(*m);
	*m = NULL;
}

/* Who leads now was one of the others, and they are not named: the former leader is one now. */
static void trade_places(struct map *m, partition_id p, node_id leader)
{
	node_id *others = m->at[p.v].others;

	for (unsigned i = 0; i < CONFIGURATION_OTHERS_MAX; i++)
		if (others[i].v == leader.v)
			others[i] = map_leader(m, p);
}

bool map_note(struct map *m, partition_id p, const struct configuration *c)
{
	node_id others[CONFIGURATION_OTHERS_MAX] = { 0 };

	if (p.v >= m->count || c->version <= m->at[p.v].version)
		return false;
	if (configuration_others(c, others) == 0) {
		trade_places(m, p, c->leader);
	} else {
		memcpy(m->at[p.v].others, others, sizeof(others));
		m->at[p.v].followers = c->follower_count;
	}
	m->at[p.v].version = c->version;
	m->at[p.v].leader = c->leader.v;
	return true;
}

node_id map_other(const struct map *m, partition_id p, unsigned i)
{
	assert(p.v < m->count);
	return i < CONFIGURATION_OTHERS_MAX ? m->at[p.v].others[i] : (node_id){ 0 };
}

unsigned map_followers(const struct map *m, partition_id p)
{
	assert(p.v < m->count);
	return m->at[p.v].followers;
}

node_id map_leader(const struct map *m, partition_id p)
{
	assert(p.v < m->count);
	return (node_id){ m->at[p.v].leader };
}

uint64_t map_version(const struct map *m, partition_id p)
{
	assert(p.v < m->count);
	return m->at[p.v].version;
}
