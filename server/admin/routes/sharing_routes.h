/* sharing_routes.h: GET /sharing: the accounts that share mailboxes with "anyone" although only
 * those in sharing.accounts may newly do so. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_SHARING_ROUTES_H
#define SERVER_ADMIN_ROUTES_SHARING_ROUTES_H

#include "server/admin/pending.h"

void sharing_get(struct account_routes *a, struct request *r);

#endif
