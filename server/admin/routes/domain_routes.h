/* domain_routes.h: the routes below /domains. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_DOMAIN_ROUTES_H
#define SERVER_ADMIN_ROUTES_DOMAIN_ROUTES_H

#include "server/admin/pending.h"

void domains_list(struct account_routes *a, struct request *r);
void domains_post(struct account_routes *a, struct request *r);
void domains_get(struct account_routes *a, struct request *r);
void domains_get_hosted(struct account_routes *a, struct request *r);
void domains_put(struct account_routes *a, struct request *r);
void domains_delete(struct account_routes *a, struct request *r);
void domains_suspend(struct account_routes *a, struct request *r);
void domains_resume(struct account_routes *a, struct request *r);

#endif
