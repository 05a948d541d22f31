/* keep_route.h: /accounts/NAME/keep-deleted, whether the account has a folder with what was deleted
 * lately, and for how many days (storage/change/kept.h). Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_KEEP_ROUTE_H
#define SERVER_ADMIN_ROUTES_KEEP_ROUTE_H

#include "server/admin/pending.h"
#include "storage/base/bytes.h"

#include <jansson.h>

void keep_get(struct account_routes *a, struct request *r);
void keep_put(struct account_routes *a, struct request *r);

/* Parses a number of days or null into the value for AccountRow. Returns false if it is invalid. */
bool keep_json_take(const json_t *days, uint32_t *ret);

#endif
