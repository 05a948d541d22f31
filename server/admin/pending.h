/* pending.h: a request below /accounts whose answer depends on what an account's leader says. It is
 * suspended meanwhile. Private to server/admin.
 *
 *	struct pending *p = pending_about(a, r, name);
 *	if (p == NULL)
 *		return;
 *	(void)ask_read(p->ask, p->key, TM__READ__WHAT_QUOTA);
 *	ask_send_read(p->ask, on_quota, p);                   -> on_quota(): pending_json(p, ..)
 *
 *   AR1  a suspended request stands in accounts->waiting, under the lock, until it is resumed: by
 *        its answer, or by account_routes_stop(). So nobody touches a request that is gone.
 *   AR2  struct account_routes is counted: its owner and each pending request hold it. */
#ifndef SERVER_ADMIN_PENDING_H
#define SERVER_ADMIN_PENDING_H

#include "server/admin/admin.h"
#include "server/admin/request.h"
#include "server/front/ask.h"

#include <pthread.h>
#include <stdatomic.h>

struct account_routes {
	/* Fixed. */
	struct auth *auth;
	struct administrators *administrators;
	struct loop *loop;
	struct front *front;
	unsigned partitions;
	unsigned names; /* admin_options.names, as the next */
	uint32_t node;
	struct activity *activity;
	struct meters *meters;
	const struct sieve *sieve;
	bool has_relay;
	void *data;
	json_t *(*cluster)(void *data);

	_Atomic unsigned holders; /* AR2 */

	pthread_mutex_t lock; /* all below */
	bool closing;
	struct request *waiting; /* AR1 */
};

/* ---- thread: main ---- */

/* The caller owns it: account_routes_free(), once no request is left. */
struct account_routes *account_routes_new(const struct admin_options *o);
/* Answer and resume all that wait; refuse what still comes. */
void account_routes_stop(struct account_routes *a);
/* Accepts NULL, leaves NULL. */
void account_routes_free(struct account_routes **a);

/* ---- thread: admin's ---- */

struct pending;
/* What a page says of an account. */
typedef json_t *pending_tell(const struct pending *p, const Tm__AccountRow *row);

/* In the arena of its ask; it may outlive request and listener. */
struct pending {
	struct ask *ask;
	char *name;          /* the account's current name; empty: it is about all */
	char *key;           /* for ops and reads */
	char *given;         /* the name in the request, which may be a former one */
	Tm__Asker *self;     /* for ops, if the account's owner makes the request; otherwise NULL */
	uint64_t command_ms; /* the request's */
	enum admin_right right;
	const char *change; /* pending_changed() */
	pending_tell *tell; /* pending_tell_account() */
	uint32_t days;      /* keep_route.c */

	/* pending.c's. */
	struct account_routes *accounts;
	struct request *request; /* under the lock; NULL: account_routes_stop() has answered it */
};

/* From now on the request waits for one of the answers below. NULL: it is answered, since no
 * account can be called so, the token may not change that account, or the server stops. */
struct pending *pending_about(struct account_routes *a, struct request *r, struct span name);
struct pending *pending_about_all(struct account_routes *a, struct request *r);
/* Returns a further ask that shares the request's deadline (AK5). */
struct ask *pending_new_ask(const struct pending *p);

/* Finds the account for pending_about(), replaces *name with its stored spelling,
 * and returns true. Returns false if the request is answered or has to wait for the lookup. After
 * the lookup the request is routed again, so the caller must not have changed anything yet. */
bool pending_resolve(struct account_routes *a, struct request *r, struct span *name);
/* Like pending_resolve(), but continues without an account if its partition does not answer. */
bool pending_resolve_briefly(struct account_routes *a, struct request *r, struct span *name);

/* Returns true for a master user and for an administrator. */
bool pending_is_privileged(const struct account_routes *a, const char *name);

/* Returns true if an account with this role is beyond the reach of a user with this right. */
bool pending_outranks(Tm__AccountRole role, enum admin_right right);
/* Returns the error text for a request that is refused for that reason. */
const char *pending_why_outranked(Tm__AccountRole role);

/* ---- answers: one of them, once; thread: any ---- */

void pending_json(struct pending *p, int status, json_t *j); /* steals j */
/* Answers with 200 and this body, and leaves *body empty. `type` is a constant. */
void pending_document(struct pending *p, const char *type, struct buf *body);
void pending_error(struct pending *p, int status, const char *what);
void pending_no_content(struct pending *p);
/* Resumes the request without an answer, so that it is authorized for this user and routed. */
void pending_authenticated(struct pending *p, const struct admin_user *user);
/* Calls `update` if the request still exists, and resumes it. It is routed again unless `update`
 * has answered it. */
void pending_resume(struct pending *p, void (*update)(struct request *r, void *data), void *data);
/* Why it was not done, if there is nothing special to say. */
void pending_failed(struct pending *p, Tm__Outcome outcome);
/* Like pending_failed(), with the reason that a domain has given for its refusal. */
void pending_op_failed(struct pending *p, const Tm__OpResult *r);

/* Read the account's row, and answer with what `tell` makes of it. Accepts NULL, as pending_about()
 * may return it. */
void pending_tell_account(struct pending *p, pending_tell *tell);

/* For ask_send_op(), if DONE says it all: p->change gets into the log, with the account. */
void pending_changed(void *p, struct ask *a, const Tm__OpResult *r);

#endif
