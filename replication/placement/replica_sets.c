#include "replication/placement/replica_sets.h"

#include "storage/base/mem.h"

#include <xxhash.h>

enum { SLOTS_PER_PARTITION = 16 };

static uint64_t hash_of(uint32_t node)
{
	return node == UINT32_MAX ? 0 : XXH3_64bits(&node, sizeof(node));
}

void replica_sets_init(struct replica_sets *s, unsigned partitions)
{
	s->slots = (size_t)partitions * SLOTS_PER_PARTITION + 1;
	s->hashes = mem_zalloc(partitions, sizeof(*s->hashes));
	s->counts = mem_zalloc(s->slots, sizeof(*s->counts));
	s->counts[0] = partitions;
}

void replica_sets_free(struct replica_sets *s)
{
	free(s->hashes);
	free(s->counts);
	*s = (struct replica_sets){ 0 };
}

void replica_sets_toggle(struct replica_sets *s, unsigned partition, uint32_t node)
{
	s->counts[s->hashes[partition] % s->slots]--;
	s->hashes[partition] ^= hash_of(node);
	s->counts[s->hashes[partition] % s->slots]++;
}

unsigned replica_sets_count(const struct replica_sets *s, unsigned partition, uint32_t from,
			    uint32_t to)
{
	return s->counts[(s->hashes[partition] ^ hash_of(from) ^ hash_of(to)) % s->slots];
}
