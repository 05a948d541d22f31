/* app_password_routes.h: the pages below /accounts/NAME/app-passwords. Private to server/admin.
 * Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_APP_PASSWORD_ROUTES_H
#define SERVER_ADMIN_ROUTES_APP_PASSWORD_ROUTES_H

#include "proto/row.pb-c.h"
#include "server/admin/pending.h"

#include <jansson.h>

/* All of an account, without the secrets. */
json_t *app_passwords_json(const Tm__AccountRow *row);

void app_password_list(struct account_routes *a, struct request *r);
void app_password_post(struct account_routes *a, struct request *r);
void app_password_delete(struct account_routes *a, struct request *r);

#endif
