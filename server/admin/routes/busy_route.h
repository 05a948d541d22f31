/* busy_route.h: GET /busy: what the programs of each account did today by this node. Private to
 * server/admin. */
#ifndef SERVER_ADMIN_ROUTES_BUSY_ROUTE_H
#define SERVER_ADMIN_ROUTES_BUSY_ROUTE_H

#include "server/admin/routes/account_routes.h"

/* False: it is another path. */
bool busy_route(struct account_routes *a, struct request *r, const char *method);

#endif
