/* share_search.h: which owners share something with a client? Each that LIST would ask is asked,
 * a few at a time (rule H7).
 *
 * In the flow: the client's own account -> [share_search] -> the owners' leaders -> share_list.h.
 *
 * An owner that does not answer stays as the list before had it. The account of a new one is
 * followed from then on, for /changes. Thread: the loop of the connection that began it. */
#ifndef SERVER_JMAP_CALL_SHARE_SEARCH_H
#define SERVER_JMAP_CALL_SHARE_SEARCH_H

#include "server/jmap/call/account.h"
#include "server/jmap/call/share_list.h"

struct share_search;

/* `done` is called when the list is kept, never from within this call. NULL: there is no owner to
 * ask, so the list is kept already. */
struct share_search *share_search_begin(struct share_lists *all, const struct jmap_guest *g,
					void (*done)(void *data), void *data);
/* It goes on, but `done` is not called. Accepts NULL, leaves NULL. */
void share_search_drop(struct share_search **s);

/* If the list of the account that has logged in is due, search for it in the background. */
void share_search_if_due(struct share_lists *all, const struct dialog *d);

static inline struct share_key share_key_of(const struct dialog *d)
{
	return (struct share_key){ d->who.account, d->who.asker.account };
}

#endif
