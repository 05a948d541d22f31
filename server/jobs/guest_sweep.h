/* guest_sweep.h: what a reader had for himself of others' mailboxes (\Seen, annotations) goes when
 * his account was deleted. While it exists it stays, also when he has lost his rights: if he gets
 * them back, he finds what he has read as it was.
 *
 * Each node looks through the partitions that it leads: who has something there? Which of them were
 * deleted, as their own partitions say? Only then: where? Nothing has to be remembered for that, so
 * it does not matter who dies when. Numbers of accounts are never used again, so who was deleted
 * once is gone for good, however old the answer is.
 *
 * Thread: the front's loop; new and free while it does not run. */
#ifndef SERVER_JOBS_GUEST_SWEEP_H
#define SERVER_JOBS_GUEST_SWEEP_H

#include "server/jobs/sweep.h"

/* `seconds` between two rounds; 0: GUEST_SWEEP_SECONDS. Never NULL. */
struct sweep *guest_sweep_new(struct front *f, unsigned seconds);

/* Cleans up one partition as part of another sweep, and then calls `then` instead of sweep_next().
 * `is_complete` is false if a request has failed. */
struct guests; /* opaque */
typedef void guests_then(void *data, bool is_complete);
struct guests *guests_new(void); /* never NULL; g_free() it */
void guests_clean_up(struct guests *s, struct sweep *sweep, unsigned partition, guests_then *then,
		     void *data);

#endif
