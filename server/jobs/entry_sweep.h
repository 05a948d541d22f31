/* entry_sweep.h: rereads the LDAP entries of the accounts in the partitions that this node leads,
 * so that departures and new names apply without a login or a delivery.
 *
 * A round lists the accounts, and then reads their entries in pages, with a pause after every
 * few. Only an account that differs from its entry goes to server/auth/binding_check.h. Those
 * without an entry come last, and none of them if there are too many.
 *
 * Thread: the front's loop; new and free while it does not run. */
#ifndef SERVER_JOBS_ENTRY_SWEEP_H
#define SERVER_JOBS_ENTRY_SWEEP_H

#include "server/jobs/sweep.h"

/* Ignores `seconds`, because ldap.reread-interval applies. Returns NULL without ldap.servers. */
struct sweep *entry_sweep_new(struct front *f, unsigned seconds);

#endif
