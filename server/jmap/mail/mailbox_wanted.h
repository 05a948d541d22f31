/* mailbox_wanted.h: from a Mailbox object as the client wants it (RFC 8621 2) to the op that makes
 * it so. Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_MAILBOX_WANTED_H
#define SERVER_JMAP_MAIL_MAILBOX_WANTED_H

#include "server/jmap/mail/mailboxes.h"

/* `wanted` has all properties that a client may set, but of a new mailbox `sortOrder` may be
 * missing. `now`: the mailbox as it is; NULL: it is created. Fills *op, of which texts are in
 * jmap_arena(). Returns the property that is wrong; NULL: none is. */
const char *mailbox_wanted(struct jmap_call *c, const struct shown_mailbox *now,
			   const json_t *wanted, Tm__ChangeMailbox *op);

#endif
