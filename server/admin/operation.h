/* operation.h: the row that describes one operation of the admin API. Dispatch, 404 and 405,
 * permissions, the audit log, /openapi.json and docs/reference/routes.md all follow from it. The
 * rows are in routes/api.c, and the console adds its own.
 *
 * In a path, {x} matches up to the next slash, and {x...} matches all the rest. The handler finds
 * the decoded values in its request:
 *
 *	{name}     r->name, an account or an alias. Below /accounts/, pending_resolve() has run.
 *	{domain}   r->domain, valid and normalized.
 *	any other  r->item. It must be the last, in the form {x...}.
 *
 *   OP1  The operator may use every operation. Another role may use it only if the row lists it.
 *   OP2  A domain's token or administrator passes only if {name} and {domain} are in that domain.
 *        The handler must check the names in a body, and filter the lists that it returns.
 *   OP3  With FOR_OWNER, the console also serves /accounts/{name}/X as /me/X. The handler then
 *        finds r->self set, and the right ADMIN_SELF.
 *
 * Thread: any. */
#ifndef SERVER_ADMIN_OPERATION_H
#define SERVER_ADMIN_OPERATION_H

#include "server/admin/pending.h"

#define ANSWER_TEXT      "text" /* also if the status is 503 */
#define ANSWER_CSV       "csv"
#define OWN_ACCOUNT_PATH "/me" /* The operations below it act on the account that has signed in. */

enum {
	FOR_READ_ONLY = 1 << ADMIN_READ,
	FOR_DOMAIN = 1 << ADMIN_DOMAIN,
	FOR_SUPPORT = 1 << ADMIN_SUPPORT,
	FOR_USER = 1 << ADMIN_SELF,
	FOR_STAFF = FOR_READ_ONLY | FOR_DOMAIN | FOR_SUPPORT,
	FOR_ALL_ROLES = FOR_STAFF | FOR_USER,
	FOR_OWNER = 1 << 16, /* OP3 */
};

enum {
	AUDIT_NEVER = 1 << 0,   /* It changes no setting, as with a sign-in or a backup. */
	AUDIT_RESET = 1 << 1,   /* It can give staff access to the account (rule AD2). */
	AUDIT_REMOVAL = 1 << 2, /* Its account or domain no longer exists afterward. */
};

struct query_parameter {
	const char *name; /* NULL ends the list */
	enum { QUERY_TEXT, QUERY_BOOLEAN, QUERY_PAGE_SIZE } type;
	const char *description;
};

struct operation {
	const char *method; /* GET includes HEAD */
	const char *path;
	/* Answers the request, or suspends it (pending.h). */
	void (*run)(struct account_routes *a, struct request *r);
	unsigned roles;          /* FOR_..., besides the operator */
	bool is_public;          /* It needs no credentials, except over TLS and in the console. */
	bool is_lengthy;         /* It takes much time or memory, so it waits for a turn (EX3). */
	size_t extra_body_bytes; /* beyond ADMIN_BODY_MAX_BYTES */

	/* The action in the audit log, if the method and the path do not tell enough. */
	const char *action;
	const char *(*action_of)(const json_t *body); /* instead, if it depends on the body */
	/* The entry in the readable audit log, without its subject: "renamed {name} to {.name}".
	 * {name}, {domain} and {item} are from the path, {.key} from the body, and {values} lists
	 * the body without its secrets. A change without a sentence is recorded with its method and
	 * path. A GET is recorded only if it has one, and not if users read their own account. */
	const char *audit;
	const char *(*audit_of)(const json_t *body); /* instead, if it depends on the body */
	unsigned audit_flags;                        /* AUDIT_... */

	/* The description. Bodies are in the notation of routes/openapi_schema.h, or NULL. */
	int status; /* of success; 0 means 200 */
	const char *summary;
	const struct query_parameter *query;
	const char *body;
	const char *answer;
	const char *faults; /* its statuses besides those of all operations: "404 503" */
};

/* Decides who gets 404 or 405 for a request that matches no operation. Others get 403. No handler
 * runs for such a request, so a rule grants nothing, and a new operation needs none. */
struct unmatched_rule {
	const char *path;        /* NULL ends the list; the first match applies */
	unsigned reads, changes; /* FOR_... */
};

struct admin_api {
	const struct operation *operations;
	size_t count;
	const struct unmatched_rule *unmatched;
	const struct admin_api *base; /* the API that this one extends, or NULL */
};

/* They point into the path. Those that the pattern lacks are NULL. */
struct path_parameters {
	struct span name, domain;
	const char *item;
};

/* Counts the operations of the base first. Returns NULL after the last one. */
const struct operation *operation_at(const struct admin_api *api, size_t i);
/* Returns what follows OWN_ACCOUNT_PATH in the operation's second path (OP3), or NULL if it has
 * none in this API. */
const char *operation_own_suffix(const struct admin_api *api, const struct operation *o);
/* Returns the first operation with this method, or with any if `method` is NULL, whose pattern
 * matches `path`. Returns NULL if there is none. */
const struct operation *operation_find(const struct admin_api *api, const char *method,
				       const char *path, struct path_parameters *ret);
/* Applies OP1 and OP2, or else the rules for unmatched requests. */
bool operation_permits(const struct admin_api *api, const struct admin_user *user,
		       const char *method, const char *path);
bool roles_include(unsigned roles, enum admin_right right);

#endif
