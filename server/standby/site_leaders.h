/* site_leaders.h: sends reads and ops about the standby to many leaders concurrently, and waits for
 * all their answers.
 *
 * Thread: any that may block, while the loops run. */
#ifndef SERVER_STANDBY_SITE_LEADERS_H
#define SERVER_STANDBY_SITE_LEADERS_H

#include "replication/partition/shared.h"
#include "replication/standby/standby_rules.h"

#define SITE_UNAVAILABLE "some partitions of the main site are unavailable; try again later"

/* Returns the answers in `a`, in the order of the reads, or NULL if one is missing. */
Tm__StandbyAnswer **site_read(const struct node *n, Tm__ReadStandby *const *reads, size_t count,
			      struct arena *a);
/* Returns the answer in `a`, or NULL. */
Tm__StandbyAnswer *site_read_one(const struct node *n, Tm__ReadStandby *read, struct arena *a);
/* Returns the STATUS of partition 0, or NULL. */
Tm__StandbyAnswer *site_read_status(const struct node *n, struct arena *a);
/* Reads the POSITION of all partitions, and returns false if one is missing. `report` and `pauses`,
 * which has an element for each partition, may be NULL. */
bool site_poll(const struct node *n, Tm__StandbyReport *report, const bool *pauses, struct arena *a,
	       struct site_poll *ret);
/* Stores the row of each answer, or deletes it if that is NULL, unless it has changed since the
 * answer. Returns DONE, CHANGED if all failures have that cause, or UNAVAILABLE. */
Tm__Outcome site_write_rows(const struct node *n, Tm__StandbyAnswer *const *answers, size_t count);

#endif
