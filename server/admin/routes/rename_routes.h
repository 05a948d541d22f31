/* rename_routes.h: renames an account, and releases its former names. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_RENAME_ROUTES_H
#define SERVER_ADMIN_ROUTES_RENAME_ROUTES_H

#include "server/admin/pending.h"

/* POST /accounts/NAME/rename */
void rename_route(struct account_routes *a, struct request *r, const char *method,
		  struct span name);
/* DELETE /former-names/NAME. Returns false if the request is for another route. */
bool former_name_route(struct account_routes *a, struct request *r, const char *method);

#endif
