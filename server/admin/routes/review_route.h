/* review_route.h: lists the settings that an intruder may have left in an account. Private to
 * server/admin. */
#ifndef SERVER_ADMIN_ROUTES_REVIEW_ROUTE_H
#define SERVER_ADMIN_ROUTES_REVIEW_ROUTE_H

#include "server/admin/pending.h"

/* Takes the reference to `review`, whose `unread` names the parts that could not be read. `row` is
 * NULL if it is one of them. It runs as a callback of the request's ask. */
typedef void review_done(void *data, json_t *review, const Tm__AccountRow *row);

/* Thread: as for the request's ask. */
void review_start(struct pending *p, review_done *done, void *data);
/* Thread: admin's. */
void review_get(struct account_routes *a, struct request *r);

#endif
