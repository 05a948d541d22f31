/* account_routes.h: creates and deletes accounts, and changes their passwords, groups and sessions.
 * Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_ACCOUNT_ROUTES_H
#define SERVER_ADMIN_ROUTES_ACCOUNT_ROUTES_H

#include "server/admin/pending.h"

void account_post(struct account_routes *a, struct request *r);
void account_put(struct account_routes *a, struct request *r);
void account_delete(struct account_routes *a, struct request *r);
void account_put_groups(struct account_routes *a, struct request *r);
void account_allow_import(struct account_routes *a, struct request *r);
void account_kick(struct account_routes *a, struct request *r);

#endif
