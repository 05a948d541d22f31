/* lmtp_receipt.h: computes the receipt by which a leader recognizes the MTA's retry of a delivery
 * (storage/change/evaluate_receipt.h).
 *
 * It covers the XFORWARD IDENT, the sender, the bytes as they have arrived, the account, the
 * original recipient and the folder in the address. The hash need not be cryptographic, because
 * a sender can neither choose nor predict the queue id of another sender's message.
 *
 * A script may store a message several times. Only the last copy has the receipt of the whole
 * delivery. Each earlier one has its own, so that the retry of an interrupted delivery stores
 * only the missing copies.
 *
 * Several RCPT commands may lead to one account, which gets one copy. The MTA may retry any one of
 * them alone, so the further addresses get their receipts after that copy and before the replies.
 *
 * Private to server/lmtp. Thread: the connection's loop. */
#ifndef SERVER_LMTP_LMTP_RECEIPT_H
#define SERVER_LMTP_LMTP_RECEIPT_H

#include "server/lmtp/lmtp_origin.h"

/* Returns NULL without an IDENT, or if the cluster cannot record receipts yet. */
struct lmtp_digest *lmtp_digest_new(const struct front *f, struct span ident, struct span sender);
/* Accepts NULL, leaves NULL. */
void lmtp_digest_free(struct lmtp_digest **d);
void lmtp_digest_put(struct lmtp_digest *d, struct span bytes);

/* Returns the receipt of a delivery, after the end of the message. `folder` may be NULL. */
Tm__Receipt lmtp_receipt_compute(const struct lmtp_digest *d, const char *account,
				 const char *address, const char *folder);
/* Returns the receipt of a copy that is not the last. The script may change before a retry. */
Tm__Receipt lmtp_receipt_of_copy(const Tm__Receipt *whole, size_t index, const char *mailbox);

struct lmtp_receipt_query {
	struct front *front;
	struct lmtp_origin *origin;
	struct lmtp_report *report; /* it must have a receipt */
	uint64_t command_ms;        /* see ask_for_command() */
	/* Called once, never from within lmtp_receipt_find(). The outcome is DONE for a complete
	 * delivery, GONE for an unknown one, and otherwise a temporary failure. */
	void (*done)(void *data, Tm__Outcome outcome);
	void *data;
};
/* Finds out whether the delivery is already complete. If so, the history records the retry. */
void lmtp_receipt_find(const struct lmtp_receipt_query *q);
/* Records a further receipt for a complete delivery. The outcome is DONE or a temporary failure. */
void lmtp_receipt_add(const struct lmtp_receipt_query *q, const Tm__Receipt *receipt);

#endif
