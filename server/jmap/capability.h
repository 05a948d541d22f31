/* capability.h: what the server can do by JMAP, as the session resource and requests name it
 * (RFC 8620 2, 3.3). Pure. */
#ifndef SERVER_JMAP_CAPABILITY_H
#define SERVER_JMAP_CAPABILITY_H

#include "server/jmap/call/offer.h"

#include <jansson.h>
#include <stdbool.h>

/* Returns the capabilities that define data types, for a node with or without these services. */
unsigned jmap_capabilities_with(bool has_sieve, bool has_relay);

/* Of "urn:ietf:params:jmap:core"; 0: it is not here. */
unsigned jmap_capability_named(const char *name);

/* An object with what is to be known of each: of the server, and of an account. */
json_t *jmap_server_capabilities(const struct jmap_offer *o);
json_t *jmap_account_capabilities(const struct jmap_offer *o);
/* ... of another's account. */
json_t *jmap_shared_capabilities(const struct jmap_offer *o);

#endif
