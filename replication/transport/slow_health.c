/* slow_health.c: feeds the verdict on slowness from the heartbeats, and publishes its results. */
#include "replication/transport/slow_health.h"

#include "replication/transport/heartbeat_private.h"
#include "replication/transport/link_health.h"
#include "storage/base/logfmt.h"

#include <string.h>
#include <xxhash.h>

/* Returns NULL for a node that has never been a peer. */
static const struct slow_shared *shared_of(const struct heartbeat *h, node_id node)
{
	if (node.v == h->o.link.self.v)
		return &h->slow;
	struct heartbeat_peer *p = heartbeat_peer_of(h, node);

	return p == NULL ? NULL : &p->slow;
}

void slow_health_set_row(struct heartbeat *h, node_id node, const char *zone, bool is_set_aside)
{
	struct heartbeat_peer *p = heartbeat_peer_of(h, node);

	if (p == NULL && node.v != h->o.link.self.v)
		return; /* it has no valid address */
	struct slow_shared *s = p == NULL ? &h->slow : &p->slow;

	atomic_store(&s->zone, XXH64(zone, strlen(zone), 0));
	atomic_store(&s->is_set_aside, is_set_aside);
}

void slow_health_set_lacking(struct heartbeat *h, bool lacks_partitions)
{
	atomic_store(&h->has_all_partitions, !lacks_partitions);
}

/* ---- the results ---- */

struct slow_status slow_health_status(const struct heartbeat *h, node_id node)
{
	const struct slow_shared *s = shared_of(h, node);

	if (s == NULL)
		return (struct slow_status){ 0 };
	struct slow_status status = { .state = atomic_load(&s->state),
				      .is_set_aside = atomic_load(&s->is_set_aside),
				      .since_ms = atomic_load(&s->since_ms),
				      .delay_ms = atomic_load(&s->delay_ms),
				      .others_ms = atomic_load(&s->others_ms),
				      .zone = atomic_load(&s->zone) };

	status.is_aside = atomic_load(&s->is_aside) || link_health_is_outcast(h, node) ||
			  (status.is_set_aside && !atomic_load(&h->has_slow_node_aside));
	status.stays_learner = status.is_aside || status.state != SLOW_NOT;
	return status;
}

bool slow_health_avoids(const struct heartbeat *h, node_id node)
{
	const struct slow_shared *s = shared_of(h, node);

	return s != NULL && (atomic_load(&s->state) != SLOW_NOT || atomic_load(&s->is_set_aside));
}

enum slow_refusal slow_health_refusal(const struct heartbeat *h)
{
	return atomic_load(&h->slow_refusal);
}

/* ---- ticks; thread: the heartbeats' ---- */

static void publish_report(struct slow_shared *s, const struct slow_report *r,
			   const uint32_t others_ms[static DELAY_KINDS], uint64_t now_ms)
{
	enum delay_kind kind = r->state == SLOW_STARVED ? DELAY_LOOP : DELAY_SYNC;

	if (r->state != SLOW_NOT && atomic_load(&s->state) == SLOW_NOT)
		atomic_store(&s->since_ms, now_ms);
	/* The verdict outlasts the fault, so the last excessive delay remains its evidence. */
	if (r->state > SLOW_ON_PROBATION && r->delays_ms[kind] > SLOW_DELAY_MILLISECONDS) {
		atomic_store(&s->delay_ms, r->delays_ms[kind]);
		atomic_store(&s->others_ms, others_ms[kind]);
	}
	atomic_store(&s->is_aside, r->is_aside);
	atomic_store(&s->state, r->state);
}

/* Publishes the peers' reports, and lists those that are current. Returns how many. */
static unsigned survey_peers(struct heartbeat *h, uint64_t now_ms, struct slow_peer *ret)
{
	unsigned count = 0;

	for (size_t i = 0; i < HEARTBEAT_PLACES; i++) {
		struct heartbeat_peer *p = atomic_load(&h->peers[i]);

		if (p == NULL)
			continue;
		bool is_current = atomic_load(&p->present) && p->state.beat != 0 &&
				  now_ms < p->state.heard_ms + LINK_ABSENT_MILLISECONDS;
		struct slow_report report = is_current ? p->slow_report : (struct slow_report){ 0 };

		publish_report(&p->slow, &report, h->slow_verdict.own.delays_ms, now_ms);
		report.is_complete = report.is_complete && !p->silent;
		if (is_current)
			ret[count++] = (struct slow_peer){ p->node, report };
	}
	return count;
}

static void log_verdict(const struct slow_verdict *v, enum slow_state before)
{
	enum delay_kind kind = v->own.state == SLOW_STARVED ? DELAY_LOOP : DELAY_SYNC;

	if (v->own.state > SLOW_ON_PROBATION && before <= SLOW_ON_PROBATION)
		log_warn("this node is slow; check its disk and its CPU time",
			 LOG_STR("by", kind == DELAY_LOOP ? "loop" : "disk"),
			 LOG_U64("delay-ms", v->own.delays_ms[kind]),
			 LOG_U64("peers-ms", v->peers_ms[kind]));
	else if (v->own.state == SLOW_NOT && before != SLOW_NOT)
		log_info("this node no longer counts as slow");
}

/* Takes the waits that the loops' probes have ended since the last tick. */
static void sample_loops(struct heartbeat *h, struct slow_sample *s)
{
	for (struct watch_loop *w = h->loops; w < h->loops + h->o.loop_count; w++) {
		bool is_waiting = atomic_load(&w->answered) != w->asked; /* before its result */
		uint32_t waited_ms = atomic_exchange(&w->waited_ms, 0);

		s->loop_ms = MAX(s->loop_ms, waited_ms);
		s->is_loop_overdue =
			s->is_loop_overdue ||
			(is_waiting && s->now_ms > w->asked_ms + SLOW_DELAY_MILLISECONDS);
	}
}

void slow_health_tick(struct heartbeat *h, uint64_t now_ms, uint64_t late_ms)
{
	struct slow_verdict *v = &h->slow_verdict;
	struct slow_peer peers[HEARTBEAT_PEERS_MAX];
	enum slow_state before = v->own.state;

	if (!h->judges_links)
		return;
	unsigned count = survey_peers(h, now_ms, peers);
	struct slow_sample s = {
		.self = h->o.link.self,
		.now_ms = now_ms,
		.loop_ms = (uint32_t)MIN(late_ms, UINT32_MAX),
		.lacks_partitions = !atomic_load(&h->has_all_partitions),
		.is_unfit = atomic_load(&h->leaving) || atomic_load(&h->is_outcast),
	};

	sample_loops(h, &s);
	if (h->o.count_syncs != NULL)
		h->o.count_syncs(h->o.data, &s.syncs, &s.sync_us);
	slow_verdict_tick(v, &s, peers, count);
	publish_report(&h->slow, &v->own, v->peers_ms, now_ms);
	bool is_any_aside = v->own.is_aside;

	for (unsigned i = 0; i < count; i++)
		is_any_aside = is_any_aside || peers[i].report.is_aside;
	atomic_store(&h->has_slow_node_aside, is_any_aside);
	atomic_store(&h->slow_refusal, slow_verdict_refusal(v));
	log_verdict(v, before);
}
