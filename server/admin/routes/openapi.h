/* openapi.h: the page /openapi.json, which describes the others to programs (OpenAPI 3.0). Private
 * to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_OPENAPI_H
#define SERVER_ADMIN_ROUTES_OPENAPI_H

#include "server/admin/request.h"

/* False: it is another page. Thread: admin's. */
bool openapi_route(struct request *r, const char *method);

#endif
