/* cold_totals.h: the state of old mail, added up over the partitions that this node leads, as JSON
 * and as metrics. It reads only memory. Thread: any. */
#ifndef SERVER_STATUS_COLD_TOTALS_H
#define SERVER_STATUS_COLD_TOTALS_H

#include "replication/partition/shared.h"
#include "storage/base/metrics.h"
#include "storage/packer/pack_status.h"

#include <jansson.h>

enum { COLD_PROBLEMS_SHOWN = 1000 };

/* Returns a ColdNode of the admin API, without its `check`. The caller owns it. */
json_t *cold_totals_json(struct node *n);
/* Returns a ColdProblem of the admin API. The caller owns it. */
json_t *cold_problem_json(const struct pack_problem *problem);
/* Counts one more partition for `reason` in an array of ColdReason, unless `reason` is empty. */
void cold_reason_count(json_t *reasons, const char *reason);

/* The metrics exist while a store is configured, or the rows of a led partition name one. */
void cold_metrics_register(struct metrics *m, struct node *n);

#endif
