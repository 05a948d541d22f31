/* cmd_starttls.c: STARTTLS and COMPRESS: the connection becomes another one after the tag. Nothing
 * that was pipelined behind STARTTLS survives it (conn_start_tls()).
 *
 * Steps: starttls_run() and compress_run() answer at once and then change the connection. */
#include "server/imap/command/commands.h"

void starttls_run(struct session *s, struct command *c)
{
	(void)c;
	if (!dialog_offers_tls(&s->dialog)) {
		session_answer(s, RESPONSE_BAD, NULL,
			       conn_is_tls(s->dialog.conn) ? "TLS is already active"
							   : "STARTTLS is not available");
		return;
	}
	session_answer(s, RESPONSE_OK, NULL, "Begin TLS negotiation now");
	if (!session_is_dead(s))
		dialog_start_tls(&s->dialog);
}

void compress_run(struct session *s, struct command *c)
{
	if (!span_is(c->imap->u.compress.algorithm, "DEFLATE")) {
		session_answer(s, RESPONSE_BAD, NULL, "Only DEFLATE is supported");
		return;
	}
	if (conn_is_compressed(s->dialog.conn)) {
		session_answer(s, RESPONSE_NO, "COMPRESSIONACTIVE", "DEFLATE is already active");
		return;
	}
	session_answer(s, RESPONSE_OK, NULL, "DEFLATE active");
	if (!session_is_dead(s))
		conn_start_compress(s->dialog.conn);
}
