/* account_find.h: whose account does somebody mean who writes a name, or a mail address? As at a
 * login the whole name comes first, here and at another server; else what stands before the @
 * (mail_name.h).
 *
 * Nobody gets a list of accounts by trying names: who asks for some that there are not waits longer
 * each time (throttle.h), also for the next right one, and stands in the log.
 *
 * Thread: the front's loop. */
#ifndef SERVER_AUTH_ACCOUNT_FIND_H
#define SERVER_AUTH_ACCOUNT_FIND_H

#include "proto/op.pb-c.h"
#include "server/front/front.h"
#include "storage/base/ids.h"

struct account_find;

struct account_find_options {
	struct front *front;
	const char *asker;  /* an account; copied */
	session_id session; /* for the log */
	const char *name;   /* normalised; copied */
	/* Once, not from within the call. DONE: `row` is the account, valid during the call;
	 * NO_ACCOUNT; LIMIT: too many wrong names wait already; else it cannot be found out now. */
	void (*done)(void *data, Tm__Outcome outcome, const Tm__AccountRow *row);
	void *data;
};

struct account_find *account_find_begin(const struct account_find_options *o);
/* Nobody waits for it any more. Accepts NULL, leaves NULL. */
void account_find_drop(struct account_find **f);

#endif
