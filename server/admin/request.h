/* request.h: one HTTP request of the admin port, and how it is answered. Private to server/admin
 * and server/console. Thread: a worker (exchange.h), except for what pending.c sets. */
#ifndef SERVER_ADMIN_REQUEST_H
#define SERVER_ADMIN_REQUEST_H

#include "proto/op.pb-c.h"
#include "server/admin/user.h"
#include "server/http/http_status.h"
#include "storage/base/buf.h"

#include <glib.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct admin_options;
struct conn;
struct http_head;
struct pending;

#define REQUEST_MAGIC 0x4e90e571u
#define REQUEST_JSON  "application/json"

enum { REQUEST_ADDRESS_BYTES = 64 }; /* of IPv6, with the name of an interface */

/* The progress of a token that only the cluster can confirm (token_check.h). */
enum token_state { TOKEN_DECIDED, TOKEN_UNCHECKED, TOKEN_CHECKED };

/* The progress of a lengthy operation (exchange.h, EX3). */
enum request_turn { TURN_NONE, TURN_WANTED, TURN_GIVEN };

struct request {
	uint32_t magic;
	const struct admin_options *options; /* of the listener */
	int socket; /* a duplicate, which stays valid if the connection closes; or -1 */
	char peer[REQUEST_ADDRESS_BYTES];
	GPtrArray *headers, *query; /* names and values in turn */
	struct admin_user user;
	enum token_state token;
	char method[8];  /* that changes something; else "" */
	struct buf path; /* decoded, without the query; NUL behind */
	bool bad_path;
	bool too_big;   /* the body is */
	bool suspended; /* in this call; its answer comes in a later one */
	enum request_turn turn;
	struct buf body;
	/* The parameters of the path (operation.h), for the handler. */
	struct span name;
	char domain[ADMIN_DOMAIN_MAX_BYTES + 1];
	const char *item;

	bool is_alias; /* pending_resolve() has found an alias */
	/* From pending_resolve(), or NULL. All are freed with g_free(). */
	char *account;      /* the name in the request, in its stored spelling */
	char *account_key;  /* if there is no such account: a key that no account has */
	char *account_name; /* the current name; NULL if there is no such account */
	Tm__AccountRole account_role;
	uint64_t account_id; /* 0: there is no such account */
	bool account_has_password;
	bool is_audited;             /* Its entry for the audit log has been sent. */
	uint64_t command_ms;         /* when it arrived (O11) */
	struct pending *pending;     /* what it waits for */
	struct request *prev, *next; /* in waiting */

	/* Set by a gate (gate.h). */
	void *gate_state;
	const char *client;  /* the address that a proxy has reported; NULL: the peer's */
	const char *own_key; /* of the account that has signed in; NULL: none has */
	Tm__Asker *self;     /* that account, if the user acts on it as its owner; otherwise NULL */
	bool by_app_password; /* `self` has signed in with an application password */
	bool cannot_send;     /* the scope of that login forbids sending */
	uint64_t renewed;     /* the credentials of `self` after it has revoked a password; or 0 */
	const Tm__ConsoleSession *console_session; /* a token fails if this was signed out */

	/* If set, it turns the JSON of request_gathered() with status 200 into the answer. It runs
	 * on a worker, so that no event loop has to do lengthy work. */
	json_t *(*refine)(const struct request *r, json_t *gathered);
	json_t *gathered;

	int status; /* 0: no answer yet */
	const char *type;
	const char *allow; /* of a 405 */
	struct buf answer_headers;
	struct buf answer;
};

/* Copies all that handlers need from the header and the connection. Thread: the listener's loop. */
void request_begin(struct request *r, const struct http_head *h, const struct conn *c);
void request_end(struct request *r);

/* What follows `page` in the path, empty or from a slash on; NULL: it is another page. */
const char *request_below(const struct request *r, const char *page);
bool request_is_get(const char *method); /* or HEAD */
/* These return NULL if the request has none with this name. */
const char *request_header(const struct request *r, const char *name);
const char *request_last_header(const struct request *r, const char *name);
const char *request_parameter(const struct request *r, const char *name);
/* Also counts repeated parameters, and those without a value. */
unsigned request_parameter_count(const struct request *r);
/* Writes the IP address of the connection's peer, which is empty for a Unix socket. */
void request_peer(const struct request *r, char ret[static REQUEST_ADDRESS_BYTES]);

/* What its body says, without a key twice: json_decref(). NULL: it is no JSON. */
json_t *request_body(const struct request *r);

void request_add_header(struct request *r, const char *name, const char *value);
/* Each sets status, type and answer. */
void request_text(struct request *r, int status, const char *text);
void request_json(struct request *r, int status, json_t *j); /* steals j */
/* Like request_json(), but leaves a successful answer to `refine` if that is set. */
void request_gathered(struct request *r, int status, json_t *j);
void request_error(struct request *r, int status, const char *what);
void request_not_allowed(struct request *r, const char *allow);

#endif
