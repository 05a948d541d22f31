/* cold_route.h: the pages of ops/cold. Private to server/admin.
 *
 *   GET  /cold         the report of each node on the partitions that it leads
 *   POST /cold/check   {} or {"read":true}: start a check on all nodes; 202 with the reports */
#ifndef SERVER_ADMIN_ROUTES_COLD_ROUTE_H
#define SERVER_ADMIN_ROUTES_COLD_ROUTE_H

#include "server/admin/pending.h"

void cold_get(struct account_routes *a, struct request *r);
void cold_post_check(struct account_routes *a, struct request *r);

#endif
