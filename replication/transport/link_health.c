/* link_health.c: feeds the verdicts on links from the heartbeats, and publishes their results. */
#include "replication/transport/link_health.h"

#include "replication/transport/heartbeat_private.h"
#include "replication/transport/lane_health.h"
#include "replication/transport/slow_health.h"
#include "storage/base/clock.h"
#include "storage/base/logfmt.h"

#include <assert.h>
#include <string.h>

/* ---- the results ---- */

enum link_state link_health_state(const struct heartbeat *h, node_id peer)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);

	return p == NULL ? LINK_GOOD : atomic_load(&p->link_state);
}

uint64_t link_health_bad_since_ms(const struct heartbeat *h, node_id peer)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);

	return p == NULL ? 0 : atomic_load(&p->bad_since_ms);
}

uint64_t link_health_absent_since_ms(const struct heartbeat *h, node_id peer)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);
	uint64_t silent_ms = heartbeat_silent_since_ms(h, peer);

	if (p == NULL || atomic_load(&p->link_state) == LINK_GOOD)
		return silent_ms;
	uint64_t alive_ms = atomic_load(&p->alive_ms);

	return MAX(silent_ms, alive_ms);
}

unsigned link_health_leader_penalty(const struct heartbeat *h, node_id node)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, node);
	unsigned faults = lane_health_penalty(h, node);

	if (node.v == h->o.link.self.v)
		faults += atomic_load(&h->link_penalty);
	else if (p != NULL)
		faults += atomic_load(&p->link_penalty);
	return slow_leader_penalty(faults, slow_health_avoids(h, node));
}

bool link_health_is_settled(const struct heartbeat *h, node_id peer)
{
	const struct heartbeat_peer *p = heartbeat_peer_of(h, peer);

	return p != NULL && !atomic_load(&p->is_unsettled);
}

bool link_health_is_outcast(const struct heartbeat *h, node_id node)
{
	if (node.v == h->o.link.self.v)
		return atomic_load(&h->is_outcast);
	const struct heartbeat_peer *p = heartbeat_peer_of(h, node);

	return p != NULL && atomic_load(&p->is_outcast);
}

/* ---- frames; thread: the heartbeats' ---- */

/* Returns NULL if the node is no peer. */
static struct link_verdict *verdict_on(const struct heartbeat *h, node_id node)
{
	struct heartbeat_peer *p = heartbeat_peer_of(h, node);

	return p == NULL || !atomic_load(&p->present) ? NULL : &p->verdict;
}

void link_health_put_beat(const struct heartbeat *h, const struct heartbeat_peer *p,
			  struct heartbeat_frame *beat)
{
	beat->has_links = h->judges_links;
	if (!beat->has_links)
		return;
	beat->links = link_survey_report(&h->survey, &p->verdict);
	for (unsigned i = 0; i < HEARTBEAT_LANES; i++)
		for (unsigned k = 0; k <= beat->more_channels[i]; k++)
			beat->large[i][k] = atomic_load(&p->proofs[i][k].large);
}

void link_health_take_beat(struct heartbeat_peer *p, const struct heartbeat_frame *beat)
{
	p->verdict.reported = beat->links;
	p->reports_large = beat->has_links;
	memcpy(p->large_told, beat->large, sizeof(p->large_told));
}

void link_health_put_answer(const struct heartbeat *h, const struct heartbeat_peer *p,
			    struct heartbeat_frame *answer)
{
	const struct link_suspects *suspects = &p->heard.links.suspects;
	struct link_suspects *vouched = &answer->links.suspects;

	assert(suspects->count <= LINK_SUSPECTS_MAX && vouched->count == 0);
	for (unsigned i = 0; i < suspects->count; i++) {
		const struct link_verdict *v = verdict_on(h, suspects->nodes[i]);

		if (v != NULL && link_verdict_may_vouch(v, clock_boot_ms()))
			vouched->nodes[vouched->count++] = suspects->nodes[i];
	}
	answer->has_links = vouched->count > 0; /* the peer has shown that it can read this */
}

void link_health_take_answer(const struct heartbeat *h, struct heartbeat_peer *p,
			     const struct heartbeat_frame *answer)
{
	uint64_t now_ms = clock_boot_ms();

	link_verdict_on_answer(&p->verdict, p->state.answered_ms, now_ms);
	for (unsigned i = 0; i < answer->links.suspects.count; i++) {
		struct link_verdict *v = verdict_on(h, answer->links.suspects.nodes[i]);

		if (v != NULL)
			link_verdict_on_vouch(v, &p->verdict, now_ms);
	}
}

/* ---- ticks; thread: the heartbeats' ---- */

static void publish_link(const struct heartbeat *h, struct heartbeat_peer *p)
{
	const struct link_verdict *v = &p->verdict;
	enum link_state state = link_verdict_state(v, h->survey.now_ms);
	enum link_state before = atomic_load(&p->link_state);

	atomic_store(&p->alive_ms, link_verdict_alive_ms(v));
	atomic_store(&p->link_penalty, link_survey_penalty_of(&h->survey, v));
	atomic_store(&p->is_unsettled, !v->reported.is_settled);
	atomic_store(&p->is_outcast, v->reported.is_outcast);
	if (state == before)
		return;
	if (state == LINK_GOOD || before == LINK_GOOD)
		atomic_store(&p->bad_since_ms, state == LINK_GOOD ? 0 : h->survey.now_ms);
	atomic_store(&p->link_state, state);
	if (state > LINK_ON_PROBATION && before <= LINK_ON_PROBATION)
		log_warn("the link to a peer is bad; check the network", LOG_U64("peer", p->node.v),
			 LOG_STR("evidence", link_state_name(state)));
	else if (state == LINK_GOOD)
		log_info("the link to a peer no longer counts as bad", LOG_U64("peer", p->node.v));
}

void link_health_tick(struct heartbeat *h, uint64_t now_ms, bool is_late, bool is_slow)
{
	struct heartbeat_peer *peers[HEARTBEAT_PEERS_MAX];
	size_t count = 0;

	if (!h->judges_links)
		return;
	for (size_t i = 0; i < HEARTBEAT_PLACES; i++) {
		struct heartbeat_peer *p = atomic_load(&h->peers[i]);

		if (p != NULL && atomic_load(&p->present))
			peers[count++] = p;
	}
	link_survey_begin(&h->survey, now_ms, is_late, is_slow);
	for (size_t i = 0; i < count; i++)
		link_survey_add(&h->survey, peers[i]->node, &peers[i]->verdict,
				lane_health_is_severed(h, peers[i]->node));
	/* The far end of a new bad link gets its penalty first, or it would be chosen to lead. */
	for (size_t i = 0; i < count; i++)
		publish_link(h, peers[i]);
	atomic_store(&h->link_penalty, h->survey.penalty);
	atomic_store(&h->is_outcast, link_survey_is_outcast(&h->survey));
}

void link_health_forget(struct heartbeat_peer *p)
{
	p->verdict = (struct link_verdict){ 0 };
	atomic_store(&p->link_state, LINK_GOOD);
	atomic_store(&p->bad_since_ms, 0);
}
