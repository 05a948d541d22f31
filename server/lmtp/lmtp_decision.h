/* lmtp_decision.h: what filters did with a mail, for people who look for it: "filed into Work by the
 * filter \"main\", line 12". It also amends that decision for a pause. Pure. */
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
/* Returns whether a global script has filed the message into the mailbox. */
bool lmtp_decision_is_global(const Tm__SieveAnswer *a, const char *mailbox);
/* Removes the store with this index, and marks its steps as paused. */
void lmtp_decision_withhold(Tm__SieveAnswer *a, size_t store);
/* Adds a store, as an implicit keep would. */
void lmtp_decision_add_keep(Tm__SieveAnswer *a, const char *mailbox);

#endif
