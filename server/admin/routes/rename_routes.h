/* rename_routes.h: renames an account, and releases its former names. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_RENAME_ROUTES_H
#define SERVER_ADMIN_ROUTES_RENAME_ROUTES_H

#include "server/admin/pending.h"

void rename_post(struct account_routes *a, struct request *r);
void former_name_delete(struct account_routes *a, struct request *r);

#endif
