/* state_charge.h: charges the account for what a session keeps between commands, if the client
 * decides its size: the mailboxes of NOTIFY and the results of searches with UPDATE.
 *
 * Thread: the session's loop. */
#ifndef SERVER_IMAP_SESSION_STATE_CHARGE_H
#define SERVER_IMAP_SESSION_STATE_CHARGE_H

#include "server/imap/session/session.h"

/* Sets the charge to `bytes`. Returns false, and leaves the charge unchanged, if it would grow
 * beyond half of the account's allowance. The other half stays free for commands and deliveries. */
bool state_charge_set(struct session *s, struct memory_charge *c, size_t bytes);

#endif
