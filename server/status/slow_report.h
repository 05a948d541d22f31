/* slow_report.h: reports the nodes that this one knows to be slow or set aside (N12), as part of
 * probe_report.h and as a metric. A starved node may be unable to answer for itself.
 *
 *	[{"node":3, "state":"disk", "what":"..", "detail":"..", "seconds":12}]
 *
 * `state` is disk, starved, probation or operator. `what` stays the same while the state does, and
 * `detail` adds the delays. `seconds` is the age of the verdict, or 0. The list is bounded.
 * Thread: any. */
#ifndef SERVER_STATUS_SLOW_REPORT_H
#define SERVER_STATUS_SLOW_REPORT_H

#include <jansson.h>

struct metrics;
struct node;

/* The caller owns the result. */
json_t *slow_report_json(const struct node *n);
void slow_report_metrics(const struct node *n, struct metrics *into);

#endif
