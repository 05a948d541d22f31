#include "server/admin/reports/health_links.h"

#include "server/admin/reports/admin_json.h"
#include "storage/base/clock.h"

#include <glib.h>
#include <string.h>

static const json_t *links_of(const struct health *h, json_int_t node)
{
	return json_object_get(json_object_get(health_summary(h, node), "probes"), "links");
}

static json_int_t end_of(const json_t *link, size_t index)
{
	return json_integer_value(json_array_get(json_object_get(link, "nodes"), index));
}

static bool is_recent(const json_t *link)
{
	return link != NULL && strcmp(admin_json_text(link, "state"), "probation") != 0;
}

/* Returns what `node` reports of its link to `peer`, or NULL. */
static const json_t *reported_link(const struct health *h, json_int_t node, json_int_t peer)
{
	const json_t *link;
	size_t i;

	json_array_foreach (links_of(h, node), i, link)
		if (end_of(link, 0) == MIN(node, peer) && end_of(link, 1) == MAX(node, peer))
			return link;
	return NULL;
}

/* Returns the lower id's report, unless only the other's is recent. NULL: there is none. */
static const json_t *decisive_report(const struct health *h, json_int_t one, json_int_t other)
{
	const json_t *low = reported_link(h, MIN(one, other), MAX(one, other));
	const json_t *high = reported_link(h, MAX(one, other), MIN(one, other));

	return low == NULL || (!is_recent(low) && is_recent(high)) ? high : low;
}

bool health_is_bad_link(const struct health *h, json_int_t one, json_int_t other)
{
	return is_recent(decisive_report(h, one, other));
}

void health_check_links(const struct health *h)
{
	const json_t *node, *link;
	size_t i, k;

	json_array_foreach (h->nodes, i, node) {
		json_array_foreach (links_of(h, admin_json_number(node, "id")), k, link) {
			json_int_t low = end_of(link, 0), high = end_of(link, 1);

			if (link != decisive_report(h, low, high))
				continue;
			health_report(
				h, is_recent(link) ? "links_work" : "links_steady", 0,
				clock_real_seconds() - admin_json_number(link, "seconds"),
				json_sprintf("the link between node %lld and node %lld is %s: %s",
					     low, high, is_recent(link) ? "bad" : "on probation",
					     admin_json_text(link, "evidence")));
		}
	}
}
