/* server_mail.h: a short message that the server itself stores in an account's INBOX. It is
 * appended directly, so no Sieve script or forwarding sees it. Thread: the front's loop. */
#ifndef SERVER_JOBS_SERVER_MAIL_H
#define SERVER_JOBS_SERVER_MAIL_H

#include "server/front/ask.h"
#include "server/front/front.h"
#include "storage/base/notice.h"

struct server_mail {
	const char *from;           /* ADDRESS or NAME <ADDRESS>; NULL: the domain's postmaster */
	const char *subject, *text; /* UTF-8; the encoded message must fit one op */
	const char *rule;           /* its author in the account's history */
};

/* Prepares the ask's op for the account of `n`, and returns it for the caller to complete and send.
 * Returns NULL if the message cannot be stored. */
Tm__Append *server_mail_op(struct front *f, struct ask *a, const struct notice *n,
			   const struct server_mail *m);

#endif
