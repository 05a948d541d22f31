/* arrivals.h: the contents of new messages, which a session gets unasked: those that NOTIFY names
 * with MessageNew (RFC 5465 5.2), and UPDATE for what comes into a result (7).
 *
 * In the flow: tell.c notes which messages are new; contexts.c says which of them have come into a
 * result; then arrivals_tell() fetches them, each once, with all that is wanted of it. What could
 * not be read is fetched the next time.
 *
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_SESSION_ARRIVALS_H
#define SERVER_IMAP_SESSION_ARRIVALS_H

#include "server/imap/session/session.h"

struct arrivals; /* opaque */

/* EXISTS announces these. */
void arrivals_note(struct session *s, const struct uidset *new);
/* The session has just added them itself: they are not fetched (RFC 5465 5.2). */
void arrivals_own(struct session *s, uint32_t first, uint32_t last);
/* Of these, `items` (encoded fetch_items) are wanted if they have just come. */
void arrivals_want(struct session *s, struct span items, const struct uidset *uids);
/* Then `done`, at once if there is nothing. */
void arrivals_tell(struct session *s, plain_then *done);
void arrivals_free(struct session *s);

#endif
