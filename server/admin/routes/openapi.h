/* openapi.h: the page /openapi.json, which describes the others to programs (OpenAPI 3.0). Private
 * to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_OPENAPI_H
#define SERVER_ADMIN_ROUTES_OPENAPI_H

#include "server/admin/pending.h"

void openapi_get(struct account_routes *a, struct request *r);

#endif
