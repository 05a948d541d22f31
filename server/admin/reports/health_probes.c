#include "server/admin/reports/health_probes.h"

#include "server/admin/reports/admin_json.h"
#include "server/admin/reports/health_links.h"
#include "server/admin/reports/health_slow.h"
#include "storage/base/clock.h"
#include "storage/base/features.h"

#include <glib.h>
#include <string.h>

enum { NAMED_MAX = 8 };

static const json_t *probes_of(const struct health *h, const json_t *node)
{
	return json_object_get(health_summary(h, admin_json_number(node, "id")), "probes");
}

/* Returns "1, 2, ..." for the first of `count` ids. The caller frees it. */
static char *ids_text(const json_t *ids, size_t count)
{
	GString *text = g_string_new("");
	size_t named = MIN(json_array_size(ids), NAMED_MAX);

	for (size_t i = 0; i < named; i++)
		g_string_append_printf(text, "%s%lld", i > 0 ? ", " : "",
				       json_integer_value(json_array_get(ids, i)));
	if (count > named)
		g_string_append(text, ", ...");
	return g_string_free(text, FALSE);
}

/* ---- lanes ---- */

/* Inserts the id into a sorted array, unless it is there. */
static void insert_id(json_t *ids, json_int_t id)
{
	size_t at = 0;

	while (at < json_array_size(ids) && json_integer_value(json_array_get(ids, at)) < id)
		at++;
	if (!health_lists(ids, id))
		(void)json_array_insert_new(ids, at, json_integer(id));
}

/* Both ends report a blocked lane, because the report of one may not get through. `ports` maps the
 * description of a port to the nodes that cannot reach it. */
static void group_by_port(json_t *ports, const json_t *probes)
{
	const json_t *lane;
	size_t i;

	json_array_foreach (json_object_get(probes, "blocked"), i, lane) {
		char *port = g_strdup_printf(
			"the %s port of node %lld (%s)", admin_json_text(lane, "lane"),
			admin_json_number(lane, "to"), admin_json_text(lane, "address"));

		if (json_object_get(ports, port) == NULL)
			(void)json_object_set_new(ports, port, json_array());
		insert_id(json_object_get(ports, port), admin_json_number(lane, "from"));
		g_free(port);
	}
}

void health_check_probes(const struct health *h)
{
	json_t *ports = json_object();
	const json_t *node, *sources;
	const char *port;
	size_t i;

	json_array_foreach (h->nodes, i, node) {
		json_int_t id = admin_json_number(node, "id");
		const char *disk = admin_json_text(probes_of(h, node), "disk");

		if (strcmp(disk, "failing") == 0 || strcmp(disk, "hanging") == 0)
			health_report(h, "disks_work", id, 0,
				      json_sprintf("node %lld: the disk is %s", id, disk));
		group_by_port(ports, probes_of(h, node));
	}
	json_object_foreach (ports, port, sources) {
		char *ids = ids_text(sources, json_array_size(sources));

		health_report(h, "lanes_open", 0, 0,
			      json_sprintf("%s cannot be reached from node %s", port, ids));
		g_free(ids);
	}
	json_decref(ports);
}

/* ---- commits ---- */

void health_check_commits(const struct health *h)
{
	const json_t *node, *stall;
	size_t i, k;

	json_array_foreach (h->nodes, i, node) {
		json_array_foreach (json_object_get(probes_of(h, node), "stalled"), k, stall) {
			json_int_t id = admin_json_number(node, "id");
			json_int_t count = admin_json_number(stall, "count");
			char *ids = ids_text(json_object_get(stall, "partitions"), (size_t)count);

			health_report(h, "committing", id,
				      clock_real_seconds() - admin_json_number(stall, "seconds"),
				      json_sprintf("node %lld: %lld partition%s (%s) cannot commit "
						   "changes: %s",
						   id, count, count == 1 ? "" : "s", ids,
						   admin_json_text(stall, "why")));
			g_free(ids);
		}
	}
}

/* ---- what is not known ---- */

/* Returns the protocol for which the cluster is finalized, or 0 before etcd has answered. */
static json_int_t cluster_protocol(const struct health *h)
{
	return admin_json_number(json_object_get(h->cluster, "coordinator"), "protocol");
}

/* An older release measures nothing, and an older protocol cannot request a summary. */
static bool owes_probes(const struct health *h, const json_t *node)
{
	if (admin_json_number(node, "id") == admin_json_number(h->cluster, "node"))
		return admin_json_number(h->cluster, "protocol") >= FEATURE_LANE_PROBES;
	return admin_json_number(node, "protocol") >= FEATURE_LANE_PROBES &&
	       cluster_protocol(h) >= FEATURE_ROLES && !health_is_down(h, node);
}

static void report_unknown(const struct health *h, json_int_t id, const char *why, const char *ids)
{
	health_report(h, "measured", id, 0,
		      json_sprintf("the health of node %lld is unknown: %s%s", id, why, ids));
}

void health_check_unknown(const struct health *h)
{
	json_int_t protocol = cluster_protocol(h);
	bool is_upgraded = json_array_size(h->nodes) > 1;
	const json_t *node;
	size_t i;

	json_array_foreach (h->nodes, i, node) {
		json_int_t id = admin_json_number(node, "id");
		const json_t *probes = probes_of(h, node);
		const json_t *peers = json_object_get(probes, "unproven");
		char *ids = ids_text(peers, 0);

		if (probes == NULL && owes_probes(h, node) && !health_is_slow(h, id) &&
		    !health_is_bad_link(h, admin_json_number(h->cluster, "node"), id))
			report_unknown(h, id, "it has sent no report", "");
		if (strcmp(admin_json_text(probes, "disk"), "unknown") == 0)
			report_unknown(h, id, "the probe of its disk has no result", "");
		if (json_array_size(peers) > 0)
			report_unknown(h, id, "it has no result of its probes to node ", ids);
		g_free(ids);
		is_upgraded =
			is_upgraded && admin_json_number(node, "protocol") >= FEATURE_LANE_PROBES;
	}
	if (is_upgraded && protocol > 0 && protocol < FEATURE_LANE_PROBES)
		health_report(h, "finalized", 0, 0,
			      json_string("the cluster ports are not probed until the upgrade is "
					  "finalized"));
}
