/* ldap_lookup.h: answers one question from one LDAP server. It searches for the user's entry, and
 * then binds as that entry or searches for its groups.
 *
 * The account's name always comes from the entry. Directories match loosely, such as without
 * accents, so the name that the client sent could be that of another account.
 * Thread: that of the link. */
#ifndef SERVER_USERS_LDAP_LOOKUP_H
#define SERVER_USERS_LDAP_LOOKUP_H

#include "server/users/ldap_link.h"
#include "server/users/ldap_refusals.h"
#include "server/users/users_private.h"

struct ldap_finding {
	enum users_said said;
	char *name;                 /* of the account, or NULL */
	char *id;                   /* with a name: from ldap_identity_of() */
	struct entry_list *entries; /* for USERS_ENTRIES */
	bool is_disabled;           /* with a name: the entry's state, whatever the question was */
	char **addresses;           /* with an entry: from ldap_addresses_of() */
	char **groups;              /* as in struct users_answer */
	struct quota quota;         /* likewise */
	const char *why;            /* likewise; a constant */
	const char
		*flaw; /* what the operator should correct in the directory; a constant or NULL */
};

/* Returns LDAP_SUCCESS if the server has answered, and otherwise the link's failure, after which
 * *ret is cleared. LDAP_INVALID_CREDENTIALS refers to the service account. Reads only the fields of
 * `q` that never change. */
int ldap_lookup(struct ldap_link *link, const struct ldap_options *o,
		struct ldap_refusals *refusals, const struct ask *q, struct ldap_finding *ret);
/* Frees its strings, and resets it to USERS_UNAVAILABLE. */
void ldap_finding_clear(struct ldap_finding *f);

#endif
