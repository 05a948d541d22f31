/* sim_seeds.h: seeds of a simulator, each in a process of its own: a mistake that is compiled in
 * may also end in an assert. */
#ifndef TESTS_SIM_LIB_SIM_SEEDS_H
#define TESTS_SIM_LIB_SIM_SEEDS_H

#include <stdbool.h>
#include <stdint.h>

enum { SIM_WHY_BYTES = 256 };

/* Did `run` find nothing? What it finds is printed. */
bool sim_seed_is_fine(bool (*run)(uint64_t seed, char why[static SIM_WHY_BYTES]), uint64_t seed);
/* "3..7" or "3". */
void sim_seeds_read(const char *text, uint64_t *from, uint64_t *to);
/* The whole program: parses --seeds and --mistake, runs the seeds, and returns the exit status. */
int sim_seeds_main(int argc, char **argv,
		   bool (*run)(uint64_t seed, char why[static SIM_WHY_BYTES]));

#endif
