/* account_routes.h: the pages below /accounts (admin.h lists them). Private to server/admin.
 *
 * What an account's leader has to say is asked for, and the request is suspended meanwhile
 * (pending.h). Questions may outlive all of this. Thread: admin's, but for new, stop and free:
 * main. */
#ifndef SERVER_ADMIN_ACCOUNT_ROUTES_H
#define SERVER_ADMIN_ACCOUNT_ROUTES_H

#include "server/admin/admin.h"
#include "server/admin/request.h"

struct account_routes; /* opaque */

/* False: the path is none of these. Else `r` is answered, or suspended. */
bool account_route(struct account_routes *a, struct request *r, const char *method);
/* Ends all sessions of the account. */
void account_kick(struct account_routes *a, struct request *r, const char *method,
		  struct span name);

/* ---- pending.c ---- */

/* The caller owns it: account_routes_free(), once no request is left. */
struct account_routes *account_routes_new(const struct admin_options *o);
/* The request ends, answered or not. */
void account_routes_forget(struct account_routes *a, struct request *r);
/* Answer and resume all that wait; refuse what still comes. */
void account_routes_stop(struct account_routes *a);
/* Accepts NULL, leaves NULL. */
void account_routes_free(struct account_routes **a);

#endif
