/* copy_routes.h: the page /copy, for ops/backup: a copy of the data directory beside the data
 * (storage/backup/data_copy.h). Private to server/admin.
 *
 *   POST   /copy    makes one, instead of the one that is there; 202
 *   GET    /copy    {"state":"none"|"in-work"|"ready"|"failed","directory":..,"error":..,
 *                   "uidvalidity":..,"after":..}
 *   PUT    /copy    {"taken":NAME}: it is safe elsewhere; 204, 404
 *   DELETE /copy    removes it; 204
 *
 * 409: one is in work. The copy is for who can read the data directory; it does not come by HTTP.
 */
#ifndef SERVER_ADMIN_ROUTES_COPY_ROUTES_H
#define SERVER_ADMIN_ROUTES_COPY_ROUTES_H

#include "server/admin/pending.h"

void copy_get(struct account_routes *a, struct request *r);
void copy_post(struct account_routes *a, struct request *r);
void copy_put(struct account_routes *a, struct request *r);
void copy_delete(struct account_routes *a, struct request *r);

#endif
