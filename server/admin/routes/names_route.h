/* names_route.h: /accounts/NAME/names, how the account's programs see the names of its
 * mailboxes (storage/base/name_style.h). Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_NAMES_ROUTE_H
#define SERVER_ADMIN_ROUTES_NAMES_ROUTE_H

#include "server/admin/pending.h"
#include "storage/base/bytes.h"

#include <jansson.h>

void names_get(struct account_routes *a, struct request *r);
void names_put(struct account_routes *a, struct request *r);

/* Parses a style or null into the value for AccountRow. Returns false if it is invalid. */
bool names_json_take(const json_t *names, uint32_t *ret);

#endif
