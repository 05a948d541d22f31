/* standby_routes.h: the operations below /standby, on the main site. Each change covers all
 * partitions, and can be repeated after a failure. */
#ifndef SERVER_ADMIN_ROUTES_STANDBY_ROUTES_H
#define SERVER_ADMIN_ROUTES_STANDBY_ROUTES_H

#include "server/admin/pending.h"

void standby_get(struct account_routes *a, struct request *r);
void standby_post(struct account_routes *a, struct request *r);
void standby_delete(struct account_routes *a, struct request *r);
void standby_post_resume(struct account_routes *a, struct request *r);

#endif
