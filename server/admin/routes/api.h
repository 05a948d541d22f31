/* api.h: the operations of the admin API. */
#ifndef SERVER_ADMIN_ROUTES_API_H
#define SERVER_ADMIN_ROUTES_API_H

#include "server/admin/operation.h"

extern const struct admin_api admin_api;

#endif
