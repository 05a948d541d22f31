/* rights_answer.h: "* MYRIGHTS" lines, for MYRIGHTS and LIST RETURN (MYRIGHTS) (RFC 8440).
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_COMMAND_RIGHTS_ANSWER_H
#define SERVER_IMAP_COMMAND_RIGHTS_ANSWER_H

#include "server/imap/session/session.h"

/* `rights`: bits of enum right; 0: all, it is one's own. */
void rights_put_mine(struct session *s, struct span mailbox, unsigned rights);

#endif
