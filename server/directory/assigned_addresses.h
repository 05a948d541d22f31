/* assigned_addresses.h: revokes the sender addresses that the operator has assigned to accounts
 * (ENTRY_ADDRESSES), so that they do not outlive their domain. Thread: the front's loop. */
#ifndef SERVER_DIRECTORY_ASSIGNED_ADDRESSES_H
#define SERVER_DIRECTORY_ASSIGNED_ADDRESSES_H

#include "server/front/front.h"

/* Removes the addresses in `domain` from all accounts outside of it. `domain` is normalized, and
 * must stay valid until `done`. If `is_complete` is false, the call has to be repeated, and the
 * loop may have ended (ask.h). */
void assigned_addresses_revoke(struct front *f, const char *domain,
			       void (*done)(void *data, bool is_complete), void *data);

#endif
