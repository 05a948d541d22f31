/* share_sweep.h: notes that somebody shares something with an account (ShareRow) go when he shares
 * nothing with it any more: he took it back, deleted the mailbox, or was deleted himself.
 *
 * Each node looks through the notes of the partitions that it leads, one question at a time, and
 * asks the owner's leader whether there is still anything. Nothing has to be remembered for that,
 * so it does not matter who dies when. A note is as old as the owner's listseq that it names:
 *
 *	SETACL	reads the rights and listseq n; notes n; gives a first right only if it still is n
 *	sweep	reads that there is nothing as of listseq m > n; the note goes, if it still says n
 *
 * So no note goes whose right may yet be given.
 *
 * Thread: the front's loop; new and free while it does not run. */
#ifndef SERVER_JOBS_SHARE_SWEEP_H
#define SERVER_JOBS_SHARE_SWEEP_H

#include "server/jobs/sweep.h"

/* `seconds` between two rounds; 0: SHARE_SWEEP_SECONDS. Never NULL. */
struct sweep *share_sweep_new(struct front *f, unsigned seconds);

/* Cleans up one partition as part of another sweep, and then calls `then` instead of sweep_next().
 * `is_complete` is false if a request has failed. */
struct share_cleaner; /* opaque */
typedef void share_cleaner_then(void *data, bool is_complete);
struct share_cleaner *share_cleaner_new(void); /* never NULL; g_free() it */
void share_cleaner_run(struct share_cleaner *s, struct sweep *sweep, unsigned partition,
		       share_cleaner_then *then, void *data);

#endif
