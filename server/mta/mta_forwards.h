/* mta_forwards.h: applies the limits on the outside targets of aliases to one message, in which
 * each target counts once. The request's policy_context determines when they are counted:
 *
 *   destinations  Postfix has queued each outside copy under a forward address (forward_address.h).
 *                 Nothing is counted yet, so mail that a filter rejects costs nothing. RCPT defers
 *                 an alias beyond its limit only if it has no local target.
 *   forward       Postfix passes such copies to itself, on their way out. Each RCPT counts one. At
 *                 a limit or during a suspension, it defers the copy, which stays in the queue.
 *   none          Exim and earlier configurations. RCPT checks the limits, and the end of the
 *                 message counts.
 *
 * At the end, Postfix names the recipient only if there is just one, so the session remembers the
 * aliases. If Postfix has had to reconnect, a message for several recipients passes uncounted. Exim
 * connects for each request, and reports the end once for each distinct list of outside targets.
 *
 * Thread: the session's loop. */
#ifndef SERVER_MTA_MTA_FORWARDS_H
#define SERVER_MTA_MTA_FORWARDS_H

#include "server/sending/send_limit.h"
#include "storage/base/arena.h"

#include <glib.h>

struct mta_policy_request;
struct resolution;

/* `refused` is the name of an alias that has reached its limit, or NULL. */
typedef void mta_forwards_then(void *data, const char *refused);

/* Embedded in a session, and initially all zero. */
struct mta_forwards {
	struct front *front;
	uint64_t instance; /* identifies the message */
	enum { FORWARDS_IGNORE, FORWARDS_CHECK, FORWARDS_TAKE_LAST, FORWARDS_TAKE_ALL } step;
	bool may_wait; /* the context is "destinations" */
	struct mta_forward *at;
	size_t count;
	size_t allowed; /* One more is the request's own recipient. */
	size_t taken;
	GHashTable *targets; /* a target's hash -> the index in `at` that counts it; may be NULL */

	struct send_limit *limit;
	mta_forwards_then *then;
	void *data;
};

/* Returns the name under which the forwards of `address` are counted, in the arena. It is the same
 * for all spellings and details. Returns NULL if there is nothing to count. */
const char *mta_forwards_alias(const char *address, const struct resolution *r, struct arena *a);

void mta_forwards_prepare(struct mta_forwards *f, struct front *front,
			  const struct mta_policy_request *r);
/* Adds the request's recipient, if it has outside targets. */
void mta_forwards_add(struct mta_forwards *f, const char *address, const struct resolution *r,
		      struct arena *scratch);
/* Adds the request's recipient, and returns its alias in the arena. Returns NULL if the recipient
 * is not a forward address. */
const char *mta_forwards_add_leaving(struct mta_forwards *f, const char *address, struct arena *a);
/* Calls `then` once, possibly from within this call. */
void mta_forwards_check(struct mta_forwards *f, mta_forwards_then *then, void *data);
/* Forgets the message, and cancels the callback if one is due. */
void mta_forwards_drop(struct mta_forwards *f);

#endif
