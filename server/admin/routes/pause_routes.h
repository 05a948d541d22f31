/* pause_routes.h: confirms what securing has paused (storage/change/pauses.h). Confirming a setting
 * that is not paused succeeds, so a request can be repeated. Private to server/admin.
 * Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_PAUSE_ROUTES_H
#define SERVER_ADMIN_ROUTES_PAUSE_ROUTES_H

#include "server/admin/pending.h"

/* Returns the names of these bits of enum pause, as the path has them. */
json_t *pause_names_json(uint32_t bits);
void pause_confirm_setting(struct account_routes *a, struct request *r);
void pause_confirm_share(struct account_routes *a, struct request *r);

#endif
