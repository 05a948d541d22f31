#include "replication/transport/link_verdict.h"

#include "storage/base/limits.h"
#include "storage/base/mistakes.h"

#include <assert.h>
#include <glib.h>
#include <limits.h>

enum {
	FRESH_MILLISECONDS = 300,   /* an answer or a vouch counts for this long after it arrives */
	SUSPECT_MILLISECONDS = 500, /* without an answer; then the other peers are consulted */
	LATE_MILLISECONDS = LEASE_MILLISECONDS, /* a shorter delay pauses no reads */
	STEADY_MILLISECONDS = 3000,
	LATE_TICKS_MAX = 1000 / HEARTBEAT_MILLISECONDS,
	SILENT_MILLISECONDS = LATE_MILLISECONDS + (LATE_TICKS_MAX - 1) * HEARTBEAT_MILLISECONDS,
	FORGIVE_MILLISECONDS = 30 * 1000, /* for each late tick */
	OUTAGES_MAX = 4,
	OUTAGE_LONG_MILLISECONDS = 2000,
	OUTAGES_APART_MILLISECONDS = 15 * 1000,
};
static_assert(SUSPECT_MILLISECONDS > FRESH_MILLISECONDS + HEARTBEAT_MILLISECONDS,
	      "no node vouches for a peer that has died by the time that it is suspected");
static_assert(STEADY_MILLISECONDS > LINK_REDIAL_MILLISECONDS + LINK_CHALLENGE_MAX_MILLISECONDS,
	      "a node that returns reconnects to all peers before the first one vouches for it");

/* ---- evidence ---- */

void link_verdict_meet(struct link_verdict *v, uint64_t now_ms)
{
	v->answered_ms = 0;
	v->excused_ms = now_ms;
	v->late_ticks = v->outages = 0;
	v->reported = (struct link_report){ 0 };
}

static bool is_prompt(const struct link_verdict *v, uint64_t now_ms)
{
	return v->answered_ms != 0 && now_ms < v->answered_ms + LATE_MILLISECONDS;
}

void link_verdict_on_answer(struct link_verdict *v, uint64_t sent_ms, uint64_t now_ms)
{
	assert(v->answered_ms <= sent_ms && sent_ms <= now_ms);
	if (!is_prompt(v, now_ms))
		v->steady_ms = now_ms;
	v->answered_ms = sent_ms;
	v->arrived_ms = now_ms;
}

bool link_verdict_may_vouch(const struct link_verdict *v, uint64_t now_ms)
{
	return is_prompt(v, now_ms) && now_ms < v->arrived_ms + FRESH_MILLISECONDS &&
	       now_ms >= v->steady_ms + STEADY_MILLISECONDS;
}

/* After its own isolation, a node reaches the witness a moment before it reaches the peer. */
void link_verdict_on_vouch(struct link_verdict *v, const struct link_verdict *witness,
			   uint64_t now_ms)
{
	if (v != witness && link_verdict_may_vouch(witness, now_ms))
		v->vouched_ms = now_ms;
}

uint64_t link_verdict_alive_ms(const struct link_verdict *v)
{
	return MAX(v->arrived_ms, v->vouched_ms);
}

static uint64_t unanswered_ms(const struct link_verdict *v, uint64_t now_ms)
{
	return now_ms - MIN(now_ms, MAX(v->answered_ms, v->excused_ms));
}

static bool is_late(const struct link_verdict *v, uint64_t now_ms)
{
	bool is_vouched = v->vouched_ms != 0 && now_ms < v->vouched_ms + FRESH_MILLISECONDS;

	return unanswered_ms(v, now_ms) >= LATE_MILLISECONDS &&
	       (is_vouched || mistake_active("silence-needs-no-witness"));
}

/* Returns the fault that this tick shows, or LINK_GOOD. */
static enum link_state observe(struct link_verdict *v, uint64_t now_ms, bool is_severed)
{
	if (!is_late(v, now_ms)) {
		if (v->late_ticks > 0 && now_ms >= v->forgiven_ms + FORGIVE_MILLISECONDS) {
			v->late_ticks--;
			v->forgiven_ms = now_ms;
		}
		/* The lanes of a peer that has died remain blocked. */
		return is_severed && is_prompt(v, now_ms) ? LINK_SEVERED : LINK_GOOD;
	}
	v->late_ticks = MIN(v->late_ticks + 1, LATE_TICKS_MAX);
	v->forgiven_ms = now_ms;
	if (v->late_ticks < LATE_TICKS_MAX && v->own == LINK_GOOD)
		return LINK_GOOD;
	return unanswered_ms(v, now_ms) >= SILENT_MILLISECONDS ? LINK_SILENT : LINK_LATE;
}

/* A node that loses packets on all its links has no witness. Returns true if an outage begins that
 * is one of many. A stall of either node unsettles it, so that its outages are not counted.
 *
 * TCP's back-off makes the outages of such a node long and few. Therefore any answer ends an
 * outage, even an overdue one, and a long outage counts twice. */
static bool fails_again(struct link_verdict *v, uint64_t now_ms, bool are_settled)
{
	uint64_t quiet_ms = now_ms - MIN(now_ms, MAX(v->arrived_ms, v->excused_ms));
	unsigned before = v->outage_weight;

	if (!are_settled || now_ms >= v->outage_ms + OUTAGES_APART_MILLISECONDS)
		v->outages = 0;
	v->outage_weight = 0;
	if (quiet_ms >= LATE_MILLISECONDS) {
		v->outage_weight = quiet_ms >= OUTAGE_LONG_MILLISECONDS ? 2 : 1;
		v->outage_ms = now_ms;
	}
	if (v->outage_weight <= before || !are_settled)
		return false;
	v->outages = MIN(v->outages + 1, OUTAGES_MAX);
	return before == 0 && v->outages == OUTAGES_MAX;
}

/* ---- the verdict ---- */

static void record_fault(struct link_verdict *v, enum link_state fault, uint64_t now_ms)
{
	if (v->own == LINK_GOOD) {
		bool recurs = v->hold_ms != 0 && !mistake_active("verdict-never-grows") &&
			      now_ms < v->fault_ms + v->hold_ms + LINK_PROBATION_MILLISECONDS;

		v->hold_ms = recurs ? LINK_PROBATION_MILLISECONDS : LINK_RECENT_MILLISECONDS;
	}
	v->own = MAX(v->own, fault); /* so that the diagnosis of a flapping link is steady */
	v->fault_ms = now_ms;
}

static void age_verdict(struct link_verdict *v, uint64_t now_ms)
{
	assert(v->own != LINK_GOOD && v->hold_ms >= LINK_RECENT_MILLISECONDS);
	if (now_ms >= v->fault_ms + v->hold_ms) {
		v->own = LINK_GOOD;
		v->late_ticks = 0;
	} else if (now_ms >= v->fault_ms + LINK_RECENT_MILLISECONDS) {
		v->own = LINK_ON_PROBATION;
	}
}

static bool is_absent(const struct link_verdict *v, uint64_t now_ms)
{
	uint64_t alive_ms = link_verdict_alive_ms(v);

	return alive_ms == 0 || now_ms >= alive_ms + LINK_ABSENT_MILLISECONDS;
}

/* A peer that only others hear cannot update its report. */
static bool is_report_current(const struct link_verdict *v, uint64_t now_ms)
{
	return v->arrived_ms != 0 && now_ms < v->arrived_ms + LINK_ABSENT_MILLISECONDS;
}

enum link_state link_verdict_state(const struct link_verdict *v, uint64_t now_ms)
{
	if (is_absent(v, now_ms) || mistake_active("bad-links-ignored"))
		return LINK_GOOD;
	return is_report_current(v, now_ms) ? MAX(v->own, v->reported.state) : v->own;
}

const char *link_state_name(enum link_state state)
{
	static const char *const names[] = {
		[LINK_GOOD] = "good",     [LINK_ON_PROBATION] = "probation", [LINK_LATE] = "late",
		[LINK_SILENT] = "silent", [LINK_SEVERED] = "severed",
	};

	assert(state < G_N_ELEMENTS(names));
	return names[state];
}

/* ---- the survey ---- */

void link_survey_begin(struct link_survey *s, uint64_t now_ms, bool is_tick_late, bool is_slow)
{
	uint64_t settled_ms = s->settled_ms == 0 ? now_ms + LINK_START_MILLISECONDS : s->settled_ms;

	assert(now_ms >= s->now_ms);
	if (is_tick_late || is_slow)
		settled_ms = MAX(settled_ms, now_ms + LINK_SETTLE_MILLISECONDS);
	*s = (struct link_survey){ .now_ms = now_ms,
				   .settled_ms = settled_ms,
				   .is_tick_late = is_tick_late,
				   .lowest = UINT_MAX };
}

static bool is_settled(const struct link_survey *s)
{
	return s->settled_ms != 0 && s->now_ms >= s->settled_ms;
}

/* Prefers the peers that were alive most recently, so that dead nodes cannot hide a bad link. */
static void add_suspect(struct link_survey *s, node_id peer, uint64_t alive_ms)
{
	unsigned at = s->suspects.count;

	if (at < LINK_SUSPECTS_MAX) {
		s->suspects.count++;
	} else {
		at = 0;
		for (unsigned i = 1; i < LINK_SUSPECTS_MAX; i++)
			if (s->suspects_alive_ms[i] < s->suspects_alive_ms[at])
				at = i;
		if (s->suspects_alive_ms[at] >= alive_ms)
			return;
	}
	s->suspects.nodes[at] = peer;
	s->suspects_alive_ms[at] = alive_ms;
}

void link_survey_add(struct link_survey *s, node_id peer, struct link_verdict *v, bool is_severed)
{
	assert(s->settled_ms != 0); /* link_survey_begin() was called */
	if (s->is_tick_late)        /* L5 */
		v->excused_ms = s->now_ms;
	enum link_state fault = observe(v, s->now_ms, is_severed);

	if (fails_again(v, s->now_ms, is_settled(s) && v->reported.is_settled))
		fault = MAX(fault, LINK_LATE);
	if (fault != LINK_GOOD)
		record_fault(v, fault, s->now_ms);
	else if (v->own != LINK_GOOD)
		age_verdict(v, s->now_ms);
	if (unanswered_ms(v, s->now_ms) >= SUSPECT_MILLISECONDS)
		add_suspect(s, peer, link_verdict_alive_ms(v));

	enum link_state state = link_verdict_state(v, s->now_ms);

	s->peers++;
	s->penalty += state != LINK_GOOD;
	s->recent_faults += state > LINK_ON_PROBATION;
	s->highest = MAX(s->highest, s->penalty);
	if (!is_report_current(v, s->now_ms))
		return;
	s->highest = MAX(s->highest, v->reported.penalty);
	/* A bad link also counts against the peer, even while the peer cannot report it. */
	if (v->reported.is_settled)
		s->lowest = MIN(s->lowest, link_survey_penalty_of(s, v));
}

struct link_report link_survey_report(const struct link_survey *s, const struct link_verdict *v)
{
	return (struct link_report){ .state = v->own,
				     .penalty = s->penalty,
				     .is_settled = is_settled(s),
				     .is_outcast = link_survey_is_outcast(s),
				     .suspects = s->suspects };
}

unsigned link_survey_penalty_of(const struct link_survey *s, const struct link_verdict *v)
{
	unsigned shared = link_verdict_state(v, s->now_ms) != LINK_GOOD;
	bool is_known = v->reported.is_settled || mistake_active("unsettled-node-wins");

	return MAX(v->reported.penalty, is_known ? shared : s->highest);
}

bool link_survey_is_outcast(const struct link_survey *s)
{
	return 2 * s->recent_faults > s->peers && s->lowest < s->penalty;
}
