/* ldap_filter.h: fills in the variables of search filters (RFC 4515). Every value is escaped, so
 * it cannot change the filter's structure. All results are in parentheses. Pure; any thread. */
#ifndef SERVER_USERS_LDAP_FILTER_H
#define SERVER_USERS_LDAP_FILTER_H

#include "storage/base/bytes.h"

/* Returns the value as it must be written in a filter, for g_free(). */
char *ldap_filter_escape(struct span value);
/* Replaces %u with the name, and %n and %d with its parts before and after the last @. Returns the
 * filter for g_free(), or NULL if the pattern has another variable, or neither %u nor %n. */
char *ldap_filter_for_user(const char *pattern, const char *name);
/* Does the same for %D, the user's DN, and %U, the user's uid. The pattern needs one of them. */
char *ldap_filter_for_groups(const char *pattern, const char *dn, const char *uid);
/* Returns the filter with `condition` in place of each item that has a variable, so that its other
 * items still apply. The pattern must be valid. */
char *ldap_filter_with_condition(const char *pattern, const char *condition);

/* These return what is wrong with a pattern, or NULL. */
const char *ldap_filter_user_flaw(const char *pattern);
const char *ldap_filter_groups_flaw(const char *pattern);

#endif
