/* scrub_status.h: the scrubbers of this node and of the other nodes, for the admin API and the
 * metrics. Thread: any that may block. */
#ifndef SERVER_STATUS_SCRUB_STATUS_H
#define SERVER_STATUS_SCRUB_STATUS_H

#include "replication/partition/shared.h"
#include "storage/base/metrics.h"

#include <jansson.h>

/* Returns the body of GET /scrub. The caller owns it. */
json_t *scrub_status_json(struct node *n);
/* Starts a scrub on one node, or on all reachable nodes if `node` is 0. Returns OK, ERR_NOT_FOUND,
 * ERR_UNSUPPORTED (the cluster is not finalized) or ERR_TIMED_OUT. */
int scrub_status_start(struct node *n, uint32_t node);

void scrub_metrics_register(struct metrics *m, struct node *n);

#endif
