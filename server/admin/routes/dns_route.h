/* dns_route.h: GET /domains/NAME/dns lists the DNS records that lead mail servers and mail
 * clients to this server. `tidemark domain dns` prints the same records without a running server.
 * Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_DNS_ROUTE_H
#define SERVER_ADMIN_ROUTES_DNS_ROUTE_H

#include "server/admin/routes/account_routes.h"

/* `domain` is in the ASCII spelling. */
void dns_route(const struct account_routes *a, struct request *r, const char *method,
	       const char *domain);

#endif
