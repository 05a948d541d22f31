/* lmtp_seen.h: collects what happens to a message for one recipient. Each action is recorded in the
 * node's memory immediately (activity.h), and in the account history when the delivery ends
 * (lmtp_origin.h). Thread: the front's loop. */
#ifndef SERVER_LMTP_LMTP_SEEN_H
#define SERVER_LMTP_LMTP_SEEN_H

#include "proto/row.pb-c.h"
#include "storage/base/ids.h"
#include "storage/base/limits.h"

struct front;

struct lmtp_report {
	const char *account; /* borrowed, as is `address` */
	account_id account_id;
	const char *address;  /* as in RCPT */
	char *decision;       /* of the scripts, as a sentence; NULL: they made none */
	const char *obstacle; /* a constant: why the scripts deferred the message; or NULL */
	uint64_t unsent;      /* bit i: the relay did not accept message i of the scripts */
	Tm__MailAction *actions[HISTORY_ACTIONS_MAX];
	size_t action_count;
	bool has_receipt; /* lmtp_receipt.h */
	Tm__Receipt receipt;
};

/* Records an action. `what` is a constant. If the report is full, the action replaces the last. */
void lmtp_seen(struct front *f, struct lmtp_report *r, const char *what, const char *text);
/* Removes the actions of the type `what` from the report, or all actions if `what` is NULL. */
void lmtp_report_drop(struct lmtp_report *r, const char *what);
/* Frees the decision and the actions. */
void lmtp_report_free(struct lmtp_report *r);

#endif
