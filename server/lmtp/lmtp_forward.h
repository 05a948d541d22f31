/* lmtp_forward.h: applies an account's forwarding (server/sieve/forwarding.h) to one message.
 * The Sieve worker adds a redirect for each address, and leaves the local copy in its answer.
 *
 *   FW1  The local copy is dropped only after the relay has accepted all of these redirects.
 *   FW2  An unavailable relay defers a message only while it is new, so it never expires in the
 *        MTA's queue. After that, it is delivered without being forwarded.
 *
 * Private to server/lmtp. Thread: the connection's loop. */
#ifndef SERVER_LMTP_LMTP_FORWARD_H
#define SERVER_LMTP_LMTP_FORWARD_H

#include "proto/sieve.pb-c.h"
#include "server/lmtp/lmtp_origin.h"

/* Returns the number of the answer's redirects that stem from the forwarding. */
size_t lmtp_forward_count(const Tm__SieveAnswer *a);
/* Appends the addresses for which the relay has accepted the message, and returns their number. */
size_t lmtp_forward_put_sent(struct buf *out, const Tm__SieveAnswer *a,
			     const struct lmtp_report *report);
/* Removes the copy that `keep` would store. Those that a script files elsewhere remain. */
void lmtp_forward_drop_copy(Tm__SieveAnswer *a);
/* Returns true if the message may still be deferred (FW2). */
bool lmtp_forward_may_wait(const struct lmtp_origin *o);

#endif
