/* mta_recipient.h: resolves a recipient, but only in a domain that Tidemark serves (MX3). LMTP
 * may accept joe at any domain; an MTA that believed this would keep its users' outgoing mail.
 * Thread: the front's loop. */
#ifndef SERVER_MTA_MTA_RECIPIENT_H
#define SERVER_MTA_MTA_RECIPIENT_H

#include "server/addresses/resolver.h"
#include "storage/base/buf.h"

/* Embedded in a session, and initially all zero. */
struct mta_recipient {
	struct front *front;
	struct resolver *resolver;
	struct buf local, domain;
	struct resolver_query options;
	resolver_then *then;
	void *data;
	bool is_hosted; /* during `then`: the domain is served here */
};

/* Calls `then` once, never from within this call; `then` may start `r` again. The purpose and the
 * address in `options` are ignored. */
void mta_recipient_start(struct mta_recipient *r, struct front *f, struct span address,
			 const struct resolver_query *options, resolver_then *then, void *data);
/* Cancels the callback, if one is due. */
void mta_recipient_drop(struct mta_recipient *r);

#endif
