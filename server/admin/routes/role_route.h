/* role_route.h: PUT /accounts/NAME/role sets the account's role in the web console. Private to
 * server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_ROLE_ROUTE_H
#define SERVER_ADMIN_ROUTES_ROLE_ROUTE_H

#include "server/admin/routes/account_routes.h"

/* Returns "user" for a role that this release does not know. Thread: any. */
const char *role_name(Tm__AccountRole role);
void role_route(struct account_routes *a, struct request *r, const char *method, struct span name);

#endif
