/* snapshot_work.h: what the parts of a snapshot have in common: their surroundings, and steps that
 * run on a reader thread and come back to the partition's loop. Of each object one step at a time;
 * while it is under way the object is the step's, and is not freed. */
#ifndef REPLICATION_SNAPSHOT_SNAPSHOT_WORK_H
#define REPLICATION_SNAPSHOT_SNAPSHOT_WORK_H

#include "replication/coordinator/coordinator.h"
#include "storage/base/ids.h"
#include "storage/base/inbox.h"
#include "storage/base/workpool.h"

#include <stdatomic.h>

struct db;
struct transport_message;

/* The node's, shared by all its transfers. {0}, and then the bandwidth. */
struct snapshot_bounds {
	_Atomic uint64_t bandwidth; /* bytes a second, sent; 0: no bound */
	_Atomic uint64_t paced_ns;  /* until when what was sent takes */
	_Atomic unsigned receiving; /* transfers under way */

	/* The next struct pace_sample. Any loop adds to it, and loop 0 takes it. */
	_Atomic uint64_t sent_bytes, commits, commit_ms, heartbeat_delay_ms;
};
/* May `bytes` more be sent now? Then they count as sent. Thread: any. */
bool snapshot_bounds_take(struct snapshot_bounds *b, uint64_t bytes, uint64_t now_ns);

struct snapshot_ways {
	struct db *db;
	struct workpool *pool;
	struct inbox *home; /* the partition's loop */
	partition_id partition;
	struct snapshot_bounds *bounds;
	/* To the node m->node, or lost; taken over. Thread: any. */
	void (*send)(void *data, struct transport_message *m);
	void *data;
};

struct snapshot_work {
	struct job job; /* first */
	struct message message;
	struct inbox *home;
	bool busy;                             /* the loop's */
	void (*run)(struct snapshot_work *w);  /* on a reader thread */
	void (*back)(struct snapshot_work *w); /* on the loop; may free the object */
};

/* False: the pool is full; try again later. Thread: the loop, as of `back`. */
bool snapshot_work_start(struct snapshot_work *w, const struct snapshot_ways *ways,
			 void (*run)(struct snapshot_work *w),
			 void (*back)(struct snapshot_work *w));

#endif
