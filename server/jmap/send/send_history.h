/* send_history.h: records the result of a submission in the account history.
 * Thread: the loop of the connection. */
#ifndef SERVER_JMAP_SEND_SEND_HISTORY_H
#define SERVER_JMAP_SEND_SEND_HISTORY_H

#include "server/front/front.h"
#include "server/jmap/send/outgoing.h"

struct send_attempt {
	const char *account;
	account_id account_id;
	const Tm__Visitor *who; /* may be NULL */
	const struct outgoing *mail;
	const json_t *envelope; /* NULL if the message has no valid recipients */
	bool is_sent;
	const char *result; /* "not sent: the relay refused the message" */
	const char *reply;  /* of the relay; may be empty */
};

void send_history_record(struct front *f, const struct send_attempt *attempt);

#endif
