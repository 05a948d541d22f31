/* view_cache.h: the views with which sessions of a loop began lately. The same mailbox is selected
 * again and again, and the view of one with many holes is made range by range, but copied at once.
 *
 * What is looked up is the encoded set itself: equal sets have equal bytes, whosever they are.
 *
 * Thread: the loop's. */
#ifndef SERVER_IMAP_SESSION_VIEW_CACHE_H
#define SERVER_IMAP_SESSION_VIEW_CACHE_H

#include "server/imap/session/view.h"
#include "storage/base/buf.h"
#include "storage/base/limits.h"

/* {0} is a valid empty one. */
struct view_cache {
	struct {
		struct buf uids;
		struct view view; /* of them, and no more */
	} at[VIEW_CACHE_VIEWS];
};

/* view_reset() to an encoded set of UIDs. ERR_CORRUPT if it is none; *ret is as it was then. */
int view_cache_reset(struct view_cache *c, struct span uids, uint32_t uidnext, modseq seen,
		     struct view *ret);
void view_cache_free(struct view_cache *c); /* leaves an empty one */

#endif
