/* console.h: the server side of the web console (docs/console.md).
 *
 * The console is a gate (server/admin/gate.h) on an admin listener. It serves the files of pages/,
 * and below /api the admin API and its own routes:
 *
 *	browser.c (Host, cross-site checks) -> files.c, or
 *	admission.c (cookie.c, login.c, provider_flow.c) ->
 *	session_routes.c, me_routes.c, or the admin API
 *
 *   WC1  A session is an encrypted cookie that every node can open. Nodes store no sessions.
 *   WC2  A cookie grants nothing by itself. Each request checks its token again, or logs in to its
 *        account again with a ticket (auth_ticket_login()), and takes the role from the account.
 *   WC3  A sign-out is stored in the row of the session's account or token, which WC2 reads. If
 *        that row is unavailable, the node retries, and the reachable nodes remember the sign-out.
 *   WC4  An operator's token from this node's files has no row, and its session is used and signed
 *        out here. The file `console-sessions` holds a time since which none has been. A sign-out
 *        deletes the file, which also works on a full disk.
 *   WC5  For a domain's token from a file, and for sessions from before FEATURE_SIGN_OUTS, nodes
 *        only remember sign-outs. So a node refuses such cookies from before its start. */
#ifndef SERVER_CONSOLE_CONSOLE_H
#define SERVER_CONSOLE_CONSOLE_H

#include "server/users/openid.h"

#include <stdint.h>

/* In the data directory. Without it, the sessions of the node's own tokens have ended (WC4). */
#define CONSOLE_SESSIONS_FILE "console-sessions"

struct console;

/* All of these must outlive the console. */
struct console_options {
	struct front *front; /* of the loop on which logins run */
	struct auth *auth;
	struct activity *activity;
	struct metrics *metrics;
	uint32_t node;
	const char *data; /* the data directory; NULL if the node has no console listener */
	struct openid_options openid;
};

/* Thread: main, for these four. The first fails if threads cannot be started. */
int console_open(const struct console_options *o, struct console **ret);
const struct admin_gate *console_gate(const struct console *c);
/* Cancels the logins. Call it after the listeners are closed and before the loops end. Accepts
 * NULL. */
void console_stop(struct console *c);
/* Call it after the loops are destroyed. Accepts NULL, leaves NULL. */
void console_free(struct console **c);

/* Refuses the session with this id from now on. Thread: any. */
void console_end_session(struct console *c, uint64_t id);

#endif
