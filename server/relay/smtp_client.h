/* smtp_client.h: one mail is given to an SMTP server (RFC 5321), on a connection of its own. It
 * goes to all of its recipients or to none, and is never tried again here. Private to server/sieve.
 * Thread: any that may wait; never a loop. */
#ifndef SERVER_RELAY_SMTP_CLIENT_H
#define SERVER_RELAY_SMTP_CLIENT_H

#include "server/relay/relay.h"

#include <stdatomic.h>

struct smtp_server {
	const char *url;             /* smtp://HOST[:PORT]/OUR_NAME */
	uint64_t until_ms;           /* boot time: then it is given up */
	const _Atomic bool *closing; /* ... or within a second of this */
};

/* `ret` is zero but for its `replies`, which has a place for each recipient. */
void smtp_client_send(const struct smtp_server *s, const struct relay_mail *m,
		      struct relay_answer *ret);

#endif
