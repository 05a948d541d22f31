/* neighbours.h: who shares mailboxes with a session that said ENABLE METADATA: it hears of changed
 * annotations there, too (metadata_news.h). After NOTIFY that decides whose mailboxes are watched.
 *
 * Who that is stands in the list of one's own account; of more than NOTIFY_ACCOUNTS_MAX the first
 * by name count. Each has a watch of its names, rights and annotations, and is asked when it has
 * changed.
 *
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_SESSION_NEIGHBOURS_H
#define SERVER_IMAP_SESSION_NEIGHBOURS_H

#include "server/imap/session/session.h"

struct neighbours; /* opaque; NULL: none is known yet, which all functions take */

struct neighbour {
	struct front_client watch; /* first */
	struct neighbours *all;
	struct neighbour *next;
	char *account;
	uint64_t number; /* the account's; 0: not known yet */
	bool due;        /* something may have changed since it was asked */
	struct metadata_known *metadata;
};

/* Does one's own account have to be asked who they are, now that its listseq is this? */
bool neighbours_are_due(const struct session *s, const struct neighbours *n, uint64_t listseq);
/* The list of one's own account. */
void neighbours_take(struct session *s, struct neighbours **n, const Tm__MailboxList *own);
void neighbours_free(struct neighbours **n); /* accepts NULL, leaves NULL */

/* The next behind `after` (NULL: the first) that is to be asked; `after` itself once more, if it is
 * watched only since it was asked. What is due of `changed` (may be NULL) is certain. NULL at the
 * end. */
struct neighbour *neighbours_next(struct neighbours *n, struct neighbour *after,
				  const char *changed);
/* The end of its answer to what its annotations are. */
void neighbour_answered(struct neighbour *n, const Tm__ReadFrame *f);
/* It has to be asked again, later. */
void neighbour_again(struct neighbour *n);
/* Its mailbox `name` as the client calls it; the bytes are in `out`. Nothing: the reader does not
 * want to see it (rule H12). */
struct span neighbour_full_name(const struct neighbour *n, const char *name, struct buf *out);

/* The session goes to another loop. */
void neighbours_leave_loop(struct neighbours *n);

#endif
