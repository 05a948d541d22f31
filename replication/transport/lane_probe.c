#include "replication/transport/lane_probe.h"

#include <assert.h>

uint64_t lane_probe_interval_ms(unsigned peers, bool is_large)
{
	uint64_t least_ms = is_large ? LANE_LARGE_PROBE_MILLISECONDS : LANE_PROBE_MILLISECONDS;
	uint64_t spread_ms = (uint64_t)peers * (is_large ? LANE_LARGE_PROBE_SPACING_MILLISECONDS
							 : LANE_PROBE_SPACING_MILLISECONDS);

	return spread_ms > least_ms ? spread_ms : least_ms;
}

static void update_state(struct lane_probe *p, const struct lane_observation *o)
{
	if (p->is_outstanding && o->mark != 0 && o->mark != p->mark) {
		p->state = LANE_OPEN;
		p->is_outstanding = false;
		p->proven_ms = o->now_ms;
		p->turn++;
	}
	if (!o->is_reliable)
		p->observed_ms = o->now_ms;
	if (p->is_outstanding && o->now_ms >= p->observed_ms + LANE_BLOCKED_MILLISECONDS)
		p->state = LANE_BLOCKED;
	if (p->state == LANE_OPEN &&
	    o->now_ms >= p->proven_ms + o->interval_ms + LANE_PROOF_EXPIRY_MILLISECONDS)
		p->state = LANE_UNKNOWN;
}

bool lane_probe_observe(struct lane_probe *p, const struct lane_observation *o)
{
	assert(o->interval_ms >= LANE_PROBE_MILLISECONDS);
	update_state(p, o);
	/* One lost probe must not block a lane, however long the interval is. */
	bool is_in_doubt = p->is_outstanding && p->state != LANE_BLOCKED;
	uint64_t pause_ms = is_in_doubt ? LANE_PROBE_MILLISECONDS : o->interval_ms;

	return o->is_reliable && (p->sent_ms == 0 || o->now_ms >= p->sent_ms + pause_ms);
}

void lane_probe_sent(struct lane_probe *p, unsigned channel, uint64_t mark, uint64_t now_ms)
{
	if (!p->is_outstanding)
		p->observed_ms = now_ms;
	p->is_outstanding = true;
	p->channel = channel;
	p->mark = mark;
	p->sent_ms = now_ms;
}

void lane_probe_restart(struct lane_probe *p)
{
	*p = (struct lane_probe){ .state = p->state == LANE_BLOCKED ? LANE_BLOCKED : LANE_UNKNOWN };
}

void lane_verdict_update(struct lane_verdict *v, const struct lane_tally *t, uint64_t now_ms)
{
	assert(t->blocked_to <= t->peers && t->blocked_from <= t->peers);
	enum lane_fault fault = 2 * t->blocked_from > t->peers ? LANE_FAULT_INCOMING
				: 2 * t->blocked_to > t->peers ? LANE_FAULT_OUTGOING
							       : LANE_FAULT_NONE;

	if (fault != v->candidate) {
		v->candidate = fault;
		v->candidate_ms = now_ms;
	}
	if (now_ms >= v->candidate_ms + LANE_SETTLE_MILLISECONDS)
		v->fault = fault;
}
