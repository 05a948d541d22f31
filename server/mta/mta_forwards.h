/* mta_forwards.h: applies the limits on the outside targets of aliases to one message. RCPT only
 * checks them, and the end of the message counts them.
 *
 * At the end, Postfix names the recipient only if there is just one, so the session remembers the
 * aliases. If Postfix has had to reconnect, a message for several recipients passes uncounted. Exim
 * connects for each request, and reports the end once for each recipient.
 *
 * Thread: the session's loop. */
#ifndef SERVER_MTA_MTA_FORWARDS_H
#define SERVER_MTA_MTA_FORWARDS_H

#include "server/auth/send_limit.h"
#include "storage/base/arena.h"

struct mta_policy_request;
struct resolution;

/* `refused` is the address of an alias that has reached its limit, or NULL. */
typedef void mta_forwards_then(void *data, const char *refused);

/* Embedded in a session, and initially all zero. */
struct mta_forwards {
	struct front *front;
	uint64_t instance; /* identifies the message */
	bool is_at_rcpt, is_at_end;
	struct mta_forward *at;
	size_t count;
	size_t allowed; /* One more is the request's own recipient. */
	size_t taken;

	struct send_limit *limit;
	mta_forwards_then *then;
	void *data;
};

void mta_forwards_prepare(struct mta_forwards *f, struct front *front,
			  const struct mta_policy_request *r);
/* Adds the request's recipient, if it has outside targets. */
void mta_forwards_add(struct mta_forwards *f, const char *address, const struct resolution *r,
		      struct arena *scratch);
/* Calls `then` once, possibly from within this call. */
void mta_forwards_check(struct mta_forwards *f, mta_forwards_then *then, void *data);
/* Forgets the message, and cancels the callback if one is due. */
void mta_forwards_drop(struct mta_forwards *f);

#endif
