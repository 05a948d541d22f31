/* ldap_refusals.h: remembers the passwords that the directory has refused. A directory locks an
 * account after a few failed binds, and a client repeats an old password every minute.
 *
 * A password is stored as an HMAC under a key that ends with the process. The table is bounded, and
 * a refusal that it forgets early only costs another bind. Thread: any. */
#ifndef SERVER_USERS_LDAP_REFUSALS_H
#define SERVER_USERS_LDAP_REFUSALS_H

#include "storage/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

enum { LDAP_REFUSAL_MILLISECONDS = 10 * 60 * 1000 };

struct ldap_refusals;

struct ldap_refusals *ldap_refusals_new(void);
/* Accepts NULL, leaves NULL. */
void ldap_refusals_free(struct ldap_refusals **r);

/* `entry` must differ for each entry, and for each of its passwords. */
void ldap_refusals_add(struct ldap_refusals *r, const char *entry, struct span password,
		       uint64_t now_ms);
bool ldap_refusals_has(struct ldap_refusals *r, const char *entry, struct span password,
		       uint64_t now_ms);

#endif
