/* alias_routes.h: the routes below /aliases. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_ALIAS_ROUTES_H
#define SERVER_ADMIN_ROUTES_ALIAS_ROUTES_H

#include "server/admin/pending.h"

void aliases_post(struct account_routes *a, struct request *r);
void aliases_get(struct account_routes *a, struct request *r);
void aliases_put(struct account_routes *a, struct request *r);
void aliases_delete(struct account_routes *a, struct request *r);

#endif
