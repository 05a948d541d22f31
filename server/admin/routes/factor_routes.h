/* factor_routes.h: the operator removes an account's second factor, or restores it from a backup.
 * Its owner's routes are in server/console/me_factor.c. */
#ifndef SERVER_ADMIN_ROUTES_FACTOR_ROUTES_H
#define SERVER_ADMIN_ROUTES_FACTOR_ROUTES_H

#include "server/admin/pending.h"

/* Describes the account's second factor without its secrets. Returns NULL if it has none. */
json_t *factor_json(const Tm__AccountRow *row);
void factor_put(struct account_routes *a, struct request *r);
void factor_delete(struct account_routes *a, struct request *r);

#endif
