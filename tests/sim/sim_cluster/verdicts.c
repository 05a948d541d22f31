/* verdicts.c: runs the real lane probes (N9) and the verdicts on links (N10) and on slowness (N12)
 * on a simulated node, as replication/transport/lane_health.c, link_health.c and slow_health.c
 * do. */
#include "tests/sim/sim_cluster/world.h"

#include "storage/base/mistakes.h"

#include <glib.h>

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

/* The loops and the heartbeats of a paused node wait alike. */
static void judge_slowness(struct world *w, struct sim_node *n, uint64_t late_ms)
{
	struct slow_peer peers[NODES_MAX];
	enum slow_state before = n->slow.own.state;
	uint64_t now_ms = node_ms(w, n);
	unsigned count = 0;

	if (w->now >= n->probed_at + 2ULL * SECOND + n->disk.sync_time) { /* the disk probe */
		n->probed_at = w->now;
		n->syncs++;
		n->sync_us += n->disk.sync_time;
	}
	for (unsigned i = 1; i <= w->node_count; i++)
		if (i != n->id.v && now_ms < n->hearts[i].heard_ms + LINK_ABSENT_MILLISECONDS)
			peers[count++] = (struct slow_peer){ .node = w->nodes[i].id,
							     .report = n->hearts[i].slow };
	struct slow_sample s = { .self = n->id,
				 .now_ms = now_ms,
				 .syncs = n->syncs,
				 .sync_us = n->sync_us,
				 .loop_ms = (uint32_t)late_ms };

	slow_verdict_tick(&n->slow, &s, peers, count);
	if (n->slow.own.state != before)
		say(w, n, "its slow state: %d", (int)n->slow.own.state);
}

void verdicts_tick(struct world *w, struct sim_node *n)
{
	uint64_t now_ms = node_ms(w, n), before_ms = n->survey.now_ms;
	bool is_late = now_ms > before_ms + HEARTBEAT_MILLISECONDS + HEARTBEAT_LATE_MILLISECONDS;

	if (w->has_slow_fault && before_ms != 0)
		judge_slowness(w, n, now_ms - MIN(now_ms, before_ms + HEARTBEAT_MILLISECONDS));
	link_survey_begin(&n->survey, now_ms, is_late,
			  n->stuck || w->now < n->starving_until ||
				  slow_verdict_is_suspect(&n->slow));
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
	beat->slow = n->slow.own;
	beat->probes_taken = h->probes_taken;
	beat->is_blocked = h->probe.state == LANE_BLOCKED;
}

void verdicts_on_beat(struct sim_node *n, const struct event *beat)
{
	struct sim_heart *h = &n->hearts[beat->from];

	h->verdict.reported = beat->links;
	h->slow = beat->slow;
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

static const struct slow_report *report_of(const struct sim_node *n, node_id node)
{
	return node.v == n->id.v ? &n->slow.own : &n->hearts[node.v].slow;
}

/* In some lives with random faults, the operator sets one node aside after the other. */
static bool is_set_aside(const struct world *w, node_id node)
{
	return !w->patient && w->seed % 7 == 3 &&
	       node.v == 1 + (w->seed + w->now / SECOND / 3) % w->node_count;
}

bool verdicts_is_aside(const struct world *w, const struct sim_node *n, node_id node)
{
	return !w->calm && (report_of(n, node)->is_aside || is_set_aside(w, node));
}

/* In lives with random faults, every other node that is set aside also counts as starved. */
bool verdicts_is_starved(const struct world *w, const struct sim_node *n, node_id node)
{
	return !w->calm && n->slow.own.state == SLOW_NOT && n->survey.penalty == 0 &&
	       (report_of(n, node)->state == SLOW_STARVED ||
		(is_set_aside(w, node) && node.v % 2 == 0));
}

unsigned verdicts_penalty(const struct world *w, const struct sim_node *n, node_id node)
{
	bool is_slow = report_of(n, node)->state != SLOW_NOT || is_set_aside(w, node);
	unsigned faults = node.v == n->id.v
				  ? n->survey.penalty
				  : link_survey_penalty_of(&n->survey, &n->hearts[node.v].verdict);

	return slow_leader_penalty(faults, is_slow && !w->calm);
}
