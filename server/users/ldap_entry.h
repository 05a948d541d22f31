/* ldap_entry.h: interprets the attributes of a user's entry.
 * Thread: that of the handle. */
#ifndef SERVER_USERS_LDAP_ENTRY_H
#define SERVER_USERS_LDAP_ENTRY_H

#include "storage/base/quota.h"

#include <ldap.h>

/* A search must request these for ldap_entry_is_disabled(). */
#define LDAP_STATUS_ATTRIBUTES \
	"userAccountControl", "accountExpires", "nsAccountLock", "pwdAccountLockedTime", \
		"shadowExpire"

/* ... and these for ldap_entry_password_state(). */
#define LDAP_PASSWORD_ATTRIBUTES \
	"pwdLastSet", "pwdChangedTime", "krbLastPwdChange", "pwdFailureTime", "entryCSN"

/* Returns the attribute's first value for g_free(), or NULL if it has none that is text. */
char *ldap_entry_text(LDAP *handle, LDAPMessage *entry, const char *attribute);
/* Returns whether the account is disabled or has expired. A lockout after wrong passwords does not
 * count, because anyone can cause it. `now` is in unix seconds. */
bool ldap_entry_is_disabled(LDAP *handle, LDAPMessage *entry, int64_t now);
/* Returns a text for g_free() that changes with the entry's password, if the directory shows that.
 * Returns NULL while OpenLDAP has locked the entry, and so refuses the right password too. */
char *ldap_entry_password_state(LDAP *handle, LDAPMessage *entry, const char *dn);
/* Reads a size or a quota rule, as userdb_quota_parse() does. Returns false if it is invalid. */
bool ldap_entry_quota(LDAP *handle, LDAPMessage *entry, const char *attribute, struct quota *ret);

#endif
