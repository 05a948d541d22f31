/* commit_watch.h: measures for how long a partition has not been able to commit. It compares one
 * sample a second with the previous one, so it adds nothing to the path of a change and sends no
 * messages. Pure. */
#ifndef REPLICATION_PARTITION_COMMIT_WATCH_H
#define REPLICATION_PARTITION_COMMIT_WATCH_H

#include <stdbool.h>
#include <stdint.h>

enum { COMMIT_STALL_MILLISECONDS = 10000 };

enum commit_obstacle {
	COMMIT_POSSIBLE,
	COMMIT_NO_LEADER,
	COMMIT_STOPPED,      /* the only replica is damaged */
	COMMIT_NO_SPACE,     /* changes are refused */
	COMMIT_FEW_REPLICAS, /* changes wait, or are refused */
	COMMIT_ENTRY_WAITS,  /* an entry stays uncommitted */
	COMMIT_CHANGE_WAITS, /* a change is not even evaluated */
};

struct commit_sample {
	enum commit_obstacle obstacle; /* if the replica knows of one */
	uint64_t committed;            /* the seq */
	bool has_uncommitted;          /* only a leader has */
	uint64_t first_waiting;        /* identifies the oldest change in the queue; 0: none */
};

/* {0} is a partition that can commit. */
struct commit_watch {
	struct commit_sample last;
	enum commit_obstacle obstacle;
	uint64_t since_ms; /* of the first of an unbroken series of obstacles; 0: there is none */
	uint64_t sampled_ms;
};

void commit_watch_sample(struct commit_watch *w, const struct commit_sample *s, uint64_t now_ms);
/* Returns the duration of the stall, or 0 if it is shorter than COMMIT_STALL_MILLISECONDS. */
uint64_t commit_watch_stalled_ms(const struct commit_watch *w);
/* Returns a constant phrase for operators. */
const char *commit_obstacle_text(enum commit_obstacle o);

#endif
