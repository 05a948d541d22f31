/* process.h: what the processes of a server use: each named one with all its descendants. */
#ifndef OPS_LOADGEN_PROCESS_H
#define OPS_LOADGEN_PROCESS_H

#include <stdint.h>

struct usage {
	double cpu_seconds; /* also of children that have ended */
	uint64_t pss_kb;    /* their memory, what they share counted once */
};

/* With `memory` also pss_kb, which takes the kernel longer. */
struct usage process_usage(const int *pids, unsigned count, int memory);

/* Wait until they do next to nothing, a minute at most: a server that still digests what it was
 * filled with is not what is to be measured. */
void process_wait_quiet(const int *pids, unsigned count);

#endif
