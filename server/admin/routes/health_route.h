/* health_route.h: GET /cluster/health reports the nodes with their main metrics, the partitions
 * that are moving, and the problems of health_checks.h.
 * Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_HEALTH_ROUTE_H
#define SERVER_ADMIN_ROUTES_HEALTH_ROUTE_H

#include "server/admin/pending.h"

void health_get(struct account_routes *a, struct request *r);

#endif
