/* scrub_pace.h: how fast a routine pass reads, and whether it will end in time.
 *
 * Passes start every half period, and aim to take a quarter. So no byte stays unverified for a
 * whole period, even if it is read early in one pass and late in the next. A pass reads no faster
 * than that needs, so its share of a core follows from the period, unless a limit is lower.
 *
 * The size of a pass omits its lookups of rows, and the node may have been down. A pass that has
 * missed its aim therefore accelerates, up to the limits.
 *
 * Pure. */
#ifndef STORAGE_SCRUB_SCRUB_PACE_H
#define STORAGE_SCRUB_SCRUB_PACE_H

#include <stdbool.h>
#include <stdint.h>

enum { SCRUB_SLOWEST_BYTES_PER_SECOND = 1 << 20 };

struct scrub_limits {
	uint64_t period_ms; /* all data is verified within this time; 0: only on request */
	uint64_t bytes_per_second;
	unsigned cpu_percent; /* of one core; 0: as much as the period needs */
};

/* Work that was done, without the waits that the pace has added. */
struct scrub_effort {
	uint64_t bytes, wall_ns, cpu_ns;
};

/* A pass in progress. The times are in unix seconds. */
struct scrub_progress {
	int64_t now, started;
	int64_t due; /* 0: there is no period */
	uint64_t total_bytes, verified_bytes;
};

/* Returns how long a piece of work should take, including the wait after it. */
uint64_t scrub_pace_ns(const struct scrub_limits *limits, const struct scrub_progress *pass,
		       struct scrub_effort piece);
/* Returns true if the limits, the disk or the processor will probably make the pass late. `so_far`
 * is the work of the pass that was measured. */
bool scrub_pace_is_behind(const struct scrub_limits *limits, const struct scrub_progress *pass,
			  struct scrub_effort so_far);

#endif
