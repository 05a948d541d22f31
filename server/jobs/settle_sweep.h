/* settle_sweep.h: accounts that a release before protocol 6 made get what those of today begin
 * with: the folders that were made with them are subscribed, if nobody has chosen otherwise
 * (storage/change/evaluate_account.c).
 *
 * Each node looks through the partitions that it leads, as soon as all nodes know of it, and
 * settles one account after the other. That stands in the account's row, so it happens once,
 * whichever node leads by then. A partition in which none was left is not looked at again while
 * the node runs.
 *
 * Thread: the front's loop; new and free while it does not run. */
#ifndef SERVER_JOBS_SETTLE_SWEEP_H
#define SERVER_JOBS_SETTLE_SWEEP_H

#include "server/jobs/sweep.h"

/* `seconds` between two rounds; 0: SETTLE_SWEEP_SECONDS. Never NULL. */
struct sweep *settle_sweep_new(struct front *f, unsigned seconds);

#endif
