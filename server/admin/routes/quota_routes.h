/* quota_routes.h: the page /accounts/NAME/quota. Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_QUOTA_ROUTES_H
#define SERVER_ADMIN_ROUTES_QUOTA_ROUTES_H

#include "server/admin/pending.h"

void quota_route_get(struct account_routes *a, struct request *r);
void quota_route_put(struct account_routes *a, struct request *r);
void quota_route_reset(struct account_routes *a, struct request *r);

#endif
