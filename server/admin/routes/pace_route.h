/* pace_route.h: /accounts/NAME/limits, how much the account's programs may do (server/net/meter.h).
 * Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_PACE_ROUTE_H
#define SERVER_ADMIN_ROUTES_PACE_ROUTE_H

#include "proto/op.pb-c.h"
#include "server/admin/pending.h"
#include "storage/base/bytes.h"

#include <jansson.h>

void pace_get(struct account_routes *a, struct request *r);
void pace_put(struct account_routes *a, struct request *r);

/* Parses the body of a PUT. Returns false if it is invalid. */
bool pace_json_take(const json_t *j, Tm__ChangeAccount *c);

#endif
