/* lmtp_mails.h: what scripts want to send leaves by the relay, one mail after the other. It ends by
 * itself. Thread: the connection's loop. */
#ifndef SERVER_LMTP_LMTP_MAILS_H
#define SERVER_LMTP_LMTP_MAILS_H

#include "proto/sieve.pb-c.h"
#include "server/front/front.h"
#include "server/lmtp/lmtp_claim.h"
#include "server/lmtp/lmtp_copy.h"
#include "server/lmtp/lmtp_seen.h"
#include "server/relay/relay.h"
#include "server/sieve/frame.h"

enum lmtp_mails_end {
	LMTP_MAILS_SENT,
	LMTP_MAILS_REFUSED,  /* the message was to go to somebody, and can't: it has to be kept */
	LMTP_MAILS_DEFERRED, /* likewise, now; what was sent won't be sent again */
};

/* All of it stays until done(). */
struct lmtp_mails_options {
	struct front *front;
	struct relay *relay;
	const char *account;
	struct lmtp_report *report;
	const char *own_address, *recipient; /* see lmtp_sender.h */
	const char *original_recipient;      /* or NULL */
	struct lmtp_claim *claim;            /* is told how it goes */
	const Tm__SieveAnswer *answer;       /* with a mail at least */
	const struct frame_files *texts;
	struct lmtp_copy *original; /* the message as it arrived */
	bool may_defer_forward;     /* FW2 */
	/* Called once, as the last action; possibly from within lmtp_mails_begin(). */
	void (*done)(void *data, enum lmtp_mails_end end);
	void *data;
};
void lmtp_mails_begin(const struct lmtp_mails_options *o);

#endif
