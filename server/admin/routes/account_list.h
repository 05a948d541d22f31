/* account_list.h: GET /accounts. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_ACCOUNT_LIST_H
#define SERVER_ADMIN_ROUTES_ACCOUNT_LIST_H

#include "server/admin/pending.h"

void account_list_route(struct account_routes *a, struct request *r);

#endif
