#include "server/admin/reports/health_space.h"

#include "server/admin/reports/admin_json.h"

/* Returns the first node that stays below its share, or otherwise the one that limits the
 * capacity. */
static json_int_t node_without_space(const json_t *placement)
{
	const json_t *node;
	size_t i;

	json_array_foreach (json_object_get(placement, "nodes"), i, node)
		if (json_is_true(json_object_get(node, "lacks_space")))
			return admin_json_number(node, "id");
	return admin_json_number(json_object_get(placement, "capacity"), "node");
}

static void report_lack(const struct health *h, const char *check, json_int_t count,
			const char *what)
{
	if (count > 0)
		health_report(h, check,
			      node_without_space(json_object_get(h->cluster, "placement")), 0,
			      json_sprintf("no disk has space %s %lld partition%s", what, count,
					   count == 1 ? "" : "s"));
}

json_int_t health_check_space(const struct health *h)
{
	const json_t *placement = json_object_get(h->cluster, "placement");
	json_int_t missing = admin_json_number(placement, "missing");

	if (!json_is_true(json_object_get(placement, "complete")))
		return 0;
	report_lack(h, "copies_fit", missing, "for the missing replicas of");
	report_lack(h, "moves_fit", admin_json_number(placement, "unplaced") - missing, "to move");
	report_lack(h, "zones_fit", admin_json_number(placement, "crowded"),
		    "in a separate zone for");
	return missing;
}
