/* token_routes.h: creates, lists and revokes stored tokens (stored_token.h) at /tokens. Private to
 * server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_ROUTES_TOKEN_ROUTES_H
#define SERVER_ADMIN_ROUTES_TOKEN_ROUTES_H

#include "server/admin/pending.h"

void token_list(struct account_routes *a, struct request *r);
void token_list_of_account(struct account_routes *a, struct request *r);
void token_post(struct account_routes *a, struct request *r);
void token_delete(struct account_routes *a, struct request *r);

#endif
