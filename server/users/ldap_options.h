/* ldap_options.h: the settings of an LDAP directory. See server/config/options_ldap.c. */
#ifndef SERVER_USERS_LDAP_OPTIONS_H
#define SERVER_USERS_LDAP_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>

struct ldap_options {
	const char *const *servers; /* URLs of replicas */
	size_t server_count;        /* 0: there is no directory */
	bool starttls;
	const char *ca;                      /* NULL: the system's */
	const char *bind_dn, *password_file; /* NULL: searches are anonymous */
	const char *base, *filter, *name_attribute;
	const char *const *address_attributes;
	size_t address_attribute_count;
	const char *id_attribute;              /* NULL: objectGUID or entryUUID */
	const char *quota_attribute;           /* may be NULL */
	const char *group_base, *group_filter; /* likewise */
	bool indirect_groups;
};

#endif
