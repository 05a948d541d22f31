/* caller.h: who changes something, as the history of an account tells it: one for each session that
 * has logged in. Thread: the loop of the connection. */
#ifndef SERVER_DIALOG_CALLER_H
#define SERVER_DIALOG_CALLER_H

#include "proto/row.pb-c.h"
#include "server/net/conn.h"
#include "storage/base/ids.h"

/* `program`: as it calls itself; may be empty. `account` NULL: nobody has logged in. Never NULL. */
Tm__Visitor *caller_new(const char *service, const struct conn *c, session_id id,
			const char *program, const char *account);
/* Accepts NULL, leaves NULL. No op is under way that names it. */
void caller_free(Tm__Visitor **v);

#endif
