/* console_private.h: what the files of server/console share. Thread: a listener's, unless a comment
 * names another. */
#ifndef SERVER_CONSOLE_CONSOLE_PRIVATE_H
#define SERVER_CONSOLE_CONSOLE_PRIVATE_H

#include "server/admin/gate.h"
#include "server/admin/pending.h"
#include "server/config/config.h"
#include "server/console/console.h"
#include "storage/base/fair.h"
#include "storage/base/inbox.h"
#include "storage/base/workpool.h"
#include "storage/change/provider_link.h"
#include "storage/change/second_factor.h"

#include <glib.h>
#include <pthread.h>

struct console {
	/* Fixed. */
	struct console_options options;
	struct admin_gate gate;
	char *sessions_file;             /* WC4; NULL: there is none */
	struct workpool *provider_calls; /* NULL: there is no identity provider */
	_Atomic bool is_stopping;

	/* The loop's. */
	GQueue logins, sign_outs;
	struct message stop;

	pthread_mutex_t lock;        /* all below */
	GHashTable *ended;           /* the ids of sessions that were signed out */
	int64_t not_before_ms;       /* `ended` is incomplete for sessions that began earlier */
	int64_t local_not_before_ms; /* likewise, for the sessions of WC4 */
	struct fair_pool *slots;     /* of the requests that can wait */
};

/* The contents of a cookie. */
struct console_session {
	uint64_t id; /* 0: there is no session */
	int64_t issued_ms, expires;
	bool is_staff;
	bool is_replicated;                    /* WC3 */
	bool is_local;                         /* WC4 */
	char name[ACCOUNT_NAME_MAX_BYTES + 1]; /* of the account or the token */
	char key[ACCOUNT_NAME_MAX_BYTES + 1];  /* of the account */
	char token[ADMIN_TOKEN_MAX_BYTES + 1]; /* empty for an account */
	uint64_t account, credentials, access_version;
	bool by_app_password, by_provider, cannot_send;
};

/* A copy of struct auth_account. */
struct console_login {
	enum auth_outcome outcome;
	char why[OUTSIDE_WHY_MAX_BYTES + 1];
	char name[ACCOUNT_NAME_MAX_BYTES + 1], *key; /* `key` is freed with g_free() */
	uint64_t account, credentials, access_version;
	unsigned role;
	bool has_password, has_second_factor, by_app_password, by_master, cannot_send;
};

enum flow_purpose { FLOW_SIGN_IN, FLOW_CONFIRM, FLOW_LINK };
enum { START_PAGE_BYTES = 300 };

/* An authorization request to the identity provider (provider_flow.c). */
struct provider_flow {
	uint64_t id; /* 0: the request has none */
	int64_t issued_ms;
	enum flow_purpose purpose;
	bool is_fresh; /* the user must authenticate again */
	char redirect_uri[START_PAGE_BYTES];

	/* The user whom the response has proven. */
	char subject[PROVIDER_SUBJECT_MAX_BYTES + 1]; /* empty: none yet */
	char name[ACCOUNT_NAME_MAX_BYTES + 1];        /* normalized; empty for FLOW_CONFIRM */
	int64_t authenticated;
	bool is_accepted; /* by the account's link */

	/* A refusal from another thread, which console_admit() sends and logs. */
	int refusal; /* its status; 0: there is none */
	struct token_fault fault;
};

enum visit_stage { VISIT_NEW, VISIT_IDENTIFIED, VISIT_ADMITTED };

/* The console's state of one request: request.gate_state. */
struct visit {
	struct console *console;
	struct access *access;
	bool is_api;
	char client[REQUEST_ADDRESS_BYTES];
	bool is_shared; /* many users come from this address */
	bool is_https;

	enum visit_stage stage;
	bool signs_in;
	struct fair_share *slot; /* NULL: the request is not counted */
	struct fair_key slot_key;
	struct console_session session;
	struct provider_flow flow;
	struct console_login login;         /* the result of the last console_log_in() */
	Tm__ConsoleSession identity;        /* request.console_session */
	bool checks_password, is_confirmed; /* console_confirm_password() */
	bool checks_code;                   /* console_check_code(), as is the next */
	Tm__FactorResult factor_result;
	char recovery_codes[RECOVERY_CODES][RECOVERY_CODE_CHARACTERS + 1]; /* new ones */
	Tm__Asker self;
	enum { COOKIE_KEEP, COOKIE_SET, COOKIE_CLEAR } cookie;
};

/* ---- console.c ---- */

const struct config *console_config(const struct console *c);
bool console_knows(const struct console *c, enum feature f);
Tm__ConsoleSession console_session_identity(const struct console_session *s);
bool console_has_ended(struct console *c, const struct console_session *s);
/* Records a sign-out that has happened on this node. */
void console_sign_out(struct console *c, const struct console_session *s);
/* Counts the request until it ends. Returns false after answering it if there are too many. */
bool console_take_slot(struct request *r, struct fair_key client);

/* ---- browser.c ---- */

/* Finds the client's address, and refuses requests that another site may have caused. */
void browser_check(struct request *r, const char *method);
void browser_add_headers(struct request *r);
/* Writes the URL of the console as the browser knows it. Returns false if the headers give none. */
bool browser_start_page(const struct request *r, char ret[static START_PAGE_BYTES]);

/* ---- cookie.c ---- */

/* Returns a JSON string that hides `j`, and that only console_unseal() with the same purpose opens,
 * on any node. Steals `j`. */
json_t *console_seal_json(const struct visit *v, const char *purpose, json_t *j);
/* Returns the JSON for json_decref(), or NULL. */
json_t *console_unseal(const struct visit *v, const char *purpose, struct span text);
/* Sets the visit's session. Returns false if the request has no valid cookie. */
bool cookie_read(struct request *r);
/* Adds the header that the visit's `cookie` calls for. */
void cookie_write(struct request *r);

/* ---- login.c ---- */

/* Suspends the request until the visit's `login` is set. Without a password, it logs in with the
 * visit's session as a ticket or, for a sign-in, as the user of the visit's flow. */
void console_log_in(struct account_routes *routes, struct request *r, const char *name,
		    const char *password);
/* Answers for a login that has failed. `wrong` is the status for a wrong password. */
void console_refuse_login(struct request *r, int wrong, const char *text);
/* Thread: the loop's. */
void console_cancel_logins(struct console *c);

/* ---- sign_out.c ---- */

/* Suspends the request, and answers it once the other nodes refuse the visit's session. */
void console_spread_sign_out(struct account_routes *routes, struct request *r);
/* Thread: the loop's. */
void console_cancel_sign_outs(struct console *c);

/* ---- confirmation.c ----
 * The checks of this file and the next return false if the request is answered or suspended. After
 * a suspension it is routed again, and the same call returns the result. */

#define WRONG_PASSWORD "the password is wrong"

/* Checks the main password of the account that has signed in, or a confirmation in its place. */
bool console_confirm_password(struct account_routes *routes, struct request *r,
			      const char *password, const char *if_wrong);
/* Checks the "password" in a request for an application password, and removes it from the body. */
bool console_confirm_app_password(struct account_routes *routes, struct request *r);
/* Does the same if staff send such a request to the admin API for their own account. */
bool console_admit_app_password(struct account_routes *routes, struct request *r,
				const char *method);

/* Answers with a confirmation for the session. */
void console_answer_confirmation(struct request *r);

/* ---- provider_flow.c ---- */

bool console_has_provider(const struct console *c);
/* Answers with the provider's URL and a flow token. */
void flow_begin(struct account_routes *routes, struct request *r, enum flow_purpose purpose,
		bool is_fresh);
/* Checks the provider's response in the body, and sets the visit's flow with its user. It returns
 * as the checks of confirmation.c do, and so does the next. */
bool flow_redeem(struct account_routes *routes, struct request *r, enum flow_purpose purpose);
/* Has the leader check or make the link to that user, and record the flow. */
bool flow_use_link(struct account_routes *routes, struct request *r,
		   Tm__ChangeProviderLink__Action action);
json_t *flow_token_json(const struct visit *v);

/* ---- factor_check.c ---- */

/* Has the leader check the code as the user typed it, and make the change. */
bool console_check_code(struct account_routes *routes, struct request *r,
			const Tm__ChangeFactor *change, const char *code);
/* Checks the code of a sign-in, and confines an account that must enroll to the routes for that. */
bool console_admit_factor(struct account_routes *routes, struct request *r, const char *method);
/* Returns whether the account lacks a second factor that its role requires. */
bool console_must_enroll(const struct request *r);

/* ---- routes ---- */

bool console_admit(struct account_routes *routes, struct request *r, const char *method);
void console_file_route(struct request *r, const char *method);
void console_answer_brand(struct request *r);

#endif
