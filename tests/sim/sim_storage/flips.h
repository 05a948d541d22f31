/* flips.h: flipped bits in the state/ of sim_storage.c, and their repair from two other replicas
 * that are damaged too (storage/scrub/rebuild.h). */
#ifndef TESTS_SIM_SIM_STORAGE_FLIPS_H
#define TESTS_SIM_SIM_STORAGE_FLIPS_H

#include "tests/sim/sim_storage/clients.h"

/* Flips bits and rebuilds state/. It calls `work` between the steps of the rebuild. Returns false
 * if the rebuild fails, although every row has an intact copy. */
bool flips_repair(struct sim *s, void (*work)(struct sim *s));

#endif
