/* service_latency.h: how long clients wait for answers, one histogram for each service. */
#ifndef SERVER_DIALOG_SERVICE_LATENCY_H
#define SERVER_DIALOG_SERVICE_LATENCY_H

#include "storage/base/metrics.h"

/* From a complete command to the end of its answer; without IDLE, which waits by itself. `service`:
 * a constant. `m` NULL gives NULL. Thread: main. */
struct histogram *service_latency(struct metrics *m, const char *service);

#endif
