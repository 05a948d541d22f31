/* scrub_route.h: the page /scrub, for ops/scrub. Private to server/admin.
 *
 *   GET  /scrub   {"node":..,"nodes":[..],"silent":[..]}: the report of each node's scrubber
 *   POST /scrub   {} or {"node":ID}: verify and repair all data now; 202, 404, 503 */
#ifndef SERVER_ADMIN_ROUTES_SCRUB_ROUTE_H
#define SERVER_ADMIN_ROUTES_SCRUB_ROUTE_H

#include "server/admin/admin.h"
#include "server/admin/request.h"

/* Returns false if the request is for another path. Thread: admin's. */
bool scrub_route(struct request *r, const struct admin_options *o, const char *method);

#endif
