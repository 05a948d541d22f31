/* keep_sweep.h: mail that has been in a folder for as long as its rule says is expunged: the
 * annotation ENTRY_KEEP of the mailbox, else what the configuration says of its special use.
 *
 * It counts from the day on which the mail came into the folder (the save date, RFC 8514), so what
 * was thrown away today stays, however old it is. Clients see it as they see each other's EXPUNGE.
 *
 * After a client has changed the rule or the special use of a non-empty mailbox, the sweep skips
 * that mailbox for RETENTION_GRACE_DAYS (ENTRY_RULE_CHANGE).
 *
 * Thread: the front's loop; new and free while it does not run. */
#ifndef SERVER_JOBS_KEEP_SWEEP_H
#define SERVER_JOBS_KEEP_SWEEP_H

#include "server/jobs/sweep.h"

/* `seconds` between two rounds; 0: KEEP_SWEEP_SECONDS. Never NULL. */
struct sweep *keep_sweep_new(struct front *f, unsigned seconds);

#endif
