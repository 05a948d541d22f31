/* trace_route.h: GET /accounts/NAME/trace shows what happened to each message, and how a deleted
 * message can be brought back. Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_TRACE_ROUTE_H
#define SERVER_ADMIN_ROUTES_TRACE_ROUTE_H

#include "server/admin/pending.h"

void trace_get(struct account_routes *a, struct request *r);

#endif
