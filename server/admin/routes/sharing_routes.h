/* sharing_routes.h: GET /sharing: the accounts that share mailboxes with "anyone" although only
 * those in sharing.accounts may newly do so. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_SHARING_ROUTES_H
#define SERVER_ADMIN_ROUTES_SHARING_ROUTES_H

#include "server/admin/routes/account_routes.h"

/* False: it is another path. */
bool sharing_route(struct account_routes *a, struct request *r, const char *method);

#endif
