/* addresses_route.h: /accounts/NAME/addresses, from which the account may send beside its own.
 * Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_ADDRESSES_ROUTE_H
#define SERVER_ADMIN_ROUTES_ADDRESSES_ROUTE_H

#include "server/admin/pending.h"
#include "storage/base/bytes.h"

void addresses_get(struct account_routes *a, struct request *r);
void addresses_put(struct account_routes *a, struct request *r);

#endif
