/* user.h: who sent a request to the admin port, and what they may do there. Private to
 * server/admin.
 *
 * Programs on other machines have tokens, which are stored in the cluster (stored_token.h) or in a
 * file of this node. The file has a line for each token, with its name, its rights and its SHA-256.
 * `tidemark token` writes it, and records in a comment when a domain's token was created:
 *
 *	#created panel 1798304228000
 *	panel domain:example.org 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
 *	grafana read ...
 *	hoster all ...
 *
 * It is read at each use, so what is taken out of it counts no more at once. */
#ifndef SERVER_ADMIN_USER_H
#define SERVER_ADMIN_USER_H

#include "storage/base/bytes.h"
#include "storage/base/limits.h"

#include <stdbool.h>

#define ADMIN_LOCAL_USER "root or the server's user" /* the name of a caller without a token */

enum {
	ADMIN_TOKEN_MIN_BYTES = 32,
	ADMIN_TOKEN_MAX_BYTES = 256,
	ADMIN_TOKEN_NAME_MAX_BYTES = 64,
	ADMIN_DOMAIN_MAX_BYTES = 253,
};

enum admin_right {
	ADMIN_NOTHING,
	ADMIN_READ,   /* all that GET tells, but for copies of the data, and histories */
	ADMIN_DOMAIN, /* accounts of one domain */
	ADMIN_ALL,
	/* Only in the web console. */
	ADMIN_SUPPORT, /* the accounts and aliases of all domains */
	ADMIN_SELF,    /* the account that has signed in */
};

struct admin_user {
	enum admin_right right;
	char name[sizeof("account:") + ACCOUNT_NAME_MAX_BYTES]; /* a token's, or "account:NAME" */
	char domain[ADMIN_DOMAIN_MAX_BYTES + 1];
	int64_t created_ms; /* of a token from the file; 0: unknown */
};

/* Whose token it is. False: nobody's. */
bool admin_user_find(const char *file, struct span token, struct admin_user *ret);
/* Let it be for the accounts of this domain. False: that is no name of one. */
bool admin_user_narrow(struct admin_user *u, const char *domain);
/* Is this an account that they may change? */
bool admin_user_has(const struct admin_user *u, struct span account);
/* Returns the name of the user's role in the web console. */
const char *admin_user_role(const struct admin_user *u);

#endif
