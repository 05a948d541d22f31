/* account_secret.h: what a request says that opens an account. Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_ACCOUNT_SECRET_H
#define SERVER_ADMIN_ROUTES_ACCOUNT_SECRET_H

#include "server/admin/request.h"
#include "server/auth/auth.h"

/* A password, or what another server keeps instead of it. */
struct account_secret {
	const char *name; /* of the account, if it stands there */
	const char *password, *hash;
	bool none; /* "password":null: nothing does here */
};

/* Its "hash", under a name that all nodes know; NULL: it has none. It lives as long as `j`. */
const char *account_secret_hash(json_t *j);
/* From one object with a name, if it is wanted, and one of the two; it lives as long as *root,
 * which the caller frees in any case. False: it is something else. */
bool account_secret_take(const struct request *r, bool with_name, json_t **root,
			 struct account_secret *ret);
/* Why it cannot be used; NULL: it can, or making verifiers says more. */
const char *account_secret_fault(const struct account_secret *s);
/* Answers the request and returns false if the secret has a fault or the password is too weak. */
bool account_secret_check(struct request *r, const struct auth *auth,
			  const struct account_secret *s);

#endif
