/* metadata_news.h: annotations that others have changed, for sessions that said ENABLE METADATA
 * (RFC 5464 4.4), or watch them with NOTIFY. Such a session keeps the names of all annotations,
 * each with the number of its last change, and asks for them again when names or annotations of the
 * account have changed: what differs is told, without values. So nothing is missed, also what was
 * removed, whoever leads. That is done for one's own account, and for those of others: after NOTIFY
 * for those whose mailboxes are watched, else for all who share some (neighbours.h).
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_SESSION_METADATA_NEWS_H
#define SERVER_IMAP_SESSION_METADATA_NEWS_H

#include "server/imap/session/session.h"

struct metadata_known; /* opaque: what a session was told of one account's */

/* From now on; if the leader does not answer, s->metadata_news stays NULL. */
void metadata_news_enable(struct session *s, plain_then *done);
/* Ask wherever something may have changed, and tell; then `done`. Only if it is enabled. Of an
 * account that was not asked before nothing is news. */
void metadata_news_tell(struct session *s, plain_then *done);
/* The running SETMETADATA has succeeded: what it set is no news to its own session. */
void metadata_news_own(struct session *s, const char *account, const Tm__MetadataResult *r);
/* The account's listseq, as of what was told. */
modseq metadata_news_known(const struct session *s);
/* The session goes to another loop. */
void metadata_news_leave_loop(struct session *s);
/* Nothing is under way. Accepts a session that has none. */
void metadata_news_free(struct session *s);
void metadata_known_free(struct metadata_known **k); /* accepts NULL, leaves NULL */

#endif
