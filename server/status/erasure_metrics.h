/* erasure_metrics.h: the eraser's figures on /metrics. */
#ifndef SERVER_STATUS_ERASURE_METRICS_H
#define SERVER_STATUS_ERASURE_METRICS_H

struct eraser;
struct metrics;

/* `e` must exist whenever the metrics are rendered. Thread: main. */
void erasure_metrics_register(struct metrics *m, struct eraser *e);

#endif
