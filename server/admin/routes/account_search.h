/* account_search.h: finds the accounts that a list asks for. Private to server/admin.
 *
 * The member rows of an added domain are its index, so a page of such a domain reads only the
 * accounts on the page. Any other page reads all names, and then the accounts on the page. */
#ifndef SERVER_ADMIN_ROUTES_ACCOUNT_SEARCH_H
#define SERVER_ADMIN_ROUTES_ACCOUNT_SEARCH_H

#include "server/admin/list_query.h"
#include "server/admin/pending.h"
#include "server/directory/account_scan.h"

/* `is_complete` is false if a partition has not answered. `next` is the `after` of the next page,
 * or NULL. */
typedef void account_search_done(void *data, bool is_complete, const char *next);

/* Calls `each` for the accounts, in no particular order, and then `done`. The search lives in the
 * arena of p->ask, but does not send that ask. */
void account_search(struct pending *p, const struct list_query *query, account_scan_each *each,
		    account_search_done *done, void *data);

#endif
