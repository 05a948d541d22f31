/* own_change.h: lets a job on another thread commit records as the leader, without an op.
 *
 * The records must not depend on the partition's memory, so they do not wait for evaluated batches,
 * and no op waits for them (W1). A change belongs to the configuration in which its job began. It
 * is refused in any other, so whatever the job has checked about the members still holds.
 *
 * Thread: the partition's loop, unless a field states otherwise. */
#ifndef REPLICATION_PARTITION_OWN_CHANGE_H
#define REPLICATION_PARTITION_OWN_CHANGE_H

#include "proto/record.pb-c.h"
#include "storage/base/features.h"
#include "storage/base/ids.h"

#include <stdatomic.h>

struct partition;

/* The job fills in the first group, and keeps all of it valid until done(). */
struct own_change {
	Tm__Record *record;
	enum feature feature; /* that the record needs */
	uint64_t version;     /* of the configuration */
	bool needs_room;      /* it is refused if the disk of a member is nearly full */
	/* Called once, unless the loop ends first. After an error, the record may still be
	 * committed. */
	void (*done)(struct own_change *c, int rc);

	uint64_t expires_ms;
	log_seq seq; /* 0: it is not proposed yet */
};

/* A partition's side. {0} is valid. */
struct own_changes {
	struct own_change *present; /* NULL: none; a partition has one job */

	/* The loop writes these, at the latest with its next tick. Any thread may read them. */
	_Atomic uint64_t version;     /* in which this node leads; 0: it does not */
	_Atomic bool version_changed; /* the job clears it */
};

/* Returns the version of the configuration if this node leads the partition, and otherwise 0. */
uint64_t own_change_version(const struct partition *p);
void own_change_offer(struct partition *p, struct own_change *c);
/* Proposes the waiting change. The caller has checked that the replica may propose. */
void own_change_propose(struct partition *p);
/* Ends the present change if it is applied, outdated or late, and publishes the version. */
void own_change_settle(struct partition *p);

#endif
