/* cold_route.h: the pages of ops/cold. Private to server/admin.
 *
 *   GET  /cold         the report of each node on the partitions that it leads
 *   POST /cold/check   {} or {"read":true}: start a check on all nodes; 202 with the reports */
#ifndef SERVER_ADMIN_ROUTES_COLD_ROUTE_H
#define SERVER_ADMIN_ROUTES_COLD_ROUTE_H

#include "server/admin/admin.h"
#include "server/admin/request.h"

/* Returns false if the request is for another path. Thread: admin's. */
bool cold_route(struct request *r, const struct admin_options *o, const char *method);

#endif
