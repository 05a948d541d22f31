/* unmatched.h: who gets 404 or 405 instead of 403 for a request that matches no operation. */
#ifndef SERVER_ADMIN_ROUTES_UNMATCHED_H
#define SERVER_ADMIN_ROUTES_UNMATCHED_H

#include "server/admin/operation.h"

extern const struct unmatched_rule admin_unmatched[];

#endif
