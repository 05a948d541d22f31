#include "server/admin/reports/health_slow.h"

#include "server/admin/reports/admin_json.h"
#include "storage/base/clock.h"

#include <string.h>

static bool has_state(const json_t *finding, const char *state)
{
	return strcmp(admin_json_text(finding, "state"), state) == 0;
}

/* Returns what `reporter` has found about `node`: the operator's choice, or the verdict. */
static const json_t *finding_of(const struct health *h, json_int_t reporter, json_int_t node,
				bool by_operator)
{
	const json_t *probes = json_object_get(health_summary(h, reporter), "probes"), *finding;
	size_t i;

	json_array_foreach (json_object_get(probes, "slow"), i, finding)
		if (admin_json_number(finding, "node") == node &&
		    has_state(finding, "operator") == by_operator)
			return finding;
	return NULL;
}

/* This node hears the other's heartbeats, which are newer than its report. */
static const json_t *decisive_finding(const struct health *h, json_int_t node, bool by_operator)
{
	const json_t *heard =
		finding_of(h, admin_json_number(h->cluster, "node"), node, by_operator);

	return heard != NULL ? heard : finding_of(h, node, node, by_operator);
}

bool health_is_slow(const struct health *h, json_int_t node)
{
	const json_t *verdict = decisive_finding(h, node, false);

	return verdict != NULL && !has_state(verdict, "probation");
}

static void report_finding(const struct health *h, const json_t *finding)
{
	json_int_t seconds = admin_json_number(finding, "seconds");
	const char *check = has_state(finding, "operator")    ? "in_service"
			    : has_state(finding, "probation") ? "nodes_steady"
			    : has_state(finding, "starved")   ? "not_starved"
							      : "disks_fast";

	health_report(h, check, admin_json_number(finding, "node"),
		      seconds == 0 ? 0 : clock_real_seconds() - seconds,
		      json_string(admin_json_text(finding, "what")));
	health_set_detail(h, json_string(admin_json_text(finding, "detail")));
}

void health_check_slow_nodes(const struct health *h)
{
	const json_t *node;
	size_t i;

	json_array_foreach (h->nodes, i, node) {
		const json_t *verdict = decisive_finding(h, admin_json_number(node, "id"), false);
		const json_t *choice = decisive_finding(h, admin_json_number(node, "id"), true);

		if (verdict != NULL)
			report_finding(h, verdict);
		if (choice != NULL)
			report_finding(h, choice);
	}
}

json_int_t health_joining_learner(const struct health *h, const json_t *partition)
{
	json_int_t learner = admin_json_number(partition, "learner");
	const json_t *node;
	size_t i;

	if (learner == 0)
		return 0;
	json_array_foreach (h->nodes, i, node)
		if (admin_json_number(node, "id") == learner)
			return json_is_true(json_object_get(node, "aside")) ? 0 : learner;
	return learner;
}
