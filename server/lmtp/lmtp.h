/* lmtp.h: mail comes in (RFC 2033: as SMTP, but LHLO, and after the message one answer for each
 * recipient that was accepted). PIPELINING, SIZE, 8BITMIME, SMTPUTF8, ENHANCEDSTATUSCODES and
 * CHUNKING; BINARYMIME is not offered.
 *
 * In the flow: dialog -> lmtp_parse (pure) -> [session] -> account by router_read() at RCPT -> one
 * upload per partition -> one Append per recipient -> 250 when it is durable. */
#ifndef SERVER_LMTP_LMTP_H
#define SERVER_LMTP_LMTP_H

#include "server/lmtp/lmtp_filter.h"
#include "storage/base/metrics.h"

#include <stdbool.h>
#include <stdint.h>

struct lmtp;

struct lmtp_options {
	const char *hostname;   /* in the greeting and in Received */
	uint64_t message_bytes; /* SIZE */
	struct lmtp_filters filters;
	struct metrics *metrics; /* may be NULL */
};

/* What all LMTP connections of the process share; the data of their listeners, as a struct
 * dialog_service. Never NULL. Thread: main. */
struct lmtp *lmtp_create(const struct lmtp_options *o);
/* Mail for an account that has no room: its sender gets it back, or (`defer`) who brings it tries
 * again later. At first the former. Thread: any. */
void lmtp_set_over_quota(struct lmtp *l, bool defer);
/* After the loops ended. Accepts NULL, leaves NULL. */
void lmtp_free(struct lmtp **l);

#endif
