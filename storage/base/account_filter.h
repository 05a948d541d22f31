/* account_filter.h: the conditions on names and roles in a ListAccounts read. The leader applies
 * them, and so does the sender, because earlier leaders skip these fields. Pure; any thread. */
#ifndef STORAGE_BASE_ACCOUNT_FILTER_H
#define STORAGE_BASE_ACCOUNT_FILTER_H

#include "proto/read.pb-c.h"

#include <glib.h>
#include <stdbool.h>
#include <string.h>

/* Returns the account's current name. */
static inline char *listed_account_name(const Tm__ListedAccount *a)
{
	return a->current_name[0] != '\0' ? a->current_name : a->name;
}

static inline bool account_filter_matches(const Tm__ListAccounts *filter, const char *name)
{
	bool has_suffix = filter->n_suffixes == 0;

	for (size_t i = 0; !has_suffix && i < filter->n_suffixes; i++)
		has_suffix = g_str_has_suffix(name, filter->suffixes[i]) &&
			     strlen(name) > strlen(filter->suffixes[i]);
	return has_suffix && strstr(name, filter->contains) != NULL &&
	       strcmp(name, filter->above) > 0;
}

static inline bool account_filter_selects(const Tm__ListAccounts *filter, const char *name,
					  char *const *former_names, size_t former_count)
{
	for (size_t i = 0; filter->by_former_names && i < former_count; i++)
		if (account_filter_matches(filter, former_names[i]))
			return true;
	return account_filter_matches(filter, name);
}

static inline bool account_filter_selects_role(const Tm__ListAccounts *filter, Tm__AccountRole role)
{
	return !filter->with_role || role != TM__ACCOUNT_ROLE__ROLE_USER;
}

#endif
