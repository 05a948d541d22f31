#include "storage/scrub/scrub_pace.h"

#include <assert.h>
#include <glib.h>

enum {
	DOUBLINGS_PER_PERIOD = 40, /* of the speed, after the pass has missed its aim */
	MARGIN_PART = 8,           /* of the period, for the work that the size of a pass omits */
	SAMPLE_BYTES = 64 << 20,   /* less work says little about the rest */
};

#define NS_PER_SECOND UINT64_C(1000000000)

static uint64_t paced_bytes_per_second(const struct scrub_limits *limits,
				       const struct scrub_progress *pass)
{
	int64_t period = (int64_t)(limits->period_ms / 1000), quarter = MAX(period / 4, 1);
	int64_t aim = MIN(pass->started + quarter, pass->due - quarter);
	uint64_t rate = MAX(pass->total_bytes / (uint64_t)quarter, SCRUB_SLOWEST_BYTES_PER_SECOND);
	int64_t doublings = period == 0 ? 0 : (pass->now - aim) * DOUBLINGS_PER_PERIOD / period;

	for (; doublings > 0 && rate < limits->bytes_per_second; doublings--)
		rate *= 2;
	return MIN(rate, limits->bytes_per_second);
}

static uint64_t least_ns_for_cpu(const struct scrub_limits *limits, uint64_t cpu_ns)
{
	return limits->cpu_percent == 0 ? cpu_ns : cpu_ns * 100 / limits->cpu_percent;
}

uint64_t scrub_pace_ns(const struct scrub_limits *limits, const struct scrub_progress *pass,
		       struct scrub_effort piece)
{
	assert(limits->bytes_per_second > 0);
	return MAX(piece.bytes * NS_PER_SECOND / paced_bytes_per_second(limits, pass),
		   least_ns_for_cpu(limits, piece.cpu_ns));
}

bool scrub_pace_is_behind(const struct scrub_limits *limits, const struct scrub_progress *pass,
			  struct scrub_effort so_far)
{
	double left_bytes = (double)pass->total_bytes - (double)pass->verified_bytes;
	double seconds_per_byte = 1 / (double)limits->bytes_per_second;
	uint64_t least_ns = MAX(so_far.wall_ns, least_ns_for_cpu(limits, so_far.cpu_ns));

	if (pass->due == 0)
		return false;
	if (so_far.bytes >= SAMPLE_BYTES)
		seconds_per_byte = MAX(seconds_per_byte,
				       (double)least_ns / NS_PER_SECOND / (double)so_far.bytes);
	return MAX(left_bytes, 0) * seconds_per_byte +
		       (double)limits->period_ms / 1000 / MARGIN_PART >
	       (double)(pass->due - pass->now);
}
