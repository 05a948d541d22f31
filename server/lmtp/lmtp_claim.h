/* lmtp_claim.h: before anything is done that scripts want, the account notes it. So of several
 * deliveries at once, on any node, one alone answers a sender (RFC 5230 4.2) or sends a message on,
 * and one alone takes a message for the first of its kind (RFC 7352). What is too much for the
 * account's hour or day is not sent. It ends by itself. Thread: the connection's loop. */
#ifndef SERVER_LMTP_LMTP_CLAIM_H
#define SERVER_LMTP_LMTP_CLAIM_H

#include "proto/sieve.pb-c.h"
#include "server/relay/relay.h"
#include "server/sieve/account_memory.h"

enum lmtp_claimed {
	LMTP_CLAIMED,      /* the answer has lost the mails that are not to be sent */
	LMTP_CLAIM_KEEP,   /* likewise, and one of them was the message itself: it has to be kept */
	LMTP_CLAIM_AGAIN,  /* what the scripts have looked for has come meanwhile: run them again */
	LMTP_CLAIM_LATER,  /* another delivery is about to decide it */
	LMTP_CLAIM_FAILED, /* the account can't be asked */
};

struct lmtp_claim; /* what was noted, and may have to be taken back */

/* All of it stays until done(). */
struct lmtp_claim_options {
	const char *account;
	struct account_memory *memory;
	struct relay *relay; /* for its metrics */
	Tm__SieveAnswer *answer;
	const uint64_t *marks; /* that the scripts knew */
	size_t mark_count;
	uint64_t hour_max, day_max; /* mails; 0: as many as they like */
	/* Once, never from within lmtp_claim_begin(). The claim is to be ended if there is one: it
	 * comes with the first two. The answer stays until then. */
	void (*done)(void *data, enum lmtp_claimed how, struct lmtp_claim *claim);
	void *data;
};
void lmtp_claim_begin(const struct lmtp_claim_options *o);

/* Was something not sent, since the account sends too much? */
bool lmtp_claim_is_limited(const struct lmtp_claim *c);
/* What became of a mail of the answer. */
void lmtp_claim_tell(struct lmtp_claim *c, const Tm__SieveMail *m, enum relay_said said);
/* How it went: what was sent is noted, a reply that was not is free again, and a message is the
 * first of its kind only if it was `stored`. Leaves NULL. done() as above. */
void lmtp_claim_end(struct lmtp_claim **c, bool stored, void (*done)(void *data), void *data);

#endif
