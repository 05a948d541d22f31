/* host_owner.h: decides whether a name in a certificate belongs to a domain. The functions return
 * DONE if the name passes, DOMAIN_REFUSES if it does not, or the outcome of a failed read.
 * Thread: one that may block. */
#ifndef SERVER_KEYS_HOST_OWNER_H
#define SERVER_KEYS_HOST_OWNER_H

#include "server/keys/domain_keys.h"

/* A name belongs to the closest hosted domain at or above it. A wildcard must not match another
 * hosted domain either. */
Tm__Outcome host_check_owner(struct domain_keys *k, const char *domain, const char *name,
			     struct arena *a);
/* Passes a name that belongs to a domain with the same addresses: an alias of `domain`, its target,
 * or another alias of that. */
Tm__Outcome host_check_aliases(struct domain_keys *k, const char *domain, const char *name,
			       struct arena *a);
/* Refuses a name that matches one of the hoster's own host names. */
Tm__Outcome host_check_reserved(struct domain_keys *k, const char *name, struct arena *a);

#endif
