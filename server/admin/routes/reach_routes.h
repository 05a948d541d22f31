/* reach_routes.h: GET /cluster/reach. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_REACH_ROUTES_H
#define SERVER_ADMIN_ROUTES_REACH_ROUTES_H

#include "server/admin/routes/account_routes.h"

/* {"nodes":[{"node":2,"silent":[1],"etcd":"well"},..]}: what the other nodes that this one reaches
 * see. False: it is another path. */
bool reach_route(struct account_routes *a, struct request *r, const struct admin_options *o,
		 const char *method);

#endif
