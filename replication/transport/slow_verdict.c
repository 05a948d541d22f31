#include "replication/transport/slow_verdict.h"

#include "storage/base/limits.h"
#include "storage/base/mistakes.h"

#include <assert.h>
#include <glib.h>
#include <stdlib.h>

enum {
	PERIOD_MILLISECONDS = 1000,
	START_MILLISECONDS = 10 * 1000, /* in which the recovery keeps loops and disks busy */
	/* One stall, however long, and the backlog that it leaves are no fault. */
	FAULT_PERIODS = 3,
	FAULT_MILLISECONDS = 4000,
	SUSPECT_PERIODS = 2, /* these also prolong a verdict */
};

/* ---- evidence ---- */

static int compare_delays(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

static uint32_t upper_median(const struct slow_peer *peers, unsigned count, enum delay_kind kind)
{
	uint32_t delays[HEARTBEAT_PEERS_MAX];

	assert(count > 0 && count <= HEARTBEAT_PEERS_MAX);
	for (unsigned i = 0; i < count; i++)
		delays[i] = peers[i].report.delays_ms[kind];
	qsort(delays, count, sizeof(*delays), compare_delays);
	return delays[count / 2];
}

/* Returns true if the delay completes a fault. */
static bool observe_delay(struct slow_verdict *v, enum delay_kind kind, uint64_t delay_ms,
			  const struct slow_peer *peers, unsigned count)
{
	struct slow_streak *streak = &v->streaks[kind];

	v->own.delays_ms[kind] = (uint32_t)MIN(delay_ms, UINT32_MAX);
	v->peers_ms[kind] = count == 0 ? 0 : upper_median(peers, count, kind);
	bool is_outlier = delay_ms > (uint64_t)SLOW_PEERS_FACTOR * v->peers_ms[kind] ||
			  mistake_active("peers-not-compared");

	if (count == 0 || delay_ms <= SLOW_DELAY_MILLISECONDS || !is_outlier ||
	    v->now_ms < v->started_ms + START_MILLISECONDS) {
		streak->periods = 0;
		return false;
	}
	if (streak->periods++ == 0)
		streak->since_ms = v->now_ms;
	if (v->own.state > SLOW_ON_PROBATION)
		return streak->periods >= SUSPECT_PERIODS;
	return (streak->periods >= FAULT_PERIODS &&
		v->now_ms >= streak->since_ms + FAULT_MILLISECONDS) ||
	       mistake_active("one-stall-is-slow");
}

/* Returns the fault that the period shows, or SLOW_NOT. A sync or a wait that has yet to end shows
 * nothing. */
static enum slow_state end_period(struct slow_verdict *v, const struct slow_sample *s,
				  const struct slow_peer *peers, unsigned count)
{
	uint64_t syncs = s->syncs - v->period.syncs, sync_us = s->sync_us - v->period.sync_us;
	bool has_wait = v->period.loop_ms > SLOW_DELAY_MILLISECONDS || !s->is_loop_overdue;
	bool is_starved = has_wait && observe_delay(v, DELAY_LOOP, v->period.loop_ms, peers, count);
	bool has_slow_disk =
		syncs > 0 && observe_delay(v, DELAY_SYNC, sync_us / syncs / 1000, peers, count);

	v->period = *s;
	v->period.loop_ms = 0;
	return is_starved ? SLOW_STARVED : has_slow_disk ? SLOW_DISK : SLOW_NOT;
}

/* ---- the verdict ---- */

static void record_slowness(struct slow_verdict *v, enum slow_state fault)
{
	if (v->own.state == SLOW_NOT) {
		bool recurs = v->hold_ms != 0 && !mistake_active("slowness-never-remembered") &&
			      v->now_ms < v->fault_ms + v->hold_ms + SLOW_PROBATION_MILLISECONDS;

		v->hold_ms = recurs ? SLOW_PROBATION_MILLISECONDS : SLOW_RECENT_MILLISECONDS;
	}
	v->fault_ms = v->now_ms;
	if (fault == SLOW_STARVED)
		v->starved_ms = v->now_ms;
}

static enum slow_state current_state(const struct slow_verdict *v)
{
	if (v->hold_ms == 0 || v->now_ms >= v->fault_ms + v->hold_ms ||
	    mistake_active("slow-nodes-ignored"))
		return SLOW_NOT;
	if (v->now_ms >= v->fault_ms + SLOW_RECENT_MILLISECONDS)
		return SLOW_ON_PROBATION;
	bool is_starved =
		v->starved_ms != 0 && v->now_ms < v->starved_ms + SLOW_RECENT_MILLISECONDS;

	return is_starved ? SLOW_STARVED : SLOW_DISK;
}

/* One node is aside at a time. A recent fault comes first, then the node that is aside already, and
 * then the lower id. */
static bool has_precedence(const struct slow_peer *p, const struct slow_verdict *v, node_id self)
{
	bool is_recent = p->report.state > SLOW_ON_PROBATION;

	if (!p->report.is_aside)
		return false;
	if (is_recent != (v->own.state > SLOW_ON_PROBATION))
		return is_recent;
	return !v->own.is_aside || p->node.v < self.v;
}

void slow_verdict_tick(struct slow_verdict *v, const struct slow_sample *s,
		       const struct slow_peer *peers, unsigned count)
{
	assert(s->now_ms >= v->now_ms && s->syncs >= v->period.syncs);
	if (v->started_ms == 0) {
		v->started_ms = s->now_ms;
		v->period = *s;
	}
	v->now_ms = s->now_ms;
	v->period.loop_ms = MAX(v->period.loop_ms, s->loop_ms);
	if (s->now_ms >= v->period.now_ms + PERIOD_MILLISECONDS) {
		enum slow_state fault = end_period(v, s, peers, count);

		if (fault != SLOW_NOT)
			record_slowness(v, fault);
	}
	v->own.state = current_state(v);
	bool is_aside = v->own.state != SLOW_NOT;

	v->has_complete_peer = false;
	for (unsigned i = 0; i < count; i++) {
		is_aside = is_aside && !has_precedence(&peers[i], v, s->self);
		v->has_complete_peer = v->has_complete_peer || peers[i].report.is_complete;
	}
	v->own.is_aside = is_aside;
	v->own.is_complete = !s->lacks_partitions && !s->is_unfit && v->own.state != SLOW_STARVED;
	if (!s->lacks_partitions)
		v->lacking_ms = 0;
	else if (v->lacking_ms == 0)
		v->lacking_ms = s->now_ms;
}

bool slow_verdict_is_suspect(const struct slow_verdict *v)
{
	return v->own.state > SLOW_ON_PROBATION ||
	       MAX(v->streaks[DELAY_SYNC].periods, v->streaks[DELAY_LOOP].periods) >=
		       SUSPECT_PERIODS;
}

enum slow_refusal slow_verdict_refusal(const struct slow_verdict *v)
{
	if (!v->has_complete_peer)
		return SLOW_SERVES;
	if (v->own.state == SLOW_STARVED)
		return SLOW_REFUSES_STARVED;
	bool has_lacked =
		v->lacking_ms != 0 && v->now_ms >= v->lacking_ms + SLOW_LACKING_MILLISECONDS;

	return has_lacked ? SLOW_REFUSES_LACKING : SLOW_SERVES;
}
