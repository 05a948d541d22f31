/* health_checks.h: finds a cluster's problems from what one node sees, each with its impact and
 * with advice. The console and `tidemark status` show them. Only the availability of nodes and
 * partitions is also checked from the outside (ops/python/tidemark/cluster_state.py), because that
 * must work when nodes do not answer. Private to server/admin. Thread: any. */
#ifndef SERVER_ADMIN_REPORTS_HEALTH_CHECKS_H
#define SERVER_ADMIN_REPORTS_HEALTH_CHECKS_H

#include <jansson.h>
#include <stdbool.h>

struct health {
	const json_t *cluster; /* the page /cluster */
	/* [{"node":..,"silent":[..],"summary":{..}},..] of the nodes that have answered, this one
	 * included. The summary (server/status/node_summary.h) may be missing. */
	const json_t *reports;
	json_t *nodes;      /* from `cluster`, except for removed ones */
	json_t *partitions; /* from `cluster` */
	json_t *problems;   /* the result */
};

/* Appends to h->problems, causes first. Returns true if there are only warnings. */
bool health_check(const struct health *h);

/* Appends a problem of a known check. Steals `what`. `since` is in unix seconds, or 0 if it is
 * unknown. */
void health_report(const struct health *h, const char *check, json_int_t node, json_int_t since,
		   json_t *what);
/* Adds the measurements to the problem that was reported last. Steals `detail`. */
void health_set_detail(const struct health *h, json_t *detail);

bool health_is_down(const struct health *h, const json_t *node);
/* Returns NULL if the node has sent none. */
const json_t *health_summary(const struct health *h, json_int_t node);
/* Returns `missing` if the summary is NULL or lacks the metric. */
double health_metric(const json_t *summary, const char *name, const char *label, double missing);
/* Returns true if the array contains the node's id. */
bool health_lists(const json_t *ids, json_int_t node);

#endif
