/* reach_routes.h: GET /cluster/reach. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_REACH_ROUTES_H
#define SERVER_ADMIN_ROUTES_REACH_ROUTES_H

#include "server/admin/pending.h"

void reach_get(struct account_routes *a, struct request *r);

#endif
