/* quota_routes.h: the page /accounts/NAME/quota. Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_QUOTA_ROUTES_H
#define SERVER_ADMIN_ROUTES_QUOTA_ROUTES_H

#include "server/admin/routes/account_routes.h"

/* `method`: GET, HEAD, PUT or DELETE. */
void quota_route(struct account_routes *a, struct request *r, const char *method, struct span name);

#endif
