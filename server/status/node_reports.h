/* node_reports.h: collects a JSON report from every node over the repair link, for the admin API.
 * Thread: any that may block. */
#ifndef SERVER_STATUS_NODE_REPORTS_H
#define SERVER_STATUS_NODE_REPORTS_H

#include "proto/repair.pb-c.h"
#include "replication/partition/shared.h"

#include <jansson.h>

/* Sends a request of this kind to all other nodes, if they know `feature`. Takes over `own`, this
 * node's report, and returns {"node":ID,"nodes":[REPORT..],"silent":[ID..]} for the caller. */
json_t *node_reports_gather(const struct node *n, json_t *own, Tm__RepairRequest__Kind kind,
			    enum feature feature);

#endif
