/* name_sweep.h: brings the name rows into line with the accounts, whose own rows decide
 * (storage/change/evaluate_names.h). They differ after a crash during a rename, a release or a
 * deletion, and after a restore from backups that the nodes took at different times. */
#ifndef SERVER_JOBS_NAME_SWEEP_H
#define SERVER_JOBS_NAME_SWEEP_H

#include "server/jobs/sweep.h"

/* Writes the missing rows of renamed and bound accounts, and refreshes the members of former
 * names. */
struct sweep *name_sweep_new(struct front *f, unsigned seconds);
/* Deletes the rows that point to an account that does not answer to the name. */
struct sweep *stale_name_sweep_new(struct front *f, unsigned seconds);

#endif
