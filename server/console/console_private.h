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
#include "storage/change/second_factor.h"

#include <glib.h>
#include <pthread.h>

struct console {
	/* Fixed. */
	struct console_options options;
	struct admin_gate gate;
	char *sessions_file; /* WC4; NULL: there is none */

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
	bool by_app_password, cannot_send;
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
	struct console_session session;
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

/* ---- cookie.c ---- */

/* Sets the visit's session. Returns false if the request has no valid cookie. */
bool cookie_read(struct request *r);
/* Adds the header that the visit's `cookie` calls for. */
void cookie_write(struct request *r);

/* ---- login.c ---- */

/* Suspends the request until the visit's `login` is set. Without a password, it logs in with the
 * visit's session as a ticket. */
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

/* Checks the main password of the account that has signed in. */
bool console_confirm_password(struct account_routes *routes, struct request *r,
			      const char *password, const char *if_wrong);
/* Checks the "password" in a request for an application password, and removes it from the body. */
bool console_confirm_app_password(struct account_routes *routes, struct request *r);
/* Does the same if staff send such a request to the admin API for their own account. */
bool console_admit_app_password(struct account_routes *routes, struct request *r,
				const char *method);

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
