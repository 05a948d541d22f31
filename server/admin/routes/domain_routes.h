/* domain_routes.h: the routes below /domains. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_DOMAIN_ROUTES_H
#define SERVER_ADMIN_ROUTES_DOMAIN_ROUTES_H

#include "server/admin/pending.h"

/* Returns false if the path is not one of these routes. */
bool domain_route(struct account_routes *a, struct request *r, const char *method);

#endif
