/* domain_sweep.h: reconciles domains with their accounts and aliases, in the partitions that this
 * node leads.
 *
 * Each round continues the work of domains (server/directory/domain_work.h) and ends abandoned
 * reservations, which a crash leaves behind. An audit also compares all member rows with the
 * accounts and aliases, in both directions, because the nodes make their backups at different
 * times. A partition is audited in the first round after a start, and every DOMAIN_AUDIT_SECONDS.
 *
 * Thread: the front's loop; new and free while it does not run. */
#ifndef SERVER_JOBS_DOMAIN_SWEEP_H
#define SERVER_JOBS_DOMAIN_SWEEP_H

#include "server/jobs/sweep.h"

/* `seconds` between two rounds and between two audits; 0 selects the defaults. Never NULL. */
struct sweep *domain_sweep_new(struct front *f, unsigned seconds);

#endif
