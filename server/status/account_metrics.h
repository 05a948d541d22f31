/* account_metrics.h: how much mail the accounts have that this node leads, and how many of them are
 * full. Without their names: everybody may read metrics. Thread: main; the values admin's. */
#ifndef SERVER_STATUS_ACCOUNT_METRICS_H
#define SERVER_STATUS_ACCOUNT_METRICS_H

struct account_metrics;
struct metrics;
struct node;

/* Never NULL; outlives whoever shows the metrics. */
struct account_metrics *account_metrics_new(struct metrics *m, struct node *n);
void account_metrics_free(struct account_metrics **a); /* accepts NULL, leaves NULL */

#endif
