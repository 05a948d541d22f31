/* dkim_routes.h: lists, rotates and imports a domain's DKIM keys. No answer has a private key.
 * Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_DKIM_ROUTES_H
#define SERVER_ADMIN_ROUTES_DKIM_ROUTES_H

#include "server/admin/pending.h"

void dkim_get(struct account_routes *a, struct request *r);
void dkim_rotate(struct account_routes *a, struct request *r);
void dkim_activate(struct account_routes *a, struct request *r);
void dkim_upload(struct account_routes *a, struct request *r);

#endif
