/* access.h: who may ask for what at the admin port. Private to server/admin.
 *
 *	/healthz /readyz /serving           everybody, with any Host: monitoring and load balancers
 *	/metrics /status
 *	everything else                     root and the user that this server runs as, on its
 *	                                    machine: by the Unix socket, or TCP (peer_user.h);
 *	                                    others with "Authorization: Bearer TOKEN"
 *	everything over TLS                 a token, whatever the page and the machine
 *
 * What a page of somebody else can make a browser send gets nowhere: by TCP the Host must be a
 * loopback name or the address that was called, so that no foreign name can be pointed here; who
 * has an Origin changes nothing; a body is application/json, which a page cannot send unasked.
 *
 * The token stands in a file that only this server's user and root can read. It is read at each
 * use: to change it, write another there (ACCESS_TOKEN_MIN_BYTES or more). */
#ifndef SERVER_ADMIN_ACCESS_H
#define SERVER_ADMIN_ACCESS_H

#include "server/admin/pending.h"
#include "server/admin/request.h"
#include "storage/base/log_limit.h"

struct access {
	const char *token_file;  /* of one that may do everything; NULL: there is none */
	const char *tokens_file; /* of others (user.h); NULL: there are none */
	bool is_private;         /* a Unix socket that only who may do everything can open */
	bool only_tokens;        /* other machines call it, by any name */
	struct log_limit refusals, abandoned;
};

/* Sets the answer if this must not be, or not so. When the header is there. Thread: admin's. */
void access_check(struct access *a, struct request *r, const char *method);
/* Completes access_check() when the body has arrived. Returns true if the request may be routed.
 * Otherwise it has been answered or suspended; after a suspension, call this function again. */
bool access_confirm(struct access *a, struct account_routes *routes, struct request *r,
		    const char *method);

/* Returns true if the file can be read, and has a token that is long enough. Thread: any. */
bool access_has_token(const char *file);

/* ---- the parts of these checks that a gate (gate.h) uses ---- */

/* Returns an empty span if the Authorization header has no token. */
struct span access_bearer(const struct request *r);
/* Returns false if the token is certainly unknown. Otherwise it sets r->user, which
 * token_check_start() has to confirm if r->token is TOKEN_UNCHECKED. */
bool access_take_token(const struct access *a, struct request *r, struct span token);
/* Returns true if the Host header is a loopback name, or the address that the client called. */
bool access_host_is_local(const struct request *r);
/* Returns true also if there is no body. */
bool access_body_is_json(const struct request *r);
/* Answers the request, and logs the refusal. */
void access_refuse(struct access *a, struct request *r, int status, const char *why);

#endif
