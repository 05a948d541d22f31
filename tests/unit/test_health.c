/* The health checks distinguish a starting node from one that is misconfigured or down. */
#include "server/admin/reports/health_checks.h"

#include <check.h>
#include <glib.h>

enum { NEW = 100, OLD = 60000 };

/* What node 1 sees of itself and of node 2, which it does not reach. */
static const struct {
	int own_ms, peer_ms;
	bool is_heard;
	const char *why, *problems;
} cases[] = {
	{ OLD, NEW, true, "", "node 2 is starting;" },
	{ NEW, NEW, true, "cut off", "node 1 is starting;" },
	{ NEW, NEW, false, "recovering", "node 1 is starting;" },
	{ NEW, NEW, false, "", "node 2 is not responding;" },
	{ OLD, NEW, false, "", "node 2 is not responding;" },
	{ OLD, OLD, true, "cut off", "node 1: cut off;node 1 cannot reach node 2 at b;" },
};

START_TEST(a_start_replaces_the_problems_that_it_explains)
{
	json_t *cluster = json_pack("{s:i}", "node", 1);
	json_t *reports = json_pack("[{s:i, s:[i], s:{s:s}}]", "node", 1, "silent", 2, "summary",
				    "why", cases[_i].why);
	const struct health h = {
		.cluster = cluster,
		.reports = reports,
		.nodes = json_pack("[{s:i, s:i}, {s:i, s:i, s:b, s:s}]", "id", 1, "known_ms",
				   cases[_i].own_ms, "id", 2, "known_ms", cases[_i].peer_ms, "here",
				   cases[_i].is_heard, "address", "b"),
		.partitions = json_array(),
		.problems = json_array(),
	};
	GString *found = g_string_new("");
	const json_t *problem;
	size_t i;

	ck_assert(!health_check(&h));
	json_array_foreach (h.problems, i, problem)
		g_string_append_printf(found, "%s;",
				       json_string_value(json_object_get(problem, "what")));
	ck_assert_str_eq(found->str, cases[_i].problems);
	(void)g_string_free(found, TRUE);
	json_decref(h.problems);
	json_decref(h.partitions);
	json_decref(h.nodes);
	json_decref(reports);
	json_decref(cluster);
}
END_TEST

#define WORKING "{\"disk\":\"working\"}"

/* The protocol of node 2, and its probes. */
static const struct {
	int protocol;
	const char *probes, *problem;
} measurements[] = {
	{ 9, WORKING, NULL },
	{ 8, "", NULL },
	{ 9, "", "the health of node 2 is unknown: it has sent no report" },
	{ 9, "{\"disk\":\"unknown\"}",
	  "the health of node 2 is unknown: the probe of its disk has no result" },
	{ 9, "{\"unproven\":[1]}",
	  "the health of node 2 is unknown: it has no result of its probes to node 1" },
};

START_TEST(health_is_unknown_without_a_measurement)
{
	int protocol = measurements[_i].protocol;
	json_t *cluster = json_pack("{s:i, s:i, s:{s:i}}", "node", 1, "protocol", 9, "coordinator",
				    "protocol", protocol);
	json_t *reports = json_pack("[{s:i, s:{s:o}}, {s:i, s:{s:o*}}]", "node", 1, "summary",
				    "probes", json_loads(WORKING, 0, NULL), "node", 2, "summary",
				    "probes", json_loads(measurements[_i].probes, 0, NULL));
	const struct health h = {
		.cluster = cluster,
		.reports = reports,
		.nodes = json_pack("[{s:i, s:i}, {s:i, s:i}]", "id", 1, "protocol", 9, "id", 2,
				   "protocol", protocol),
		.partitions = json_array(),
		.problems = json_array(),
	};

	ck_assert(health_check(&h) == (measurements[_i].problem == NULL));
	if (measurements[_i].problem != NULL)
		ck_assert_str_eq(
			json_string_value(json_object_get(json_array_get(h.problems, 0), "what")),
			measurements[_i].problem);
	json_decref(h.problems);
	json_decref(h.partitions);
	json_decref(h.nodes);
	json_decref(reports);
	json_decref(cluster);
}
END_TEST

/* The values of nodes 1 and 2, of which 0 is that of an older release. */
static const struct {
	int first, second;
	const char *warning;
} min_insyncs[] = {
	{ 1, 2, "node 1 has cluster.min-insync 1, but another has 2" },
	{ 3, 2, "node 2 has cluster.min-insync 2, but another has 3" },
	{ 2, 2, NULL },
	{ 0, 2, NULL },
};

static json_t *report_with_min_insync(int node, int value)
{
	return json_pack("{s:i, s:{s:{s:{s:i}}}}", "node", node, "summary", "metrics",
			 "tidemark_min_insync", "", value);
}

START_TEST(a_lower_min_insync_causes_a_warning)
{
	json_t *cluster = json_pack("{s:i}", "node", 1);
	json_t *reports = json_pack("[o, o]", report_with_min_insync(1, min_insyncs[_i].first),
				    report_with_min_insync(2, min_insyncs[_i].second));
	const struct health h = {
		.cluster = cluster,
		.reports = reports,
		.nodes = json_pack("[{s:i}, {s:i}]", "id", 1, "id", 2),
		.partitions = json_array(),
		.problems = json_array(),
	};

	ck_assert(health_check(&h));
	ck_assert_uint_eq(json_array_size(h.problems), min_insyncs[_i].warning != NULL);
	ck_assert_pstr_eq(json_string_value(json_object_get(json_array_get(h.problems, 0), "what")),
			  min_insyncs[_i].warning);
	json_decref(h.problems);
	json_decref(h.partitions);
	json_decref(h.nodes);
	json_decref(reports);
	json_decref(cluster);
}
END_TEST

/* The digests of three nodes. An older release has none. */
static const struct {
	const char *digests[3], *warning;
} disagreements[] = {
	{ { "{\"a\":1}", "{\"a\":1}", "" }, NULL },
	{ { "{\"a\":1}", "{\"a\":1,\"b\":2}", "{\"a\":1}" }, NULL },
	{ { "", "{\"a\":1}", "{\"a\":2}" },
	  "a differs: one value on node 2; another on node 3; unknown on node 1" },
	{ { "{\"a\":1,\"b\":5}", "{\"a\":2,\"b\":4}", "{\"a\":1,\"b\":5}" },
	  "a, b differ: one value on nodes 1, 3; another on node 2" },
	{ { "{\"a\":1}", "{\"a\":2}", "{\"a\":3}" },
	  "a differs: one value on node 1; another on node 2; another on node 3" },
};

START_TEST(differing_options_cause_a_warning)
{
	json_t *cluster = json_pack("{s:i}", "node", 1), *reports = json_array();
	const struct health h = {
		.cluster = cluster,
		.reports = reports,
		.nodes = json_pack("[{s:i}, {s:i}, {s:i}]", "id", 1, "id", 2, "id", 3),
		.problems = json_array(),
	};

	for (int i = 2; i >= 0; i--)
		(void)json_array_append_new(
			reports, json_pack("{s:i, s:{s:{s:o*}}}", "node", i + 1, "summary",
					   "metrics", "tidemark_option_digest",
					   json_loads(disagreements[_i].digests[i], 0, NULL)));
	ck_assert(health_check(&h));
	ck_assert_uint_eq(json_array_size(h.problems), disagreements[_i].warning != NULL);
	ck_assert_pstr_eq(json_string_value(json_object_get(json_array_get(h.problems, 0), "what")),
			  disagreements[_i].warning);
	json_decref(h.problems);
	json_decref(h.nodes);
	json_decref(reports);
	json_decref(cluster);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("health");
	TCase *all = tcase_create("all");

	tcase_set_timeout(all, 120);
	tcase_add_loop_test(all, a_start_replaces_the_problems_that_it_explains, 0,
			    (int)G_N_ELEMENTS(cases));
	tcase_add_loop_test(all, health_is_unknown_without_a_measurement, 0,
			    (int)G_N_ELEMENTS(measurements));
	tcase_add_loop_test(all, a_lower_min_insync_causes_a_warning, 0,
			    (int)G_N_ELEMENTS(min_insyncs));
	tcase_add_loop_test(all, differing_options_cause_a_warning, 0,
			    (int)G_N_ELEMENTS(disagreements));
	suite_add_tcase(s, all);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
