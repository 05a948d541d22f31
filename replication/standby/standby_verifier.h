/* standby_verifier.h: proves during a planned switch that the copy can replace the main site (SB7).
 *
 * A scrub reads all data and repairs it from the main site. The caller keeps pulling meanwhile,
 * because the main site retains its log only briefly. The chunks that arrive are recorded and read
 * back. An unreadable chunk blocks the switch unless the main site reports that it lacks it too.
 *
 * Thread: the puller's. */
#ifndef REPLICATION_STANDBY_STANDBY_VERIFIER_H
#define REPLICATION_STANDBY_STANDBY_VERIFIER_H

#include "replication/standby/standby_copy.h"
#include "storage/scrub/repair_peers.h"

#include <jansson.h>

struct standby_verifier; /* opaque */

/* Call it before standby_copy_start(). The copy has a scrubber, which repairs from `main_site`. */
struct standby_verifier *standby_verifier_new(struct standby_copy *c,
					      const struct repair_peers *main_site);
/* Call it after db_close(). Accepts NULL, leaves NULL. */
void standby_verifier_free(struct standby_verifier **v);

/* Call it after each round of the puller, with whether that has reached a point. Returns true if
 * the copy is settled and verified up to that point. Otherwise, *ret_obstacle is a text for the
 * operator, or NULL if the work advances. */
bool standby_verifier_step(struct standby_verifier *v, bool is_at_point, const char **ret_obstacle);
/* Adds the messages that both sites have lost to `result`, in the form of body_survey_run(). */
void standby_verifier_report(const struct standby_verifier *v, json_t *result);

#endif
