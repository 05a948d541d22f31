/* forward_address.h: the address under which the copy for an alias's outside target waits in
 * Postfix's queue, until the sending limits let it leave (server/mta/mta_forwards.h):
 *
 *	ALIAS.TARGET@forward.tidemark.invalid
 *
 * Both fields are in base64url. The domain is among those of bound addresses, so SMTP clients
 * cannot use it either (MX4). Pure; thread: any. */
#ifndef SERVER_ADDRESSES_FORWARD_ADDRESS_H
#define SERVER_ADDRESSES_FORWARD_ADDRESS_H

#include "storage/base/arena.h"
#include "storage/base/bytes.h"

#define FORWARD_ADDRESS_DOMAIN "forward.tidemark.invalid"

struct forward_address {
	const char *alias, *target;
};

/* Returns the address in the arena. */
const char *forward_address_text(const struct forward_address *f, struct arena *a);
/* Returns false unless this is a valid forward address. The texts are in the arena, and are UTF-8
 * without control characters. The alias has a domain. */
bool forward_address_parse(struct span address, struct arena *a, struct forward_address *ret);

#endif
