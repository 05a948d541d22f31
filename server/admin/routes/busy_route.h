/* busy_route.h: GET /busy: what the programs of each account did today by this node. Private to
 * server/admin. */
#ifndef SERVER_ADMIN_ROUTES_BUSY_ROUTE_H
#define SERVER_ADMIN_ROUTES_BUSY_ROUTE_H

#include "server/admin/pending.h"

void busy_get(struct account_routes *a, struct request *r);

#endif
