/* visitor.h: the client at the other end of a session: a stranger, or an account that has logged
 * in. Thread: the loop of the connection. */
#ifndef SERVER_DIALOG_VISITOR_H
#define SERVER_DIALOG_VISITOR_H

#include "replication/router/router.h"
#include "server/auth/auth.h"
#include "server/net/conn.h"

struct account_sessions;
struct activity_session;

struct visitor {
	const char *service; /* "pop3", in the log */
	struct account_sessions *sessions;
	uint64_t stranger_since_ms; /* boot time */
	char *account;              /* its key (storage/base/account_key.h); NULL: a stranger */
	char *name;                 /* its current name, for users and logs; NULL: a stranger */
	char *program;              /* as the client calls itself; NULL: it has not */
	char *master;               /* The master user who logged in to `account`, or NULL. */
	struct credential credential;
	bool present; /* it counts as one of the account's sessions */
	bool resumed; /* The login was verified and logged for an earlier HTTP request. */
	struct activity_session *seen;
	Tm__Asker asker;     /* for each op and read: the account may be another's by now */
	Tm__Visitor *caller; /* for the history; visitor_caller() */
};

/* A stranger. */
void visitor_init(struct visitor *v, const char *service, struct account_sessions *sessions,
		  struct loop *l);
/* False: the account has as many sessions as it may, and the client is still a stranger. */
bool visitor_enter(struct visitor *v, struct conn *c, session_id id,
		   const struct auth_account *who);
/* A stranger again, or still. */
void visitor_leave(struct visitor *v, struct loop *l);
/* The connection is gone: the account may have another one. What the session still does is done in
 * its name. */
void visitor_gone(struct visitor *v);
/* The last call. */
void visitor_free(struct visitor *v);

/* What the client calls itself, for people who look at the account. */
void visitor_name(struct visitor *v, const struct front *f, struct span program);
/* The client as the history of an account tells it; of a stranger NULL. Made when it is first
 * wanted: many sessions change nothing. `c` NULL: it is gone, and so is what was not made. */
Tm__Visitor *visitor_caller(struct visitor *v, const struct conn *c, session_id id);

/* What is left of the time for the login. It counts in all, not since the last sign of life: a
 * stranger may not stay by saying NOOP. At least 1. */
uint64_t visitor_login_ms(const struct visitor *v, const struct front *f);
/* Is it this session that front_client_ops.signed_out is about? */
bool visitor_is_signed_out(const struct visitor *v, const struct router *r, partition_id p,
			   account_id a, uint64_t credentials);

#endif
