/* dns_route.h: GET /domains/NAME/dns lists the DNS records that lead mail servers and mail
 * clients to this server. `tidemark domain dns` prints the same records without a running server.
 * Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_DNS_ROUTE_H
#define SERVER_ADMIN_ROUTES_DNS_ROUTE_H

#include "server/admin/pending.h"

void dns_get(struct account_routes *a, struct request *r);

#endif
