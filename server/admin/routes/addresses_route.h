/* addresses_route.h: /accounts/NAME/addresses, from which the account may send beside its own.
 * Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_ADDRESSES_ROUTE_H
#define SERVER_ADMIN_ROUTES_ADDRESSES_ROUTE_H

#include "server/admin/routes/account_routes.h"
#include "storage/base/bytes.h"

void addresses_route(struct account_routes *a, struct request *r, const char *method,
		     struct span name);

#endif
