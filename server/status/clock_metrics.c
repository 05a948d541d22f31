#include "server/status/clock_metrics.h"

#include "storage/base/expiry_clock.h"
#include "storage/base/metrics.h"

static void collect_clock(void *data, struct metrics *into)
{
	struct clock_figures f = expiry_clock_figures();

	(void)data;
	gauge_set(metrics_gauge(into, "tidemark_clock_jump_seconds", NULL,
				"Size of the last day's jump of this node's clock; negative if it "
				"was set back."),
		  f.jump);
	gauge_set(metrics_gauge(into, "tidemark_clock_ahead_seconds", NULL,
				"By how much this node's clock is ahead of the earliest other "
				"node's; 0 up to a minute."),
		  f.ahead);
}

void clock_metrics_register(struct metrics *m)
{
	metrics_collector(m, collect_clock, NULL);
}
