/* rename_routes.h: renames an account, and releases its former names. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_RENAME_ROUTES_H
#define SERVER_ADMIN_ROUTES_RENAME_ROUTES_H

#include "server/admin/pending.h"

/* Returns false if the configuration forbids renaming this account, whatever the new name. */
bool rename_is_possible(const struct pending *p, const Tm__AccountRow *row);
void rename_post(struct account_routes *a, struct request *r);
void former_name_delete(struct account_routes *a, struct request *r);

#endif
