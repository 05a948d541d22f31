/* queue_metrics.h: the depth and the oldest job of each folder of the queues that this node leads.
 * These are the only metrics with the names of accounts, and only the operator can add one.
 *
 * Finding the queues takes a look at every account's usage. The figures are therefore reused for
 * a hundred times as long as they took, between a second and a minute.
 *
 * Thread: main; the values admin's. */
#ifndef SERVER_STATUS_QUEUE_METRICS_H
#define SERVER_STATUS_QUEUE_METRICS_H

struct metrics;
struct node;
struct queue_metrics;

/* Never NULL; outlives the code that shows the metrics. */
struct queue_metrics *queue_metrics_new(struct metrics *m, struct node *n);
void queue_metrics_free(struct queue_metrics **q); /* accepts NULL, leaves NULL */

#endif
