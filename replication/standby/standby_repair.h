/* standby_repair.h: presents the main site to the standby's scrubber as one other replica, which
 * supplies chunks. Damaged rows are replaced by a snapshot instead (standby_copy.h).
 *
 * Thread: any that may block. */
#ifndef REPLICATION_STANDBY_STANDBY_REPAIR_H
#define REPLICATION_STANDBY_STANDBY_REPAIR_H

#include "replication/standby/standby_link.h"
#include "storage/scrub/repair_peers.h"

#include <pthread.h>

struct standby_repair {
	struct repair_peers peers;
	pthread_mutex_t lock;
	struct standby_link link; /* the caller opens and closes it */
};

/* Fills in `peers` of the zeroed struct. */
void standby_repair_init(struct standby_repair *r);

#endif
