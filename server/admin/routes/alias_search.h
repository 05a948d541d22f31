/* alias_search.h: finds the accounts that are direct targets of the aliases that match a search.
 * Private to server/admin. */
#ifndef SERVER_ADMIN_ROUTES_ALIAS_SEARCH_H
#define SERVER_ADMIN_ROUTES_ALIAS_SEARCH_H

#include "server/admin/list_query.h"
#include "server/admin/pending.h"

typedef void alias_search_each(void *data, const Tm__ListedAccount *a, const char *alias);

/* Calls `each` once for each account, with the first of its matching aliases, and then `done`. The
 * query's domain applies to both. The search lives in the arena of p->ask, but does not send it. */
void alias_search(struct pending *p, const struct list_query *query, alias_search_each *each,
		  void (*done)(void *data, bool is_complete), void *data);

#endif
