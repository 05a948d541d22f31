/* Which passes of the eraser concern an item in aside/, and what they do with it. */
#include "tests/unit/storage_fixture.h"

#include "storage/erase/erase_aside.h"

#include <glib.h>

/* Returns true if the item blocks the erasure after a pass. */
static bool blocks_after_pass(struct erase_aside *a, const struct aside_item *item,
			      int64_t due_until)
{
	(void)erase_aside_update(a, due_until);
	ck_assert_int_eq(erase_aside_step(a), OK);
	ck_assert_int_eq(access(item->path, F_OK), 0);
	return erase_aside_update(a, due_until).blocking[item->reason] > 0;
}

START_TEST(skipped_account_ids_are_no_deletion)
{
	struct fixture_dir d = dir_make();
	struct erasure_partition partition = { .deleted_accounts = 3, .in_sync_at = 1 };
	struct erasure_state state = { .partition_count = 1, .partitions = &partition };
	struct erase_aside *a = erase_aside_new(d.path, true, &state);
	struct aside_item item;

	ck_assert_int_eq(aside_create(d.path, ASIDE_DISCARDED, 0, &item), OK);
	erase_facts_count(erase_aside_facts(a), (partition_id){ 0 }, 3 + LOSS_MARGIN, false);
	ck_assert(!blocks_after_pass(a, &item, INT64_MAX));
	erase_facts_count(erase_aside_facts(a), (partition_id){ 0 }, 4 + 2 * LOSS_MARGIN, false);
	ck_assert(blocks_after_pass(a, &item, 0));
	erase_aside_free(a);
	dir_remove(&d);
}
END_TEST

START_TEST(without_a_copy_discarded_changes_block_nothing_until_they_are_due)
{
	struct fixture_dir d = dir_make();
	struct erasure_partition partition = { 0 };
	struct erasure_state state = { .partition_count = 1, .partitions = &partition };
	struct erase_aside *a = erase_aside_new(d.path, true, &state);
	struct aside_item item;

	ck_assert_int_eq(aside_create(d.path, ASIDE_DISCARDED, 0, &item), OK);
	ck_assert(!blocks_after_pass(a, &item, item.created - 1));
	ck_assert_int_eq(erase_aside_update(a, 0).outdated_since, item.created);
	ck_assert(blocks_after_pass(a, &item, item.created));
	ck_assert_int_eq(erase_aside_update(a, 0).outdated_since, 0); /* no further pass */
	erase_aside_free(a);
	dir_remove(&d);
}
END_TEST

START_TEST(a_pass_deletes_no_item)
{
	struct fixture_dir d = dir_make();
	struct erasure_partition partition = { .in_sync_at = 1 };
	struct erasure_state state = { .running = 1234,
				       .partition_count = 1,
				       .partitions = &partition };
	struct erase_aside *a = erase_aside_new(d.path, true, &state);
	struct aside_item plain, kept;

	ck_assert_int_eq(aside_create(d.path, ASIDE_REPLACED, ASIDE_ALL_PARTITIONS, &plain), OK);
	ck_assert_int_eq(aside_create(d.path, ASIDE_REPLACED, ASIDE_ALL_PARTITIONS, &kept), OK);
	ck_assert_int_eq(aside_protect(&kept), OK);
	for (; state.running < 1236; state.running++) {
		erase_facts_count(erase_aside_facts(a), (partition_id){ 0 }, 1, true);
		ck_assert(blocks_after_pass(a, &kept, 0));
		ck_assert_int_eq(erase_aside_update(a, 0).blocked_since, 1234);
	}
	ck_assert(erase_aside_is_marked(&plain));
	ck_assert_int_eq(aside_remove(&plain), OK);
	ck_assert_int_eq(aside_remove(&kept), OK);
	ck_assert_int_eq(erase_aside_update(a, 0).blocked_since, 0);
	erase_aside_free(a);
	dir_remove(&d);
}
END_TEST

/* Returns a bit for each partition that an erasure of bulk/ spares after a start. */
static unsigned spared_after_start(const char *dir, const struct erasure_state *state)
{
	struct erase_aside *a = erase_aside_new(dir, true, state);
	struct partition_set spared;

	erase_facts_list_spared(erase_aside_facts(a), &spared);
	erase_aside_free(a);
	return spared.bits[0];
}

START_TEST(only_partitions_without_unerased_accounts_are_spared)
{
	struct fixture_dir d = dir_make();
	struct erasure_partition partitions[3] = { { .deleted_accounts = 1 },
						   { .deleted_accounts = 1 } };
	struct erasure_state state = { .partition_count = 3, .partitions = partitions };
	struct erase_aside *a = erase_aside_new(d.path, true, &state);
	struct bulk_erasure pass = { 0 };
	g_autofree char *path = g_build_filename(d.path, "erasure-partitions", NULL);
	g_autofree char *text = NULL;

	ck_assert_uint_eq(spared_after_start(d.path, &state), 4);
	partition_set_add(&pass.lacking, 1);
	erase_facts_note_swept(erase_aside_facts(a), &pass);
	(void)erase_aside_update(a, 0);
	ck_assert_uint_eq(spared_after_start(d.path, &state), 5);
	erase_facts_note_unreadable(erase_aside_facts(a), (partition_id){ 2 });
	(void)erase_aside_update(a, 0);
	ck_assert_uint_eq(spared_after_start(d.path, &state), 1);

	/* Release 0.14.0 reads the first three lines, and writes only those. */
	ck_assert(g_file_get_contents(path, &text, NULL, NULL));
	ck_assert_str_eq(text, "1 ..\n1 ..\n0 ..\n.bb\n");
	ck_assert(g_file_set_contents(path, text, (gssize)strlen(text) - 4, NULL));
	ck_assert_uint_eq(spared_after_start(d.path, &state), 4);
	erase_aside_free(a);
	dir_remove(&d);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("erase_aside");
	TCase *t = tcase_create("erase_aside");

	tcase_add_test(t, skipped_account_ids_are_no_deletion);
	tcase_add_test(t, without_a_copy_discarded_changes_block_nothing_until_they_are_due);
	tcase_add_test(t, a_pass_deletes_no_item);
	tcase_add_test(t, only_partitions_without_unerased_accounts_are_spared);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
