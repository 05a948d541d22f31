/* forwarding_routes.h: /accounts/NAME/forwarding (server/sieve/forwarding.h). A forward gives
 * lasting access to new mail, so it takes the same rights as an application password.
 * Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_FORWARDING_ROUTES_H
#define SERVER_ADMIN_ROUTES_FORWARDING_ROUTES_H

#include "server/admin/pending.h"

void forwarding_route_get(struct account_routes *a, struct request *r);
void forwarding_route_put(struct account_routes *a, struct request *r);
void forwarding_route_delete(struct account_routes *a, struct request *r);

/* Returns a `Forwarding` for the value of the annotation. */
json_t *forwarding_json(const struct account_routes *a, struct span value);
/* Returns why deliveries on this node can send neither forwards nor vacation replies, or NULL. */
const char *forwarding_obstacle(const struct account_routes *a);

#endif
