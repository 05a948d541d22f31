/* alias_routes.h: the routes below /aliases. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_ALIAS_ROUTES_H
#define SERVER_ADMIN_ROUTES_ALIAS_ROUTES_H

#include "server/admin/pending.h"

/* Returns false if the request is for another route. */
bool alias_route(struct account_routes *a, struct request *r, const char *method);

#endif
