#include "server/status/probe_report.h"

#include "replication/partition/disk_probe.h"
#include "replication/partition/peers.h"
#include "replication/partition/shared.h"
#include "replication/transport/heartbeat.h"
#include "replication/transport/lane_health.h"
#include "replication/transport/slow_health.h"
#include "server/status/cluster_view.h"
#include "server/status/link_report.h"
#include "server/status/slow_report.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"
#include "storage/base/metrics.h"

#include <string.h>

enum { LISTED_LANES_MAX = 32, LISTED_IDS_MAX = 8 };

static bool probes_lanes(const struct node *n)
{
	return n->peers != NULL && node_knows(n, FEATURE_LANE_PROBES);
}

/* ---- readiness ---- */

static const char *lane_trouble(const struct node *n)
{
	node_id self = { n->db->identity.node };

	if (!probes_lanes(n) || !lane_health_is_impaired(peers_heartbeat(n->peers), self))
		return NULL;
	const struct heartbeat *h = peers_heartbeat(n->peers);

	if (lane_health_fault(h, self, LANE_CONTROL) == LANE_FAULT_NONE)
		return "the bulk lane between this node and most others is blocked";
	if (lane_health_fault(h, self, LANE_BULK) == LANE_FAULT_NONE)
		return "the control lane between this node and most others is blocked";
	return "the control and bulk lanes between this node and most others are blocked";
}

static const char *explained_trouble(const struct node *n)
{
	enum disk_health disk = disk_probe_health(n->disk_probe);

	return disk == DISK_HANGING   ? "test writes to the disk hang"
	       : disk == DISK_FAILING ? "test writes to the disk fail"
				      : lane_trouble(n);
}

const char *probe_trouble(const struct node *n)
{
	const char *why = explained_trouble(n);

	if (why == NULL && n->peers != NULL && heartbeat_is_stopped(peers_heartbeat(n->peers)))
		return "the disk or an event loop has stalled";
	return why;
}

/* ---- lanes ---- */

/* Other checks report a peer that is silent. Its lanes cannot be probed. */
static bool is_heard(const struct heartbeat *h, node_id peer, uint64_t now_ms)
{
	return now_ms < heartbeat_silent_since_ms(h, peer) + HEARTBEAT_SILENT_MILLISECONDS;
}

static bool is_slow(const struct heartbeat *h, node_id node)
{
	return slow_health_status(h, node).state > SLOW_ON_PROBATION;
}

/* Returns "HOST:PORT" of one lane, from the "HOST:CONTROL,BULK,HEARTBEAT" of the node's row. */
static json_t *address_json(const struct cluster_view *v, node_id node, enum peer_lane lane)
{
	const char *address = "";

	for (unsigned i = 0; i < v->node_count; i++)
		if (v->nodes[i].row.id.v == node.v)
			address = v->nodes[i].row.address;
	const char *colon = strrchr(address, ':'), *port = colon;
	unsigned commas = lane == LANE_CONTROL ? 0 : lane == LANE_BULK ? 1 : 2;

	for (unsigned i = 0; port != NULL && i < commas; i++)
		port = strchr(port + 1, ',');
	return port == NULL ? json_string(address)
			    : json_sprintf("%.*s:%.*s", (int)(colon - address), address,
					   (int)strcspn(port + 1, ","), port + 1);
}

static void list_blocked(json_t *blocked, const struct cluster_view *v, node_id from, node_id to,
			 enum peer_lane lane)
{
	if (json_array_size(blocked) < LISTED_LANES_MAX)
		(void)json_array_append_new(
			blocked, json_pack("{s:I, s:I, s:s, s:o}", "from", (json_int_t)from.v, "to",
					   (json_int_t)to.v, "lane", peer_lane_name(lane),
					   "address", address_json(v, to, lane)));
}

static void list_lanes(const struct node *n, const struct cluster_view *v, json_t *blocked,
		       json_t *unproven)
{
	const struct heartbeat *h = peers_heartbeat(n->peers);
	node_id self = { n->db->identity.node }, peers[HEARTBEAT_PEERS_MAX];
	unsigned count = heartbeat_peers(h, peers);
	uint64_t now_ms = clock_boot_ms();

	for (unsigned i = 0; i < count; i++) {
		bool is_unknown = false;

		if (link_report_explains_lanes(h, peers[i]))
			continue;
		for (enum peer_lane lane = 0; lane < LANES && is_heard(h, peers[i], now_ms);
		     lane++) {
			enum lane_state state = lane_health_to(h, peers[i], lane);

			is_unknown = is_unknown || state == LANE_UNKNOWN;
			if (state == LANE_BLOCKED)
				list_blocked(blocked, v, self, peers[i], lane);
			if (lane_health_is_blocked_from(h, peers[i], lane))
				list_blocked(blocked, v, peers[i], self, lane);
		}
		/* A node that has stalled or is slow reports that itself. */
		if (is_unknown && node_reaches(n, peers[i]) && !heartbeat_is_stopped(h) &&
		    !heartbeat_peer_is_stuck(h, peers[i]) && !is_slow(h, self) &&
		    !is_slow(h, peers[i]) && json_array_size(unproven) < LISTED_IDS_MAX)
			(void)json_array_append_new(unproven, json_integer(peers[i].v));
	}
}

/* ---- commits ---- */

/* Returns NULL if no partition has stalled for this reason. */
static json_t *stall_json(const struct cluster_view *v, enum commit_obstacle obstacle)
{
	json_t *ids = json_array();
	json_int_t count = 0;
	uint64_t longest_ms = 0;

	for (unsigned i = 0; i < v->partitions; i++) {
		if (v->at[i].stalled_ms == 0 || v->at[i].obstacle != obstacle)
			continue;
		longest_ms = MAX(longest_ms, v->at[i].stalled_ms);
		if (count++ < LISTED_IDS_MAX)
			(void)json_array_append_new(ids, json_integer(i));
	}
	if (count > 0)
		return json_pack("{s:s, s:I, s:I, s:o}", "why", commit_obstacle_text(obstacle),
				 "seconds", (json_int_t)(longest_ms / 1000), "count", count,
				 "partitions", ids);
	json_decref(ids);
	return NULL;
}

json_t *probe_report(const struct node *n, const struct cluster_view *v)
{
	static const char *const disks[] = {
		[DISK_UNKNOWN] = "unknown",       [DISK_WORKING] = "working",
		[DISK_UNWRITABLE] = "unwritable", [DISK_FAILING] = "failing",
		[DISK_HANGING] = "hanging",
	};
	json_t *blocked = json_array(), *unproven = json_array(), *stalled = json_array();
	const char *why = explained_trouble(n);

	if (probes_lanes(n))
		list_lanes(n, v, blocked, unproven);
	for (enum commit_obstacle o = COMMIT_NO_LEADER; o <= COMMIT_CHANGE_WAITS; o++) {
		json_t *stall = stall_json(v, o);

		if (stall != NULL)
			(void)json_array_append_new(stalled, stall);
	}
	return json_pack("{s:s, s:s, s:o, s:o, s:o, s:o, s:o}", "disk",
			 disks[disk_probe_health(n->disk_probe)], "why", why == NULL ? "" : why,
			 "blocked", blocked, "unproven", unproven, "stalled", stalled, "links",
			 link_report_json(n), "slow", slow_report_json(n));
}

/* ---- metrics ---- */

static void collect_lane(const struct node *n, enum peer_lane lane, struct metrics *into)
{
	static const char name[] = "tidemark_lane_blocked_peers";
	static const char help[] =
		"Running nodes that are cut off in a `lane`, by `direction`: out (this node cannot "
		"reach them) or in (they cannot reach this node).";
	const struct heartbeat *h = peers_heartbeat(n->peers);
	node_id peers[HEARTBEAT_PEERS_MAX];
	unsigned count = heartbeat_peers(h, peers), to = 0, from = 0;
	uint64_t now_ms = clock_boot_ms();
	char labels[64];

	for (unsigned i = 0; i < count; i++) {
		if (!is_heard(h, peers[i], now_ms))
			continue;
		to += lane_health_to(h, peers[i], lane) == LANE_BLOCKED;
		from += lane_health_is_blocked_from(h, peers[i], lane);
	}
	(void)g_snprintf(labels, sizeof(labels), "lane=\"%s\",direction=\"out\"",
			 peer_lane_name(lane));
	gauge_set(metrics_gauge(into, name, labels, help), to);
	(void)g_snprintf(labels, sizeof(labels), "lane=\"%s\",direction=\"in\"",
			 peer_lane_name(lane));
	if (lane != LANE_HEARTBEAT) /* the report would have to arrive in the blocked lane */
		gauge_set(metrics_gauge(into, name, labels, help), from);
}

static void collect_probes(void *data, struct metrics *into)
{
	const struct node *n = data;
	enum disk_health disk = disk_probe_health(n->disk_probe);

	gauge_set(metrics_gauge(into, "tidemark_disk_probe_ok", NULL,
				"1 if the latest test write to the data disk was synced in time, "
				"otherwise 0."),
		  disk == DISK_WORKING);
	for (enum peer_lane lane = 0; lane < LANES && probes_lanes(n); lane++)
		collect_lane(n, lane, into);
	link_report_metrics(n, into);
	slow_report_metrics(n, into);
}

void probe_metrics(struct metrics *m, struct node *n)
{
	metrics_collector(m, collect_probes, n);
}
