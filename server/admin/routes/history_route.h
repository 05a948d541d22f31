/* history_route.h: /accounts/NAME/history: what happened to an account's mail, the oldest first.
 * Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_HISTORY_ROUTE_H
#define SERVER_ADMIN_ROUTES_HISTORY_ROUTE_H

#include "server/admin/pending.h"
#include "storage/base/bytes.h"

void history_get(struct account_routes *a, struct request *r);
/* For request.refine. Adds `sources`: the histories of up to 20 accounts from which messages were
 * copied or moved, as far as the user may read them. Such an event has `source`, an index of it. */
void history_get_with_sources(struct account_routes *a, struct request *r);

#endif
