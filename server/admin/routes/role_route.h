/* role_route.h: PUT /accounts/NAME/role sets the account's role in the web console. Private to
 * server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_ROLE_ROUTE_H
#define SERVER_ADMIN_ROUTES_ROLE_ROUTE_H

#include "server/admin/pending.h"

/* Returns "user" for a role that this release does not know. Thread: any. */
const char *role_name(Tm__AccountRole role);
void role_put(struct account_routes *a, struct request *r);

#endif
