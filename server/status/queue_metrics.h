/* queue_metrics.h: the depth and the oldest job of each folder of the queues that this node leads.
 * These are the only metrics with the names of accounts, and only the operator can add one.
 *
 * It skips the partitions in which account_metrics.h has found no queue, and reads every account of
 * the others. The figures are therefore reused for a hundred times as long as they took, between a
 * second and a minute.
 *
 * Thread: main; the values admin's. */
#ifndef SERVER_STATUS_QUEUE_METRICS_H
#define SERVER_STATUS_QUEUE_METRICS_H

struct account_metrics;
struct metrics;
struct node;
struct queue_metrics;

/* Never NULL; outlives the code that shows the metrics. */
struct queue_metrics *queue_metrics_new(struct metrics *m, struct node *n,
					struct account_metrics *accounts);
void queue_metrics_free(struct queue_metrics **q); /* accepts NULL, leaves NULL */

#endif
