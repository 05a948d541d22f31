/* map.h: what a loop knows of who leads which partition (O7). It may be old: every configuration
 * carries its version, and whoever is asked in vain says a newer one. Thread: the loop's; each has
 * its own copy. */
#ifndef REPLICATION_ROUTER_MAP_H
#define REPLICATION_ROUTER_MAP_H

#include "replication/coordinator/coordinator.h"

struct map;

/* All partitions unknown. */
struct map *map_new(unsigned partitions);
void map_free(struct map **m); /* accepts NULL, leaves NULL */
/* A configuration was heard of, or (without followers) who leads in that version. True: it is newer
 * than what was known. */
bool map_note(struct map *m, partition_id p, const struct configuration *c);
/* 0: nothing is known of it. Thread: any. */
node_id map_leader(const struct map *m, partition_id p);
uint64_t map_version(const struct map *m, partition_id p);
/* The i-th, from 0, of those who hear first when another leads (configuration_others()), as far as
 * they are known. 0: there are no more. */
node_id map_other(const struct map *m, partition_id p, unsigned i);
/* Returns how many of these, from the first, are followers. */
unsigned map_followers(const struct map *m, partition_id p);

#endif
