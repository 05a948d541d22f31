/* account_metrics.h: how much mail the accounts have that this node leads, and how many of them are
 * full. Without their names: everybody may read metrics. Thread: main; the values admin's. */
#ifndef SERVER_STATUS_ACCOUNT_METRICS_H
#define SERVER_STATUS_ACCOUNT_METRICS_H

#include <stdbool.h>

struct account_metrics;
struct cluster_view;
struct metrics;
struct node;

/* Never NULL; outlives whoever shows the metrics. */
struct account_metrics *account_metrics_new(struct metrics *m, struct node *n);
void account_metrics_free(struct account_metrics **a); /* accepts NULL, leaves NULL */

/* Returns false if the last count found no queue in a partition that this node leads, and neither
 * its configuration nor any account's mark has changed since. */
bool account_metrics_may_have_queues(struct account_metrics *a, const struct cluster_view *v,
				     unsigned partition);

#endif
