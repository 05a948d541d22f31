/* news.h: what there is to tell beside the changes of the selected mailbox (sync.h), which come
 * first: how results change (contexts.h), the contents of new messages (arrivals.h), and, if the
 * command may tell everything, other mailboxes (notify.h) and annotations (metadata_news.h).
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_SESSION_NEWS_H
#define SERVER_IMAP_SESSION_NEWS_H

#include "server/imap/session/session.h"

/* Then `done`. */
void news_tell(struct session *s, plain_then *done);

#endif
