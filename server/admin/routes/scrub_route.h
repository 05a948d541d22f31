/* scrub_route.h: the page /scrub, for ops/scrub. Private to server/admin.
 *
 *   GET  /scrub   {"node":..,"nodes":[..],"silent":[..]}: the report of each node's scrubber
 *   POST /scrub   {} or {"node":ID}: verify and repair all data now; 202, 404, 503 */
#ifndef SERVER_ADMIN_ROUTES_SCRUB_ROUTE_H
#define SERVER_ADMIN_ROUTES_SCRUB_ROUTE_H

#include "server/admin/pending.h"

void scrub_get(struct account_routes *a, struct request *r);
void scrub_post(struct account_routes *a, struct request *r);

#endif
