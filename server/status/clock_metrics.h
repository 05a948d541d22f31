/* clock_metrics.h: the faults of this node's clock on /metrics. */
#ifndef SERVER_STATUS_CLOCK_METRICS_H
#define SERVER_STATUS_CLOCK_METRICS_H

struct metrics;

void clock_metrics_register(struct metrics *m);

#endif
