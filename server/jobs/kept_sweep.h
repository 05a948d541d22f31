/* kept_sweep.h: accounts get the mailbox with what was deleted lately (storage/change/kept.h), or
 * lose it, as accounts.keep-deleted and their own settings say. How long mail stays there is for
 * keep_sweep.h.
 *
 * Thread: the front's loop; new and free while it does not run. */
#ifndef SERVER_JOBS_KEPT_SWEEP_H
#define SERVER_JOBS_KEPT_SWEEP_H

#include "server/jobs/sweep.h"

/* `seconds` between two rounds; 0: KEPT_SWEEP_SECONDS. Never NULL. */
struct sweep *kept_sweep_new(struct front *f, unsigned seconds);

/* The same for one account at once: the op to send. `own`: as the account has it in its
 * AccountRow. Thread: that of the ask. */
void kept_sweep_order(struct ask *a, const char *account, const struct config *c, uint32_t own);

#endif
