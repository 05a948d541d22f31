/* usage_routes.h: the routes below /usage, which report the current usage for billing, by domain or
 * by account, as JSON or CSV. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_USAGE_ROUTES_H
#define SERVER_ADMIN_ROUTES_USAGE_ROUTES_H

#include "server/admin/pending.h"

void usage_by_domain(struct account_routes *a, struct request *r);
void usage_by_domain_csv(struct account_routes *a, struct request *r);
void usage_by_account(struct account_routes *a, struct request *r);
void usage_by_account_csv(struct account_routes *a, struct request *r);

#endif
