/* site_repair.h: fetches chunks from the standby for this node's scrubber (SB9).
 *
 * After a request without an answer, the next ones fail immediately, so that an absent standby
 * delays a repair only once. When it reports again, the scrubber retries.
 *
 * Thread: main, unless a function states otherwise. */
#ifndef SERVER_STANDBY_SITE_REPAIR_H
#define SERVER_STANDBY_SITE_REPAIR_H

#include "proto/read.pb-c.h"

struct node;
struct site_repair; /* opaque */

/* Call it before the node starts. The caller owns the result, which outlives the scrubber. */
struct site_repair *site_repair_new(const struct node *n);
/* Call these after the loops have started, and before they end. */
void site_repair_start(struct site_repair *r);
void site_repair_stop(struct site_repair *r);
void site_repair_free(struct site_repair **r); /* leaves NULL */

/* Takes a new STATUS of partition 0. Thread: any. */
void site_repair_note_status(struct site_repair *r, const Tm__StandbyAnswer *status);

#endif
