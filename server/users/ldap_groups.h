/* ldap_groups.h: finds a user's groups with ldap.group-filter.
 *
 * With ldap.indirect-groups, these include the primary group, which does not list its members, and
 * all groups that contain one of the user's groups. Each level costs a search for every 50 groups.
 * Thread: that of the link. */
#ifndef SERVER_USERS_LDAP_GROUPS_H
#define SERVER_USERS_LDAP_GROUPS_H

#include "server/users/ldap_link.h"

/* The search for the user's entry must request these. */
#define LDAP_GROUP_ATTRIBUTES "uid", "gidNumber", "objectSid", "primaryGroupID"

struct ldap_groups {
	char **names;       /* the cn of each, with hyphens for spaces; for g_strfreev() */
	bool is_incomplete; /* there are too many, or they are nested too deeply */
};

/* `user` is the entry with this DN. Returns as ldap_link_search() does. */
int ldap_groups_find(struct ldap_link *link, const struct ldap_options *o, LDAPMessage *user,
		     const char *dn, struct ldap_groups *ret);

#endif
