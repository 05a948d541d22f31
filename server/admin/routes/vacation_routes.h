/* vacation_routes.h: /accounts/NAME/vacation reads and changes the account's VacationResponse of
 * JMAP. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_VACATION_ROUTES_H
#define SERVER_ADMIN_ROUTES_VACATION_ROUTES_H

#include "server/admin/pending.h"

void vacation_route_get(struct account_routes *a, struct request *r);
void vacation_route_put(struct account_routes *a, struct request *r);

#endif
