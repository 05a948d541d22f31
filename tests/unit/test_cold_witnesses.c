/* A store may be new only if every partition has reported that it has no packs there (CP10). */
#include "server/status/cold_stores.h"

#include <check.h>
#include <glib.h>

static const struct {
	const char *nodes;
	bool is_complete;
} reports[] = {
	{ "{'partitions':2,'read':[0,2]},{'partitions':1,'read':[1]}", true },
	/* Partition 1 changed its leader between the answers, and partition 0 had none. */
	{ "{'partitions':2,'read':[1,2]},{'partitions':1,'read':[1]}", false },
	/* A node that has just started does not know yet that the cluster may have packs. */
	{ "{'partitions':2,'read':[1,2]},{'partitions':1,'unread':0,'read':[]}", false },
	/* A node of an earlier release. */
	{ "{'partitions':2,'read':[1,2]},{'partitions':1}", true },
};

START_TEST(all_three_partitions_must_report)
{
	char *text = g_strdup_printf("{'partitions':3,'nodes':[%s]}", reports[_i].nodes);
	json_t *report = json_loads(g_strdelimit(text, "'", '"'), 0, NULL);
	struct store_witnesses witnesses = { 0 };

	ck_assert_ptr_nonnull(report);
	cold_store_witnesses(report, "main", &witnesses);
	ck_assert_int_eq(witnesses.is_complete, reports[_i].is_complete);
	json_decref(report);
	g_free(text);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("cold_witnesses");
	TCase *all = tcase_create("all");

	tcase_add_loop_test(all, all_three_partitions_must_report, 0, G_N_ELEMENTS(reports));
	suite_add_tcase(s, all);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
