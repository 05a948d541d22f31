/* cmd_logout.c: LOGOUT (RFC 3501 6.1.3): BYE, then the tag, then the end. UNAUTHENTICATE (8437):
 * the connection stays, and with it TLS; compression ends behind the tag.
 *
 * Steps: logout_run() answers at once and closes the connection; unauthenticate_run() forgets who
 * was here, then answers. */
#include "server/imap/command/commands.h"
#include "storage/base/logfmt.h"

void logout_run(struct session *s, struct command *c)
{
	struct buf *out = session_out(s);
	struct conn *conn = s->dialog.conn;

	(void)c;
	response_status(out, (struct span){ 0 }, RESPONSE_BYE, NULL, "Good-bye");
	if (session_is_selected(s))
		session_unselect(s);
	session_answer_now(s, RESPONSE_OK, NULL, "LOGOUT completed");
	if (session_is_dead(s))
		return;
	log_debug("logged out", LOG_SESSION(s->dialog.id));
	session_move(s, SESSION_LOGOUT);
	conn_close(conn);
}

void unauthenticate_run(struct session *s, struct command *c)
{
	(void)c;
	session_leave_account(s);
	session_answer(s, RESPONSE_OK, NULL, "Logged out");
	if (!session_is_dead(s) && conn_is_compressed(s->dialog.conn))
		conn_end_compress(s->dialog.conn);
}
