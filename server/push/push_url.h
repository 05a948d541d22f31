/* push_url.h: decides where push messages may be sent. The URL comes from a customer, who must not
 * reach the operator's own network through it (RFC 8620, section 8.6).
 *
 * A host name can resolve differently each time, so only the address of a connection decides. The
 * check of the URL reports what is already certain when a subscription is created.
 *
 * Pure; thread: any. */
#ifndef SERVER_PUSH_PUSH_URL_H
#define SERVER_PUSH_PUSH_URL_H

#include "server/config/config.h"

/* Returns whether a connection to this IP address is allowed: it is not in push.deny, and it is
 * public or in push.allow. Returns false for a text that is not an address. */
bool push_address_is_allowed(const struct config_push *c, const char *address);

/* Returns NULL if the URL is acceptable, and otherwise a requirement that it does not meet, such as
 * "must begin with https://". */
const char *push_url_flaw(const struct config_push *c, const char *url);

/* Returns the URL's origin (RFC 6454) for g_free(), or NULL if it is not a valid https URL. */
char *push_url_origin(const char *url);

#endif
