#include "replication/snapshot/snapshot_pace.h"

#include "storage/base/limits.h"

#include <assert.h>
#include <glib.h>
#include <stdbool.h>

enum {
	TICKS_PER_SECOND = 1000 / REPLICA_TICK_MILLISECONDS,
	QUEUE_MILLISECONDS = 20,          /* a heartbeat's delay that is more than jitter */
	DANGER_MILLISECONDS = 100,        /* and one that could grow into the end of a lease */
	COMMIT_SLACK_MICROSECONDS = 5000, /* on top of twice the usual time */
	SETTLING_TICKS = 3,
	USED_TICKS = 4,
	USUAL_TICKS = 32,
};
static_assert(4 * DANGER_MILLISECONDS + HEARTBEAT_MILLISECONDS < LEASE_MILLISECONDS,
	      "a queue may still grow while its delay is being reported");

static uint64_t moving_average(uint64_t average, uint64_t value, unsigned ticks)
{
	return (average * (ticks - 1) + value) / ticks;
}

/* A delay that persists at PACE_BUSY_BYTES is the clients' own, and becomes the usual one. */
static bool are_commits_slow(struct snapshot_pace *p, const struct pace_sample *s)
{
	if (s->commits == 0)
		return false;
	uint64_t commit_us = s->commit_ms * 1000 / s->commits;

	if (p->usual_commit_us == 0)
		p->usual_commit_us = commit_us + 1;
	else if (p->used <= PACE_BUSY_BYTES * 5 / 4)
		p->usual_commit_us = moving_average(p->usual_commit_us, commit_us, USUAL_TICKS) + 1;
	return commit_us > 2 * p->usual_commit_us + COMMIT_SLACK_MICROSECONDS;
}

static uint64_t lower(struct snapshot_pace *p, uint64_t bandwidth, uint64_t least)
{
	p->settling_ticks = SETTLING_TICKS;
	return MAX(bandwidth, least);
}

uint64_t snapshot_pace_next(struct snapshot_pace *p, const struct pace_sample *s)
{
	uint64_t next = p->bandwidth == 0 ? PACE_FIRST_BYTES : p->bandwidth;

	p->used = moving_average(p->used, s->sent_bytes * TICKS_PER_SECOND, USED_TICKS);
	bool is_busy = are_commits_slow(p, s) || s->heartbeat_delay_ms > QUEUE_MILLISECONDS;
	bool is_settling = p->settling_ticks > 0;

	p->settling_ticks -= is_settling;
	if (is_settling && s->heartbeat_delay_ms <= UINT64_C(2) * DANGER_MILLISECONDS)
		return next;
	if (s->heartbeat_delay_ms > DANGER_MILLISECONDS)
		next = lower(p, next / 2, PACE_MIN_BYTES);
	else if (is_busy && next > PACE_BUSY_BYTES)
		next = lower(p, next - next / 3, PACE_BUSY_BYTES);
	else if (p->used < next / 2) /* it is untested, and the next learner may be slower */
		next = MAX(next - next / 64, MIN(next + next / 8, PACE_FIRST_BYTES));
	else if (is_busy)
		next = MIN(next + next / 32, PACE_BUSY_BYTES);
	else
		next += next / 8;
	p->bandwidth = next;
	return next;
}
