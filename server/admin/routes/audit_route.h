/* audit_route.h: pages of the audit log. Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_AUDIT_ROUTE_H
#define SERVER_ADMIN_ROUTES_AUDIT_ROUTE_H

#include "server/admin/pending.h"

/* Answers with the entries of the account in the path, or else with those of all partitions. */
void audit_get(struct account_routes *a, struct request *r);

#endif
