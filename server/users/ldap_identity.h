/* ldap_identity.h: the permanent ids of entries, and searches by them. Results are as from
 * ldap_link_search(). Thread: that of the link. */
#ifndef SERVER_USERS_LDAP_IDENTITY_H
#define SERVER_USERS_LDAP_IDENTITY_H

#include "server/users/entries.h"
#include "server/users/ldap_link.h"

/* A search must request these for ldap_identity_of(). */
#define LDAP_ID_ATTRIBUTES(options) \
	"objectGUID", (options)->id_attribute != NULL ? (options)->id_attribute : "entryUUID"

/* Returns the entry's id as in Binding.entry, or an empty text if it has none, for g_free(). */
char *ldap_identity_of(LDAP *handle, LDAPMessage *entry, const struct ldap_options *o);
/* Returns the filter that finds the user with this id under any name, for g_free(). */
char *ldap_identity_filter(const struct ldap_options *o, const char *id);
/* Returns the users that have one of the wanted names or ids. A user is an entry that ldap.filter
 * finds by its own name. It takes one search, and two more if an id is not under its name. *ret
 * always needs entry_list_unref(). */
int ldap_identity_read(struct ldap_link *link, const struct ldap_options *o,
		       const struct entry_list *wanted, struct entry_list **ret);
/* Finds out whether the server has an entry with one of these ids. */
int ldap_identity_has_any(struct ldap_link *link, const struct ldap_options *o,
			  const struct entry_list *wanted, bool *ret);

#endif
