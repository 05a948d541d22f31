#include "server/status/slow_report.h"

#include "replication/partition/peers.h"
#include "replication/partition/shared.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/slow_health.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/metrics.h"

#include <assert.h>
#include <glib.h>

enum { LISTED_NODES_MAX = 16 };

static_assert(SLOW_ON_PROBATION == 1 && SLOW_DISK == 2 && SLOW_STARVED == 3,
	      "the metric and its alert rely on these values");

struct slow_node {
	node_id id;
	struct slow_status status;
};

/* Returns how many it has listed. This node comes first. */
static unsigned list_slow_nodes(const struct node *n, struct slow_node ret[static LISTED_NODES_MAX])
{
	if (n->peers == NULL)
		return 0;
	const struct heartbeat *h = peers_heartbeat(n->peers);
	node_id nodes[1 + HEARTBEAT_PEERS_MAX] = { { n->db->identity.node } };
	unsigned count = 1 + heartbeat_peers(h, nodes + 1), listed = 0;

	for (unsigned i = 0; i < count && listed < LISTED_NODES_MAX; i++) {
		struct slow_status status = slow_health_status(h, nodes[i]);

		if (status.state != SLOW_NOT || status.is_set_aside)
			ret[listed++] = (struct slow_node){ nodes[i], status };
	}
	return listed;
}

static json_t *verdict_json(node_id node, const struct slow_status *s)
{
	static const struct {
		const char *name, *what, *delayed;
	} states[] = {
		[SLOW_ON_PROBATION] = { "probation", "on probation: it has been slow repeatedly",
					NULL },
		[SLOW_DISK] = { "disk", "slow: its disk takes long to sync", "a sync takes" },
		[SLOW_STARVED] = { "starved", "slow: it is starved of CPU time",
				   "its threads wait" },
	};

	assert(s->state != SLOW_NOT && s->state < G_N_ELEMENTS(states));
	json_t *what = json_sprintf("node %u is %s", node.v, states[s->state].what);
	json_t *detail = s->state == SLOW_ON_PROBATION
				 ? json_incref(what)
				 : json_sprintf("%s (%s %u ms, against %u ms on other nodes)",
						json_string_value(what), states[s->state].delayed,
						s->delay_ms, s->others_ms);

	return json_pack("{s:I, s:s, s:o, s:o, s:I}", "node", (json_int_t)node.v, "state",
			 states[s->state].name, "what", what, "detail", detail, "seconds",
			 (json_int_t)((clock_boot_ms() - s->since_ms) / 1000));
}

static json_t *set_aside_json(node_id node)
{
	json_t *what = json_sprintf("node %u is set aside by the operator", node.v);

	return json_pack("{s:I, s:s, s:O, s:o, s:i}", "node", (json_int_t)node.v, "state",
			 "operator", "what", what, "detail", what, "seconds", 0);
}

json_t *slow_report_json(const struct node *n)
{
	struct slow_node nodes[LISTED_NODES_MAX];
	unsigned count = list_slow_nodes(n, nodes);
	json_t *list = json_array();

	for (const struct slow_node *s = nodes; s < nodes + count; s++) {
		if (s->status.state != SLOW_NOT)
			(void)json_array_append_new(list, verdict_json(s->id, &s->status));
		if (s->status.is_set_aside)
			(void)json_array_append_new(list, set_aside_json(s->id));
	}
	return list;
}

void slow_report_metrics(const struct node *n, struct metrics *into)
{
	struct slow_node nodes[LISTED_NODES_MAX];
	unsigned count = list_slow_nodes(n, nodes);
	char labels[32];

	for (const struct slow_node *s = nodes; s < nodes + count; s++) {
		(void)g_snprintf(labels, sizeof(labels), "slow_node=\"%u\"", s->id.v);
		gauge_set(
			metrics_gauge(into, "tidemark_slow_node_state", labels,
				      "The state of each `slow_node` that this node knows of: 0 "
				      "(only set aside by the operator), 1 (on probation), 2 (slow "
				      "disk) or 3 (starved). Other nodes have no series."),
			s->status.state);
	}
}
