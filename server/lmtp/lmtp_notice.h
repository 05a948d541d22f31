/* lmtp_notice.h: who has a script with an error gets a mail that says so: one for each version of
 * the script, not one for each mail that meets the error. It ends by itself.
 * Thread: the connection's loop. */
#ifndef SERVER_LMTP_LMTP_NOTICE_H
#define SERVER_LMTP_LMTP_NOTICE_H

#include "server/front/front.h"
#include "storage/base/bytes.h"

/* All of it stays until done(). */
struct lmtp_notice_options {
	struct front *front;
	const char *account;
	account_id account_id;
	const char *address;  /* of the account */
	const char *hostname; /* of the server */
	struct span name, script;
	const char *why; /* lines */
	unsigned about;  /* another number for what is told apart from errors */
	/* Once, never from within lmtp_notice_begin(); the mail may not have been delivered: the
	 * next one with this error tries again. */
	void (*done)(void *data);
	void *data;
};
void lmtp_notice_begin(const struct lmtp_notice_options *o);

#endif
