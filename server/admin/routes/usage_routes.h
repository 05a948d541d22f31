/* usage_routes.h: the routes below /usage, which report the current usage for billing, by domain or
 * by account, as JSON or CSV. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_USAGE_ROUTES_H
#define SERVER_ADMIN_ROUTES_USAGE_ROUTES_H

#include "server/admin/pending.h"

/* Returns false if the path is not one of these routes. */
bool usage_route(struct account_routes *a, struct request *r, const char *method);

#endif
