/* process_metrics.h: what /metrics says of the process and of the program, with the names that
 * Prometheus' own libraries give it. Thread: main; the values are read where they are rendered. */
#ifndef SERVER_STATUS_PROCESS_METRICS_H
#define SERVER_STATUS_PROCESS_METRICS_H

struct metrics;

void process_metrics_register(struct metrics *m);

#endif
