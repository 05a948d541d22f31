/* openid.h: a client of an OpenID Connect provider, for the authorization code flow with PKCE
 * (OpenID Connect Core 3.1, Discovery 4, RFC 7636).
 *
 * It keeps no state. Each call fetches the provider's configuration, and each accepted code its
 * keys, so any node can finish what another has begun, and a change at the provider applies
 * immediately. It follows no redirect.
 *
 * Thread: any. The calls block for up to `timeout_ms` for each of their requests. */
#ifndef SERVER_USERS_OPENID_H
#define SERVER_USERS_OPENID_H

#include "server/users/users.h"
#include "storage/base/arena.h"

#include <stdatomic.h>

struct openid_options {
	const char *issuer; /* NULL: there is no provider */
	const char *client;
	const char *secret_file; /* NULL: the client is public */
	const char *ca;          /* NULL: the system's */
	const char *scope;       /* in addition to "openid" */
	const char *claim;       /* that names the account */
	uint64_t timeout_ms;
};

/* An authorization request. Both calls for it must get the same values. */
struct openid_request {
	const struct openid_options *options;
	const _Atomic bool *is_canceled;
	const char *redirect_uri, *state, *nonce, *verifier;
	int64_t fresh_since; /* the user must authenticate after this unix time; 0: need not */
	bool needs_name;
};

struct openid_user {
	char *name; /* NULL unless it was needed */
	char *subject;
	int64_t authenticated; /* unix seconds: auth_time, or iat if the token has none */
};

/* Both return ERR_DENIED if the response proves no user, and ERR_IO if the provider cannot be used.
 * `fault` then has the reason. The results are allocated in `a`. */
int openid_authorization_url(const struct openid_request *q, struct arena *a, char **ret,
			     struct token_fault *fault);
int openid_redeem(const struct openid_request *q, const char *code, struct arena *a,
		  struct openid_user *ret, struct token_fault *fault);

#endif
