/* cmd_noop.c: NOOP and CHECK: what changed is told, as after any command. They do not fail when
 * the owner cannot be asked (C5).
 *
 * Steps: noop_run() and check_run() answer; session_answer() asks for the news before the tag. */
#include "server/imap/command/commands.h"

void noop_run(struct session *s, struct command *c)
{
	(void)c;
	session_answer(s, RESPONSE_OK, NULL, "NOOP completed");
}

/* What was answered is durable already. */
void check_run(struct session *s, struct command *c)
{
	(void)c;
	session_answer(s, RESPONSE_OK, NULL, "CHECK completed");
}
