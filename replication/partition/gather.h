/* gather.h: decides whether ops wait for others, so that they are replicated together.
 *
 * A round of replication costs nearly the same for one op as for thirty: frames, syncs and
 * wake-ups. Clients that were just answered mostly return at once. If the waiting ops left without
 * them, the clients would split into groups, each with rounds of its own. So ops are held
 *
 *   - while a large round is in flight, and then
 *   - until nearly all of its clients have returned.
 *
 * Each wait lasts at most twice as long as a round, within the limits of W8. If the clients do not
 * return, for example because their partition hangs, both waits become exponentially rarer. A
 * standalone node never waits, because its rounds are cheap.
 *
 *   W8  A round is large from eight ops on, so a client that is alone on its loop never waits. The
 *       limit of each wait is between 2.5 ms and 20 ms. Each op beyond 32 in a round adds 2 ms, up
 *       to 80 ms, because so many clients of a saturated node need longer to return. The front
 *       end (forwarding.h) and the log writer (storage/log/log_pace.h) may add their own delays.
 *
 * Pure. */
#ifndef REPLICATION_PARTITION_GATHER_H
#define REPLICATION_PARTITION_GATHER_H

#include <stdbool.h>
#include <stdint.h>

enum {
	GATHER_LARGE_ROUND_OPS = 8,
	GATHER_CROWD_OPS = 32,
	GATHER_CROWD_OP_MICROSECONDS = 2000,
	GATHER_CROWD_MAX_MICROSECONDS = 80000,
};

/* {0} is valid. The times are those of any one clock. */
struct gather {
	uint32_t flying;   /* ops that are evaluated but not committed; the caller counts them */
	uint32_t expected; /* ops in the next round */
	uint64_t round_us; /* how long the last answered ops were in flight */
	uint64_t left_us;  /* when the last held ops left */
	uint64_t until_us; /* the end of the wait for returning clients; 0: there is none */
	uint32_t let_go;   /* no op waits during this many answers, after waits in vain */
	uint32_t in_vain;  /* waits in a row */
};

/* `answered` ops were answered after `round_us` in flight, and `waiting` others wait. */
void gather_answered(struct gather *g, uint32_t answered, uint32_t waiting, uint64_t round_us,
		     uint64_t now_us);
/* Returns false if a new op leaves at once. */
bool gather_holds(const struct gather *g);
/* Returns how much longer the `waiting` ops are held; 0: they leave now. */
uint64_t gather_left_us(struct gather *g, uint32_t waiting, uint64_t now_us);

#endif
