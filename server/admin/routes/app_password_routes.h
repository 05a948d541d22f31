/* app_password_routes.h: the pages below /accounts/NAME/app-passwords. Private to server/admin.
 * Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_APP_PASSWORD_ROUTES_H
#define SERVER_ADMIN_ROUTES_APP_PASSWORD_ROUTES_H

#include "proto/row.pb-c.h"
#include "server/admin/routes/account_routes.h"

#include <jansson.h>

/* All of an account, without the secrets. */
json_t *app_passwords_json(const Tm__AccountRow *row);

/* `rest`: what follows "app-passwords" in the path; empty, or from a slash on. */
void app_password_route(struct account_routes *a, struct request *r, const char *method,
			struct span account, const char *rest);

#endif
