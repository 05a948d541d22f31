/* probe_report.h: what this node has measured of its disk, its lanes and its partitions' commits.
 * server/admin/reports/health_probes.c and ops/python/tidemark/probes.py interpret the report:
 *
 *	{"disk":"working", "why":"",
 *	 "blocked":[{"from":2,"to":1,"lane":"bulk","address":"10.0.0.1:7144"}], "unproven":[3],
 *	 "stalled":[{"why":"..","seconds":12,"count":40,"partitions":[0,3]}],
 *	 "links":[..], "slow":[..]}
 *
 * `disk` is unknown, working, unwritable, failing or hanging. `unproven` has the peers that answer,
 * but for whose lanes no probe has a result. `why` is probe_trouble(), if `disk` or `blocked`
 * explains it. link_report.h describes `links`, and slow_report.h `slow`. All lists are bounded.
 * Thread: any. */
#ifndef SERVER_STATUS_PROBE_REPORT_H
#define SERVER_STATUS_PROBE_REPORT_H

#include <jansson.h>

struct cluster_view;
struct metrics;
struct node;

/* The caller owns the result. */
json_t *probe_report(const struct node *n, const struct cluster_view *v);
/* Returns a constant that explains why the probes make this node unready, or NULL. */
const char *probe_trouble(const struct node *n);
/* Registers the metrics of the disk and the lanes. The node outlives the registry's last use. */
void probe_metrics(struct metrics *m, struct node *n);

#endif
