/* script_check.h: is a blob a Sieve script (RFC 9661 2.2)? It is loaded, and a worker compiles it.
 *
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_SCRIPT_SCRIPT_CHECK_H
#define SERVER_JMAP_SCRIPT_SCRIPT_CHECK_H

#include "server/jmap/call/method.h"

/* `error`: the type of a SetError, "blobNotFound", "tooLarge" or "invalidSieve", and `text` says why.
 * NULL: the script is good, and `text` is the script. It is valid during the call. */
typedef void script_checked(struct jmap_call *c, const char *error, struct span text);

struct script_check;

/* For one blob after the other; it ends with the call. */
struct script_check *script_check_new(struct jmap_call *c);
/* `then` may come from within. It does not come if no worker can say: the call is refused then. */
void script_check_blob(struct script_check *k, const char *blob, script_checked *then);

#endif
