/* alias_list.h: GET /aliases. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_ALIAS_LIST_H
#define SERVER_ADMIN_ROUTES_ALIAS_LIST_H

#include "server/admin/pending.h"

void alias_list(struct account_routes *a, struct request *r);

#endif
