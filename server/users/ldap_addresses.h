/* ldap_addresses.h: the mail addresses of a directory's users (ldap.address-attributes).
 *
 * A value is a plain address, or one with Exchange's prefix "smtp:" in any case. Values of other
 * types, such as "x500:" and "sip:", are ignored. Thread: that of the link. */
#ifndef SERVER_USERS_LDAP_ADDRESSES_H
#define SERVER_USERS_LDAP_ADDRESSES_H

#include "server/users/ldap_link.h"

/* Returns `attributes`, which ends with NULL, and those that ldap_addresses_of() reads, for a
 * search. The result needs g_free(), but its strings do not. */
const char **ldap_addresses_request(const struct ldap_options *o, const char *const *attributes);
/* Returns all values of the entry's name attribute and then its further addresses, each once and in
 * lower case, for g_strfreev(). They may be in any domain, and need not be valid account names. */
char **ldap_addresses_of(LDAP *handle, LDAPMessage *entry, const struct ldap_options *o);

/* Returns the only one of the entries whose name is `name`, or NULL. */
LDAPMessage *ldap_addresses_entry_named(LDAP *handle, LDAPMessage *entries,
					const struct ldap_options *o, const char *name);

struct ldap_owner {
	char *name;        /* of the account, for g_free(); NULL: there is no single owner */
	char *id;          /* likewise, as from ldap_identity_of() */
	bool is_ambiguous; /* several users have the address */
};
/* Finds the user who has the address. Only entries that ldap.filter finds by their names are users,
 * so contacts and groups own nothing. An address that names a user belongs to no other. Returns as
 * ldap_link_search() does. */
int ldap_addresses_find_owner(struct ldap_link *link, const struct ldap_options *o,
			      const char *address, struct ldap_owner *ret);

#endif
