/* provider_link_routes.h: /accounts/NAME/provider-link (storage/change/provider_link.h).
 * Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_PROVIDER_LINK_ROUTES_H
#define SERVER_ADMIN_ROUTES_PROVIDER_LINK_ROUTES_H

#include "server/admin/pending.h"

/* Returns NULL if the account has no link. */
json_t *provider_link_json(const Tm__AccountRow *row);
void provider_link_put(struct account_routes *a, struct request *r);
void provider_link_delete(struct account_routes *a, struct request *r);

#endif
