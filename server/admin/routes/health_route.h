/* health_route.h: GET /cluster/health reports the nodes with their main metrics, the partitions
 * that are moving, and the problems of health_checks.h.
 * Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_HEALTH_ROUTE_H
#define SERVER_ADMIN_ROUTES_HEALTH_ROUTE_H

#include "server/admin/routes/account_routes.h"

/* Returns false if the request has another path. */
bool health_route(struct account_routes *a, struct request *r, const struct admin_options *o,
		  const char *method);

#endif
