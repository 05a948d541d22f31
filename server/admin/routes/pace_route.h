/* pace_route.h: /accounts/NAME/limits, how much the account's programs may do (server/net/meter.h).
 * Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_PACE_ROUTE_H
#define SERVER_ADMIN_ROUTES_PACE_ROUTE_H

#include "proto/op.pb-c.h"
#include "server/admin/routes/account_routes.h"
#include "storage/base/bytes.h"

#include <jansson.h>

void pace_route(struct account_routes *a, struct request *r, const char *method, struct span name);

/* Parses the body of a PUT. Returns false if it is invalid. */
bool pace_json_take(const json_t *j, Tm__ChangeAccount *c);

#endif
