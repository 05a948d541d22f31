/* restore_route.h: POST /accounts/NAME/restore moves messages out of the recovery folder
 * (storage/change/kept.h), Trash or Junk. Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_RESTORE_ROUTE_H
#define SERVER_ADMIN_ROUTES_RESTORE_ROUTE_H

#include "server/admin/pending.h"

void restore_post(struct account_routes *a, struct request *r);

#endif
