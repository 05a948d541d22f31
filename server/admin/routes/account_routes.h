/* account_routes.h: the pages below /accounts (admin.h lists them). Private to server/admin.
 *
 * What an account's leader has to say is asked for, and the request is suspended meanwhile
 * (pending.h). Questions may outlive all of this. Thread: admin's, but for new, stop and free:
 * main. */
#ifndef SERVER_ADMIN_ROUTES_ACCOUNT_ROUTES_H
#define SERVER_ADMIN_ROUTES_ACCOUNT_ROUTES_H

#include "server/admin/pending.h"

/* False: the path is none of these. Else `r` is answered, or suspended. */
bool account_route(struct account_routes *a, struct request *r, const char *method);
/* Ends all sessions of the account. */
void account_kick(struct account_routes *a, struct request *r, const char *method,
		  struct span name);

#endif
