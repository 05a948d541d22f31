/* link_report.h: reports this node's bad links (N10), as part of probe_report.h and as a metric:
 *
 *	[{"nodes":[1,2], "state":"silent", "evidence":"..", "seconds":12}]
 *
 * `nodes` is in ascending order, so both ends name a link alike. `state` is late, silent, severed
 * or probation, and `seconds` is the age of the verdict. The list is bounded. Thread: any. */
#ifndef SERVER_STATUS_LINK_REPORT_H
#define SERVER_STATUS_LINK_REPORT_H

#include "storage/base/ids.h"

#include <jansson.h>
#include <stdbool.h>

struct heartbeat;
struct metrics;
struct node;

/* The caller owns the result. */
json_t *link_report_json(const struct node *n);
void link_report_metrics(const struct node *n, struct metrics *into);
/* Returns true if the fault is that of the whole link, so that listing its lanes would mislead. */
bool link_report_explains_lanes(const struct heartbeat *h, node_id peer);

#endif
