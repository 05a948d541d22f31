/* Which passes of the eraser delete discarded changes. */
#include "tests/unit/storage_fixture.h"

#include "storage/erase/erase_aside.h"

static bool survives_pass(struct erase_aside *a, const struct aside_item *item, int64_t due_until)
{
	(void)erase_aside_update(a, item, 1, due_until);
	ck_assert_int_eq(erase_aside_step(a), OK);
	return access(item->path, F_OK) == 0;
}

START_TEST(skipped_account_ids_are_no_deletion)
{
	struct fixture_dir d = dir_make();
	struct erasure_partition partition = { .deleted_accounts = 3, .in_sync_at = 1 };
	struct erasure_state state = { .partition_count = 1, .partitions = &partition };
	struct erase_aside *a = erase_aside_new(d.path, true, &state);
	struct aside_item item;

	ck_assert_int_eq(aside_create(d.path, ASIDE_DISCARDED, 0, &item), OK);
	erase_aside_count(a, (partition_id){ 0 }, 3 + LOSS_MARGIN, false);
	ck_assert(survives_pass(a, &item, INT64_MAX));
	erase_aside_count(a, (partition_id){ 0 }, 4 + 2 * LOSS_MARGIN, false);
	ck_assert(!survives_pass(a, &item, 0));
	erase_aside_free(a);
	dir_remove(&d);
}
END_TEST

START_TEST(without_a_copy_discarded_changes_stay_until_they_are_due)
{
	struct fixture_dir d = dir_make();
	struct erasure_partition partition = { 0 };
	struct erasure_state state = { .partition_count = 1, .partitions = &partition };
	struct erase_aside *a = erase_aside_new(d.path, true, &state);
	struct aside_item item;

	ck_assert_int_eq(aside_create(d.path, ASIDE_DISCARDED, 0, &item), OK);
	ck_assert(survives_pass(a, &item, item.created - 1));
	ck_assert_int_eq(erase_aside_update(a, &item, 1, 0), item.created);
	ck_assert(!survives_pass(a, &item, item.created));
	erase_aside_free(a);
	dir_remove(&d);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("erase_aside");
	TCase *t = tcase_create("erase_aside");

	tcase_add_test(t, skipped_account_ids_are_no_deletion);
	tcase_add_test(t, without_a_copy_discarded_changes_stay_until_they_are_due);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
