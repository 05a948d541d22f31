/* binding_routes.h: /accounts/{name}/binding and /accounts/{name}/departure, with which the
 * operator decides what server/auth/binding_check.h leaves open. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_BINDING_ROUTES_H
#define SERVER_ADMIN_ROUTES_BINDING_ROUTES_H

#include "server/admin/pending.h"

void binding_get(struct account_routes *a, struct request *r);
void binding_put(struct account_routes *a, struct request *r);
void binding_delete(struct account_routes *a, struct request *r);
void departure_post(struct account_routes *a, struct request *r);

/* Adds the fields of a binding to an account's JSON. Accepts NULL for `b`. Thread: any. */
void binding_add_json(json_t *account, const Tm__Binding *b);

#endif
