/* certificate_metrics.h: until when certificates are good. Thread: main; the values are read on the
 * thread that renders. */
#ifndef SERVER_STATUS_CERTIFICATE_METRICS_H
#define SERVER_STATUS_CERTIFICATE_METRICS_H

struct config;
struct metrics;
struct tls;

/* Those of `t`, which clients see, and those for etcd, if there are any. Both outlive the metrics'
 * last rendering. */
void certificate_metrics_register(struct metrics *m, struct tls *t, const struct config *c);

#endif
