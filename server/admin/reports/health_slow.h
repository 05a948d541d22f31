/* health_slow.h: the checks of nodes that are slow or set aside (server/status/slow_report.h). */
#ifndef SERVER_ADMIN_REPORTS_HEALTH_SLOW_H
#define SERVER_ADMIN_REPORTS_HEALTH_SLOW_H

#include "server/admin/reports/health_checks.h"

/* Reports each such node once, whichever nodes know of it. */
void health_check_slow_nodes(const struct health *h);
/* Returns true if the node has been slow recently, which explains its stalls and late answers. */
bool health_is_slow(const struct health *h, json_int_t node);
/* Returns the partition's learner, or 0 if it has none or that node is aside. Nothing is being
 * copied to a node that is aside. */
json_int_t health_joining_learner(const struct health *h, const json_t *partition);

#endif
