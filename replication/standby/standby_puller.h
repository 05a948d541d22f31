/* standby_puller.h: brings the standby's copy up to date, one round at a time. A round
 *
 *   1  reports the standby's state, gets a point, and checks that it continues the copy,
 *   2  fetches all partitions' entries up to it, for a few seconds at most,
 *   3  continues the snapshots for a moment, and
 *   4  moves the copy to the point if nothing is missing.
 *
 * With the point, the main site may request chunks, which even a diverged standby supplies (SB9).
 *
 * A round that fails keeps what it has received, and the next one continues toward the same point,
 * because a slow link that often breaks would never reach the newest. Responses grow and shrink
 * with the link's speed.
 *
 * Thread: one that may block. */
#ifndef REPLICATION_STANDBY_STANDBY_PULLER_H
#define REPLICATION_STANDBY_STANDBY_PULLER_H

#include "replication/standby/standby_copy.h"
#include "replication/standby/standby_link.h"

struct eraser;

struct puller {
	struct standby_copy *copy;
	struct standby_link *link;
	struct eraser *eraser; /* may be NULL */

	/* The results of the last round. */
	Tm__StandbyReport report;
	char problem[512];
	const Tm__MainSite *site; /* NULL if it has not responded */

	struct arena arena; /* of the round */
	struct arena target_arena;
	Tm__SyncPoint *target;   /* whose entries are being fetched, or NULL */
	int64_t target_asked_ms; /* unix time */
	struct epoch_pos *seen;  /* SB5; by partition */
	bool has_found_epochs;   /* `seen` includes the copy */
	uint64_t round_trip_ms;
	uint32_t response_bytes;
	uint64_t next_scan_ms;
	uint64_t erased[STANDBY_ERASURES_MAX];
	uint64_t *tickets; /* of the leaders' collections for an erasure, by partition */
};

/* The caller has set the first three fields of the zeroed struct. */
void puller_init(struct puller *p);
/* Accepts {0}. */
void puller_free(struct puller *p);

/* Returns OK if the copy has reached a new point, and ERR_MISSING if it needs more rounds. After
 * another error, p->problem has the reason. */
int puller_round(struct puller *p);

#endif
