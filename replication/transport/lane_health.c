/* lane_health.c: runs the probes on the heartbeat thread, and publishes their results.
 *
 * A lane report, which is part of a beat's flags, has three bits for the control lane and then
 * three for the bulk lane: whether the lane to the receiver is blocked (1), and the sender's enum
 * lane_fault (2). It is 0 until FEATURE_LANE_PROBES applies. */
#include "replication/transport/lane_health.h"

#include "replication/transport/heartbeat_private.h"
#include "storage/base/limits.h"
#include "storage/base/logfmt.h"

#include <assert.h>

enum { REPORT_LANE_BITS = 3, REPORT_BLOCKED = 1, REPORT_FAULT_SHIFT = 1, REPORT_FAULT_MASK = 3 };

static_assert(HEARTBEAT_LANES * REPORT_LANE_BITS <= HEARTBEAT_LANE_REPORT_BITS, "a report fits");
static_assert(LANE_BLOCKED_MILLISECONDS > HEARTBEAT_STUCK_MILLISECONDS +
						  HEARTBEAT_PROBE_MILLISECONDS +
						  HEARTBEAT_UNHEARD_MILLISECONDS,
	      "a stuck loop is not taken for a blocked lane");

static unsigned report_shift(enum peer_lane lane)
{
	assert(lane == LANE_CONTROL || lane == LANE_BULK);
	return (lane - LANE_CONTROL) * REPORT_LANE_BITS;
}

/* ---- the results ---- */

enum lane_state lane_health_to(const struct heartbeat *h, node_id peer, enum peer_lane lane)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);

	return p == NULL ? LANE_UNKNOWN : atomic_load(&p->lane_states[lane]);
}

static unsigned report_of(const struct heartbeat *h, node_id node)
{
	if (node.v == h->o.link.self.v)
		return atomic_load(&h->lane_faults);
	const struct heartbeat_peer *p = heartbeat_peer_of(h, node);

	return p == NULL ? 0 : atomic_load(&p->lane_report);
}

bool lane_health_is_blocked_from(const struct heartbeat *h, node_id peer, enum peer_lane lane)
{
	return lane != LANE_HEARTBEAT &&
	       (report_of(h, peer) >> report_shift(lane) & REPORT_BLOCKED) != 0;
}

static bool is_blocked_to(const struct heartbeat *h, node_id peer, enum peer_lane lane)
{
	return lane_health_to(h, peer, lane) == LANE_BLOCKED;
}

bool lane_health_is_deaf(const struct heartbeat *h, node_id peer)
{
	return atomic_load_explicit(&h->has_blocked_lane, memory_order_relaxed) &&
	       is_blocked_to(h, peer, LANE_HEARTBEAT);
}

bool lane_health_is_severed(const struct heartbeat *h, node_id peer)
{
	return lane_health_is_deaf(h, peer) ||
	       (is_blocked_to(h, peer, LANE_CONTROL) && is_blocked_to(h, peer, LANE_BULK)) ||
	       (lane_health_is_blocked_from(h, peer, LANE_CONTROL) &&
		lane_health_is_blocked_from(h, peer, LANE_BULK));
}

/* A handshake needs both directions, so a lane whose other direction is blocked is avoided too. */
enum peer_lane lane_health_route(const struct heartbeat *h, node_id peer, enum peer_lane lane)
{
	enum peer_lane other = lane == LANE_CONTROL ? LANE_BULK : LANE_CONTROL;

	assert(lane != LANE_HEARTBEAT);
	if (!atomic_load_explicit(&h->has_blocked_lane, memory_order_relaxed) ||
	    is_blocked_to(h, peer, other))
		return lane;
	if (is_blocked_to(h, peer, lane))
		return other;
	bool is_other_better = lane_health_is_blocked_from(h, peer, lane) &&
			       !lane_health_is_blocked_from(h, peer, other);

	return is_other_better ? other : lane;
}

enum lane_fault lane_health_fault(const struct heartbeat *h, node_id node, enum peer_lane lane)
{
	unsigned fault =
		report_of(h, node) >> (report_shift(lane) + REPORT_FAULT_SHIFT) & REPORT_FAULT_MASK;

	return MIN(fault, LANE_FAULT_INCOMING);
}

unsigned lane_health_penalty(const struct heartbeat *h, node_id node)
{
	return lane_health_fault(h, node, LANE_CONTROL) + lane_health_fault(h, node, LANE_BULK);
}

bool lane_health_is_impaired(const struct heartbeat *h, node_id node)
{
	return lane_health_penalty(h, node) > atomic_load(&h->lowest_penalty);
}

/* ---- the probes; thread: the heartbeats' ---- */

unsigned lane_health_report(const struct heartbeat *h, const struct heartbeat_peer *p)
{
	unsigned report = atomic_load(&h->lane_faults);

	for (enum peer_lane lane = LANE_CONTROL; lane <= LANE_BULK; lane++)
		if (p->probes[lane].state == LANE_BLOCKED)
			report |= (unsigned)REPORT_BLOCKED << report_shift(lane);
	return report;
}

void lane_health_restart(struct heartbeat_peer *p)
{
	for (enum peer_lane lane = 0; lane < LANES; lane++) {
		lane_probe_restart(&p->probes[lane]);
		atomic_store(&p->lane_states[lane], p->probes[lane].state);
	}
}

/* In the heartbeat lane, each beat is a probe and its answer the proof. */
static uint64_t mark_of(const struct heartbeat_peer *p, enum peer_lane lane, unsigned channel)
{
	assert(channel < TRANSPORT_CHANNELS_MAX);
	if (lane == LANE_HEARTBEAT)
		return p->state.answered_ms;
	return p->reports_large ? p->large_told[lane - LANE_CONTROL][channel]
				: atomic_load(&p->proofs[lane - LANE_CONTROL][channel].told);
}

static bool is_reliable(const struct heartbeat *h, const struct heartbeat_peer *p,
			enum peer_lane lane, uint64_t now_ms)
{
	const struct heartbeat_state *s = &p->state;

	if (s->beat == 0 || h->clear_ms == now_ms ||
	    now_ms >= s->heard_ms + HEARTBEAT_UNHEARD_MILLISECONDS)
		return false;
	return lane == LANE_HEARTBEAT ||
	       (now_ms < s->answered_ms + HEARTBEAT_SILENT_MILLISECONDS && !s->stopped &&
		!s->leaving && !atomic_load(&h->stopped) && !atomic_load(&h->leaving));
}

static void publish_state(struct heartbeat_peer *p, enum peer_lane lane)
{
	enum lane_state state = p->probes[lane].state, before = atomic_load(&p->lane_states[lane]);

	if (state == before)
		return;
	atomic_store(&p->lane_states[lane], state);
	if (state == LANE_BLOCKED)
		log_error("a cluster port of a peer is unreachable; check the firewall",
			  LOG_U64("peer", p->node.v), LOG_STR("lane", peer_lane_name(lane)));
	else if (before == LANE_BLOCKED)
		log_info("a cluster port of a peer is reachable again", LOG_U64("peer", p->node.v),
			 LOG_STR("lane", peer_lane_name(lane)));
}

/* Returns true if it has sent a probe. */
static bool probe_lane(struct heartbeat *h, struct heartbeat_peer *p, enum peer_lane lane,
		       uint64_t now_ms, bool may_send)
{
	struct lane_probe *probe = &p->probes[lane];
	bool is_large = p->reports_large && lane != LANE_HEARTBEAT;
	struct lane_observation o = { .now_ms = now_ms,
				      .interval_ms =
					      lane_probe_interval_ms(h->heard_peers, is_large),
				      .mark = mark_of(p, lane, probe->channel),
				      .is_reliable = is_reliable(h, p, lane, now_ms) };
	bool sends = lane_probe_observe(probe, &o) && (may_send || probe->is_outstanding);

	publish_state(p, lane);
	if (!sends)
		return false;
	unsigned channel = lane == LANE_HEARTBEAT ? 0
						  : h->o.send_probe(h->o.data, p->node, lane,
								    probe->turn, is_large);

	lane_probe_sent(probe, channel, mark_of(p, lane, channel), now_ms);
	return true;
}

/* What one tick has found. */
struct lane_survey {
	unsigned probes[LANES];
	struct lane_tally tallies[LANES];
	unsigned lowest_penalty; /* of the peers */
	bool has_blocked_lane;
};

static void survey_peer(struct heartbeat *h, struct heartbeat_peer *p, uint64_t now_ms,
			struct lane_survey *s)
{
	/* Spreads the first probes of a large cluster, each of which opens a connection. */
	enum { NEW_PROBES_MAX = 2 * HEARTBEAT_MILLISECONDS / LANE_PROBE_SPACING_MILLISECONDS };
	bool is_heard = p->state.beat != 0 && !p->silent;

	for (enum peer_lane lane = 0; lane < LANES; lane++) {
		s->probes[lane] += probe_lane(h, p, lane, now_ms, s->probes[lane] < NEW_PROBES_MAX);
		bool to = p->probes[lane].state == LANE_BLOCKED;
		bool from = lane_health_is_blocked_from(h, p->node, lane);

		s->has_blocked_lane = s->has_blocked_lane || to || from;
		s->tallies[lane].peers += is_heard;
		s->tallies[lane].blocked_to += is_heard && to;
		s->tallies[lane].blocked_from += is_heard && from;
	}
	if (is_heard)
		s->lowest_penalty = MIN(s->lowest_penalty, lane_health_penalty(h, p->node));
}

void lane_health_tick(struct heartbeat *h, uint64_t now_ms)
{
	struct lane_survey s = { .lowest_penalty = UINT_MAX };
	unsigned faults = 0;

	if (h->o.may_probe == NULL || !h->o.may_probe(h->o.data))
		return;
	for (size_t i = 0; i < HEARTBEAT_PLACES; i++) {
		struct heartbeat_peer *p = atomic_load(&h->peers[i]);

		if (p != NULL && atomic_load(&p->present))
			survey_peer(h, p, now_ms, &s);
	}
	for (enum peer_lane lane = LANE_CONTROL; lane <= LANE_BULK; lane++) {
		lane_verdict_update(&h->verdicts[lane], &s.tallies[lane], now_ms);
		faults |= h->verdicts[lane].fault << (report_shift(lane) + REPORT_FAULT_SHIFT);
	}
	h->heard_peers = s.tallies[LANE_HEARTBEAT].peers;
	atomic_store(&h->has_blocked_lane, s.has_blocked_lane);
	atomic_store(&h->lane_faults, faults);
	atomic_store(&h->lowest_penalty,
		     MIN(s.lowest_penalty, lane_health_penalty(h, h->o.link.self)));
}
