/* sending_routes.h: /accounts/{name}/sending and /domains/{domain}/sending. Each handler serves
 * both paths, and answers with the counters. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_SENDING_ROUTES_H
#define SERVER_ADMIN_ROUTES_SENDING_ROUTES_H

#include "server/admin/pending.h"

void sending_route_get(struct account_routes *a, struct request *r);
void sending_route_put(struct account_routes *a, struct request *r);
void sending_route_reset(struct account_routes *a, struct request *r);

#endif
