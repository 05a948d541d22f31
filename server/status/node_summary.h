/* node_summary.h: the state and the main metrics of a node, small enough for one frame:
 *
 *	{"sampled":UNIX_MS, "why":"", "coordinator":{..}, "copying":{"PARTITION":PERCENT},
 *	 "probes":{..}, "metrics":{"NAME":{"LABEL":VALUE}, "NAME_bucket":{"LABEL":{"LE":VALUE}}}}
 *
 * Each metric is summed by at most one label. `why`, `coordinator` and `probes` are from
 * cluster_json.h. server_admin.c adds "console", "backed_up" from backup_coverage.h, "limited"
 * from server/front/limited.h, and "bindings" from server/auth/binding_problems.h. */
#ifndef SERVER_STATUS_NODE_SUMMARY_H
#define SERVER_STATUS_NODE_SUMMARY_H

#include "storage/base/arena.h"
#include "storage/base/metrics.h"

#include <jansson.h>

/* `cluster` is the result of cluster_json(), or NULL. The caller owns the result. Thread: any
 * except a loop's, because some metrics wait for the loops. */
json_t *node_summary(struct metrics *m, const json_t *cluster);

/* Lets the loops answer other nodes. It takes a sample only on request, on a thread of its own. */
struct summary_cache;

/* Thread: main, for these three. Stop it before the loops end, and free it afterwards. Both accept
 * NULL. */
struct summary_cache *summary_cache_new(json_t *(*sample)(void *data), void *data);
void summary_cache_stop(struct summary_cache *c);
void summary_cache_free(struct summary_cache **c);

/* Requests a new sample and returns the previous one, or "" if it is old. Thread: any. */
char *summary_cache_get(struct summary_cache *c, struct arena *a);

#endif
