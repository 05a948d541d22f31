/* mailboxes.h: all mailboxes of an account, which most methods begin with.
 *
 * In the flow: a method -> [mailboxes] -> the leader: list, counts, and the order that JMAP
 * programs gave them, which is an annotation -> then().
 *
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_MAIL_MAILBOXES_H
#define SERVER_JMAP_MAIL_MAILBOXES_H

#include "server/jmap/call/method.h"
#include "server/jmap/mail/mailbox_tree.h"

struct mailboxes {
	struct mailbox_tree tree;
	const Tm__MailboxCounts *counts; /* NULL: they were not wanted */
	Tm__EmailState *state;
};

/* `then` is not called if they can't be read: the call has been refused. What it gets lives as long
 * as the call. */
typedef void mailboxes_then(struct jmap_call *c, const struct mailboxes *m);
void mailboxes_read(struct jmap_call *c, bool counts, mailboxes_then *then);
/* Those that the call has read last. */
const struct mailbox_tree *mailboxes_last(const struct jmap_call *c);

#endif
