#include "server/status/link_report.h"

#include "replication/partition/peers.h"
#include "replication/partition/shared.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/lane_health.h"
#include "replication/transport/link_health.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/metrics.h"

#include <assert.h>
#include <glib.h>

enum { LISTED_LINKS_MAX = 16 };

static_assert(LINK_ON_PROBATION == 1 && LINK_LATE == 2 && LINK_SILENT == 3 && LINK_SEVERED == 4,
	      "the metric and its alert rely on these values");

struct bad_link {
	node_id low, high;
	enum link_state state;
	uint64_t since_ms;
};

/* Returns how many it has listed. */
static unsigned list_bad_links(const struct node *n, struct bad_link ret[static LISTED_LINKS_MAX])
{
	if (n->peers == NULL)
		return 0;
	const struct heartbeat *h = peers_heartbeat(n->peers);
	node_id peers[HEARTBEAT_PEERS_MAX];
	unsigned count = heartbeat_peers(h, peers), listed = 0;
	uint32_t self = n->db->identity.node;

	for (unsigned i = 0; i < count && listed < LISTED_LINKS_MAX; i++) {
		struct bad_link link = { .low = { MIN(self, peers[i].v) },
					 .high = { MAX(self, peers[i].v) },
					 .state = link_health_state(h, peers[i]),
					 .since_ms = link_health_bad_since_ms(h, peers[i]) };

		if (link.state != LINK_GOOD && link.since_ms != 0)
			ret[listed++] = link;
	}
	return listed;
}

json_t *link_report_json(const struct node *n)
{
	static const char *const evidence[] = {
		[LINK_ON_PROBATION] = "it has failed repeatedly",
		[LINK_LATE] = "heartbeats are often late",
		[LINK_SILENT] = "heartbeats are lost, although another node reaches both",
		[LINK_SEVERED] = "heartbeats pass, but large packets are lost",
	};
	struct bad_link links[LISTED_LINKS_MAX];
	unsigned count = list_bad_links(n, links);
	uint64_t now_ms = clock_boot_ms();
	json_t *list = json_array();

	for (const struct bad_link *l = links; l < links + count; l++)
		(void)json_array_append_new(
			list, json_pack("{s:[I,I], s:s, s:s, s:I}", "nodes", (json_int_t)l->low.v,
					(json_int_t)l->high.v, "state", link_state_name(l->state),
					"evidence", evidence[l->state], "seconds",
					(json_int_t)((now_ms - l->since_ms) / 1000)));
	return list;
}

void link_report_metrics(const struct node *n, struct metrics *into)
{
	struct bad_link links[LISTED_LINKS_MAX];
	unsigned count = list_bad_links(n, links);
	char labels[32];

	for (const struct bad_link *l = links; l < links + count; l++) {
		(void)g_snprintf(labels, sizeof(labels), "link=\"%u-%u\"", l->low.v, l->high.v);
		gauge_set(metrics_gauge(
				  into, "tidemark_link_state", labels,
				  "The state of each bad `link` of this node, such as 1-2: 1 (on "
				  "probation), 2 (often late), 3 (silent) or 4 (loses large "
				  "packets). Good links have no series."),
			  l->state);
	}
}

/* A firewall rule that is missing blocks only one direction. */
bool link_report_explains_lanes(const struct heartbeat *h, node_id peer)
{
	enum link_state state = link_health_state(h, peer);

	if (state != LINK_SEVERED)
		return state > LINK_ON_PROBATION && !lane_health_is_deaf(h, peer);
	for (enum peer_lane lane = LANE_CONTROL; lane <= LANE_BULK; lane++)
		if (lane_health_to(h, peer, lane) != LANE_BLOCKED ||
		    !lane_health_is_blocked_from(h, peer, lane))
			return false;
	return true;
}
