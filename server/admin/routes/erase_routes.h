/* erase_routes.h: erasure on request (storage/erase/eraser.h). Private to server/admin.
 *
 *	POST /accounts/NAME/erase   {} or {"earlier":true}    202, 404, 409
 *	GET  /erasures/ID                                     200
 *
 * Both send the erasure's id to every node and return the nodes' progress. No node stores the name,
 * which only serves to catch mistakes: a request covers all accounts that were deleted before
 * it. */
#ifndef SERVER_ADMIN_ROUTES_ERASE_ROUTES_H
#define SERVER_ADMIN_ROUTES_ERASE_ROUTES_H

#include "server/admin/pending.h"

void erase_post(struct account_routes *a, struct request *r);
void erasure_get(struct account_routes *a, struct request *r);

#endif
