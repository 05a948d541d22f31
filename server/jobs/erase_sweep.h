/* erase_sweep.h: carries out the collection of an erasure round (storage/erase/eraser.h).
 *
 * For each partition that the eraser waits for, the sweep asks the leader, on whichever node it is,
 * to delete the remaining rows of deleted accounts. It then removes their data in other accounts'
 * shared mailboxes (guest_sweep.h) and their names in the audit log (audit_redaction.h), and
 * reports the log position that includes all that. The leaders work concurrently, because each
 * round of the sweep only polls them.
 *
 * Thread: the front's loop; new and free while it does not run. */
#ifndef SERVER_JOBS_ERASE_SWEEP_H
#define SERVER_JOBS_ERASE_SWEEP_H

#include "server/jobs/sweep.h"
#include "storage/erase/eraser.h"

/* Never NULL. */
struct sweep *erase_sweep_new(struct front *f, struct eraser *e, unsigned partitions);

#endif
