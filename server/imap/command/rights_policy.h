/* rights_policy.h: does the operator let this account share with that identifier? Decided before
 * anything is looked up, so that a refusal tells nothing about accounts. Thread: the session's. */
#ifndef SERVER_IMAP_COMMAND_RIGHTS_POLICY_H
#define SERVER_IMAP_COMMAND_RIGHTS_POLICY_H

#include "server/imap/session/session.h"

/* Why the owner may not give rights to `identifier` (as it is stored); NULL: it may. */
const char *rights_policy_refusal(const struct session *s, const char *owner,
				  const char *identifier);

#endif
