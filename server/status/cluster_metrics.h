/* cluster_metrics.h: what /metrics says of the cluster: sums over the partitions of this node,
 * never a series per partition. Taken at most once in CLUSTER_FIGURES_MILLISECONDS. Thread: main;
 * the values are read on the threads that render. */
#ifndef SERVER_STATUS_CLUSTER_METRICS_H
#define SERVER_STATUS_CLUSTER_METRICS_H

struct cluster_metrics;
struct metrics;
struct node;

/* `n` outlives the metrics' last rendering. The caller frees it after that. */
struct cluster_metrics *cluster_metrics_new(struct metrics *m, struct node *n);
void cluster_metrics_free(struct cluster_metrics **c); /* accepts NULL, leaves NULL */

#endif
