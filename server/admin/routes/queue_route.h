/* queue_route.h: PUT /accounts/NAME/queue, which marks an account as a queue or removes the mark
 * (storage/change/evaluate_queue.h). Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_QUEUE_ROUTE_H
#define SERVER_ADMIN_ROUTES_QUEUE_ROUTE_H

#include "server/admin/pending.h"

void queue_put(struct account_routes *a, struct request *r);

#endif
