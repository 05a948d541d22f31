/* request.h: one HTTP request of the admin port, and how it is answered. Private to server/admin.
 * Thread: admin's, but for what pending.c sets. */
#ifndef SERVER_ADMIN_REQUEST_H
#define SERVER_ADMIN_REQUEST_H

#include "server/admin/user.h"
#include "storage/base/buf.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct admin;
struct pending;
struct MHD_Connection;

#define REQUEST_MAGIC 0x4e90e571u
#define REQUEST_JSON  "application/json"

/* The progress of a token that only the cluster can confirm (token_check.h). */
enum token_state { TOKEN_DECIDED, TOKEN_UNCHECKED, TOKEN_CHECKED };

struct request {
	uint32_t magic;
	struct admin *admin;
	struct MHD_Connection *connection;
	struct admin_user user;
	enum token_state token;
	char method[8];  /* that changes something; else "" */
	struct buf path; /* decoded, without the query; NUL behind */
	bool bad_path;
	bool begun;     /* on_request() was called */
	bool too_big;   /* the body is */
	bool suspended; /* in this call; its answer comes in a later one */
	struct buf body;
	bool is_alias; /* pending_resolve() has found an alias */
	/* From pending_resolve(), or NULL. All are freed with g_free(). */
	char *account;               /* the name in the request, in its stored spelling */
	char *account_key;           /* if there is no such account: a key that no account has */
	char *account_name;          /* the current name; NULL if there is no such account */
	struct pending *pending;     /* what it waits for */
	struct request *prev, *next; /* in waiting */

	int status; /* 0: no answer yet */
	const char *type;
	const char *allow; /* of a 405 */
	struct buf answer;
};

/* What follows `page` in the path, empty or from a slash on; NULL: it is another page. */
const char *request_below(const struct request *r, const char *page);
bool request_is_get(const char *method); /* or HEAD */

/* What its body says, without a key twice: json_decref(). NULL: it is no JSON. */
json_t *request_body(const struct request *r);

/* Each sets status, type and answer. */
void request_text(struct request *r, int status, const char *text);
void request_json(struct request *r, int status, json_t *j); /* steals j */
void request_error(struct request *r, int status, const char *what);
void request_not_allowed(struct request *r, const char *allow);

#endif
