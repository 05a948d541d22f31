/* seen.h: what an IMAP session adds to the memory of what happened to accounts (activity.h).
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_SESSION_SEEN_H
#define SERVER_IMAP_SESSION_SEEN_H

#include "server/imap/session/session.h"

struct seen {
	const char *what;    /* a constant */
	const char *mailbox; /* its name, as it is stored */
	const char *to;      /* NULL: nowhere */
	uint64_t messages;   /* that it was about; of mailboxes 0 */
};

/* It has changed something of `account`. Nothing is noted of an expunge of nothing. */
void seen_change(const struct session *s, const char *account, const struct seen *change);

#endif
