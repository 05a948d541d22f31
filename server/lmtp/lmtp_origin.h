/* lmtp_origin.h: where a message comes from, and what became of it, for the history of accounts:
 * its envelope, the client that brings it, and the queue id that this client's mail server gave it,
 * from the topmost Received field. Private to server/lmtp. Thread: the connection's loop. */
#ifndef SERVER_LMTP_LMTP_ORIGIN_H
#define SERVER_LMTP_LMTP_ORIGIN_H

#include "proto/op.pb-c.h"
#include "server/front/front.h"
#include "storage/base/buf.h"

struct lmtp_origin {
	Tm__Visitor *who; /* of each op that stores it */
	char *sender;     /* empty: <> */
	struct buf head;  /* how the message begins, until its end */
	uint64_t bytes;   /* of all of it, so far */
	char *queue_id;   /* NULL: not looked for yet */
};

struct lmtp_addressee {
	const char *account;
	account_id account_id;
	const char *address; /* as in RCPT */
};

/* `who` is taken over. Never NULL. */
struct lmtp_origin *lmtp_origin_new(Tm__Visitor *who, struct span sender);
/* Accepts NULL, leaves NULL. */
void lmtp_origin_free(struct lmtp_origin **o);
/* The next bytes of the message, as it came. */
void lmtp_origin_hear(struct lmtp_origin *o, struct span bytes);

/* What is known of the message, which was uploaded as `m`, with its envelope. *to borrows from all
 * of them. `decision`: what was done with it, for people; NULL: nothing special. */
void lmtp_origin_tell(struct lmtp_origin *o, const Tm__AppendMessage *m, const char *recipient,
		      const char *decision, Tm__Arrival *to);
/* The same, if it is in no mailbox of the account: that is all that is left of it. `m` may be NULL.
 */
void lmtp_origin_note(struct lmtp_origin *o, struct front *f, const struct lmtp_addressee *to,
		      const Tm__AppendMessage *m, const char *decision);

#endif
