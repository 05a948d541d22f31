/* verdicts.c: runs the real lane probes (N9) and verdicts on links (N10) on a simulated node, as
 * replication/transport/lane_health.c and link_health.c do. */
#include "tests/sim/sim_cluster/world.h"

#include "storage/base/mistakes.h"

/* A probe arrives immediately or never. */
static void send_probe(struct world *w, const struct sim_node *n, struct sim_node *peer)
{
	unsigned from = n->id.v, to = peer->id.v;

	if (!mistake_active("small-frames-prove") && link_fault_drops_large(w, from, to))
		return;
	if (!w->cut[from][to] && w->now >= w->dialing_until[from][to])
		peer->hearts[from].probes_taken++;
}

static void probe_lane(struct world *w, struct sim_node *n, struct sim_node *peer)
{
	struct sim_heart *h = &n->hearts[peer->id.v];
	uint64_t now_ms = n->survey.now_ms;
	struct lane_observation o = {
		.now_ms = now_ms,
		.interval_ms = lane_probe_interval_ms(w->node_count - 1, true),
		.mark = h->probes_told,
		.is_reliable = !n->survey.is_tick_late && !n->stuck && !h->stuck &&
			       now_ms < h->heard_ms + HEARTBEAT_UNHEARD_MILLISECONDS &&
			       now_ms < h->verdict.answered_ms + HEARTBEAT_SILENT_MILLISECONDS,
	};

	if (!lane_probe_observe(&h->probe, &o))
		return;
	send_probe(w, n, peer);
	lane_probe_sent(&h->probe, 0, h->probes_told, now_ms);
}

void verdicts_tick(struct world *w, struct sim_node *n)
{
	uint64_t now_ms = node_ms(w, n), before_ms = n->survey.now_ms;
	bool is_late = now_ms > before_ms + HEARTBEAT_MILLISECONDS + HEARTBEAT_LATE_MILLISECONDS;

	link_survey_begin(&n->survey, now_ms, is_late, n->stuck || w->now < n->starving_until);
	for (unsigned i = 1; i <= w->node_count; i++) {
		struct sim_heart *h = &n->hearts[i];
		enum link_state before = h->verdict.own;

		if (i == n->id.v)
			continue;
		probe_lane(w, n, &w->nodes[i]);
		link_survey_add(&n->survey, w->nodes[i].id, &h->verdict,
				h->probe.state == LANE_BLOCKED || h->is_blocked_from);
		if (h->verdict.own != before)
			say(w, n, "its link to %u: %s", i, link_state_name(h->verdict.own));
	}
}

void verdicts_put_beat(const struct sim_node *n, struct event *beat)
{
	const struct sim_heart *h = &n->hearts[beat->node];

	beat->links = link_survey_report(&n->survey, &h->verdict);
	beat->probes_taken = h->probes_taken;
	beat->is_blocked = h->probe.state == LANE_BLOCKED;
}

void verdicts_on_beat(struct sim_node *n, const struct event *beat)
{
	struct sim_heart *h = &n->hearts[beat->from];

	h->verdict.reported = beat->links;
	h->probes_told = beat->probes_taken;
	h->is_blocked_from = beat->is_blocked;
}

void verdicts_put_answer(const struct world *w, const struct sim_node *n, const struct event *beat,
			 struct event *answer)
{
	struct link_suspects *vouched = &answer->links.suspects;

	for (unsigned i = 0; i < beat->links.suspects.count; i++) {
		node_id suspect = beat->links.suspects.nodes[i];

		if (link_verdict_may_vouch(&n->hearts[suspect.v].verdict, node_ms(w, n)))
			vouched->nodes[vouched->count++] = suspect;
	}
}

void verdicts_on_answer(const struct world *w, struct sim_node *n, const struct event *answer)
{
	struct sim_heart *h = &n->hearts[answer->from];
	const struct link_suspects *vouched = &answer->links.suspects;

	link_verdict_on_answer(&h->verdict, h->sent_ms[answer->number % BEATS_KEPT], node_ms(w, n));
	for (unsigned i = 0; i < vouched->count; i++)
		link_verdict_on_vouch(&n->hearts[vouched->nodes[i].v].verdict, &h->verdict,
				      node_ms(w, n));
}

unsigned verdicts_penalty(const struct sim_node *n, node_id node)
{
	if (node.v == n->id.v)
		return n->survey.penalty;
	return link_survey_penalty_of(&n->survey, &n->hearts[node.v].verdict);
}
