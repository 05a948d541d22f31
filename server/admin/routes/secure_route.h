/* secure_route.h: "secure this account": one op replaces the password and ends all other
 * credentials. It also pauses what an intruder may have left (storage/change/pauses.h).
 * Private to server/admin and server/console. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_SECURE_ROUTE_H
#define SERVER_ADMIN_ROUTES_SECURE_ROUTE_H

#include "server/admin/pending.h"

void secure_post(struct account_routes *a, struct request *r);
/* Secures the account of a request whose user is authorized. `password` has been checked. If it is
 * NULL, one is generated, unless the account has no local password. */
void secure_account(struct account_routes *a, struct request *r, const char *password,
		    bool removes_factor);
/* Returns whether support may remove the second factor while it secures this account, which has one
 * and has no role. */
bool secure_support_may_remove_factor(const struct account_routes *a, const Tm__AccountRow *row);

#endif
