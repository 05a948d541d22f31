/* lmtp_decision.h: what filters did with a mail, for people who look for it: "filed into Work by the
 * filter \"main\", line 12". Pure. */
#ifndef SERVER_LMTP_LMTP_DECISION_H
#define SERVER_LMTP_LMTP_DECISION_H

#include "proto/sieve.pb-c.h"
#include "storage/base/buf.h"

/* Which line did something: "filter \"main\", line 12". `own`: the name of the user's script. */
void lmtp_decision_place(struct buf *out, const Tm__SieveStep *s, const char *own);
/* All that the scripts did with it; nothing, if no line asked for anything. `mailbox_name` says
 * what the account calls a mailbox. If it is NULL, the steps that store the message are omitted. */
void lmtp_decision_put(struct buf *out, const Tm__SieveAnswer *a, const char *own,
		       const char *(*mailbox_name)(const void *data, const char *mailbox),
		       const void *data);

#endif
