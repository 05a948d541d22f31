/* access_routes.h: PUT /accounts/NAME/access, who may log in to an account, however right the
 * password is. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_ACCESS_ROUTES_H
#define SERVER_ADMIN_ROUTES_ACCESS_ROUTES_H

#include "proto/op.pb-c.h"
#include "server/admin/pending.h"
#include "storage/base/arena.h"
#include "storage/base/bytes.h"

#include <jansson.h>

void access_put(struct account_routes *a, struct request *r);

/* Returns the action for the audit log, or NULL. */
const char *access_action(const json_t *body);
const char *access_sentence(const json_t *body);
/* Parses the body of the route. Returns false if it is invalid. */
bool access_json_take(const json_t *j, struct arena *arena, Tm__ChangeAccount *ret);

#endif
