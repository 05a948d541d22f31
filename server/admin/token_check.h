/* token_check.h: checks a token that only the cluster can confirm: a stored token, or the token of
 * a domain that may have been deleted. Private to server/admin. Thread: admin's. */
#ifndef SERVER_ADMIN_TOKEN_CHECK_H
#define SERVER_ADMIN_TOKEN_CHECK_H

#include "server/admin/pending.h"

/* Suspends the request, or answers it if the server is stopping. The request then resumes with
 * status 503, or with its final r->user, which has no right if the token is not valid.
 *
 * On entry, r->user has the token's name. It also has its rights if the token is from the file. */
void token_check_start(struct account_routes *a, struct request *r, struct span token);

#endif
