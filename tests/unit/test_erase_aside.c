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

/* The accounts of the first partition are deleted up to this id. */
static struct account_counts deleted_up_to(uint64_t last)
{
	struct account_counts counts = { .deleted = last };

	for (account_id a = { 1 }; a.v <= last; a.v++)
		counts.deleted_in[account_group(a)]++;
	return counts;
}

static void count_deleted(struct erase_aside *a, uint64_t last, bool has_deletion)
{
	const struct account_counts counts = deleted_up_to(last);

	erase_facts_count(erase_aside_facts(a), (partition_id){ 0 }, &counts, has_deletion);
}

START_TEST(skipped_account_ids_are_no_deletion)
{
	struct fixture_dir d = dir_make();
	struct erasure_partition partition = { .deleted_accounts = 3, .in_sync_at = 1 };
	struct erasure_state state = { .partition_count = 1, .partitions = &partition };
	struct erase_aside *a = erase_aside_new(d.path, true, &state);
	struct aside_item item;

	ck_assert_int_eq(aside_create(d.path, ASIDE_DISCARDED, 0, &item), OK);
	count_deleted(a, 3 + LOSS_MARGIN, false);
	ck_assert(!blocks_after_pass(a, &item, INT64_MAX));
	count_deleted(a, 4 + 2 * LOSS_MARGIN, false);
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
		count_deleted(a, 1, true);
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
	static struct spared_groups spared;
	unsigned bits = 0;

	erase_facts_list_spared(erase_aside_facts(a), &spared);
	erase_aside_free(a);
	for (unsigned i = 0; i < state->partition_count; i++)
		bits |= (unsigned)(spared.of[i] == ALL_GROUPS) << i;
	return bits;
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
	const char *released = "1 ..\n1 ..\n0 ..\n.bb\n";

	ck_assert_uint_eq(spared_after_start(d.path, &state), 4);
	partition_set_add(&pass.lacking, 1);
	erase_facts_note_swept(erase_aside_facts(a), &pass);
	(void)erase_aside_update(a, 0);
	ck_assert_uint_eq(spared_after_start(d.path, &state), 5);
	erase_facts_mark(erase_aside_facts(a), (partition_id){ 2 }, ALL_GROUPS);
	(void)erase_aside_update(a, 0);
	ck_assert_uint_eq(spared_after_start(d.path, &state), 1);

	/* Release 0.15.0 reads and writes only the first four lines, and 0.14.0 only three. */
	ck_assert(g_file_get_contents(path, &text, NULL, NULL));
	ck_assert(g_str_has_prefix(text, released));
	ck_assert(g_file_set_contents(path, released, -1, NULL));
	ck_assert_uint_eq(spared_after_start(d.path, &state), 1);
	ck_assert(g_file_set_contents(path, released, (gssize)strlen(released) - 4, NULL));
	ck_assert_uint_eq(spared_after_start(d.path, &state), 4);
	erase_aside_free(a);
	dir_remove(&d);
}
END_TEST

/* ---- the marks of one partition ---- */

static struct {
	struct fixture_dir dir;
	struct erasure_partition partition;
	struct erasure_state state;
	struct erase_aside *aside;
	struct erase_facts *facts;
	struct bulk_erasure pass;
} node;

static void start_node(void)
{
	node.aside = erase_aside_new(node.dir.path, true, &node.state);
	node.facts = erase_aside_facts(node.aside);
}

static void restart_node(void)
{
	(void)erase_aside_update(node.aside, 0);
	erase_aside_free(node.aside);
	start_node();
}

static void create_node(void)
{
	node.dir = dir_make();
	node.state = (struct erasure_state){ .partition_count = 1, .partitions = &node.partition };
	start_node();
	count_deleted(node.aside, 0, false);
}

static void remove_node(void)
{
	erase_aside_free(node.aside);
	dir_remove(&node.dir);
}

static group_set marks(void)
{
	erase_facts_list_spared(node.facts, &node.pass.spared);
	return ALL_GROUPS & ~node.pass.spared.of[0];
}

static group_set marks_for(uint64_t account)
{
	return group_bit(GROUP_EVERYONE) | group_bit(account_group((account_id){ account }));
}

static void end_pass(bool is_pending)
{
	node.state.pending = is_pending;
	(void)marks();
	erase_facts_note_swept(node.facts, &node.pass);
}

START_TEST(a_pass_clears_only_the_marks_that_preceded_its_collection)
{
	count_deleted(node.aside, 2, true);
	erase_facts_claim_marks(node.facts);
	count_deleted(node.aside, 3, true);
	erase_facts_mark(node.facts, (partition_id){ 0 }, marks_for(2 + ACCOUNT_GROUPS));
	ck_assert_uint_eq(marks(), marks_for(1) | marks_for(2));
	end_pass(true);
	ck_assert_uint_eq(marks(), marks_for(2) | marks_for(3));
	restart_node();
	ck_assert_uint_eq(marks(), marks_for(2) | marks_for(3));
	erase_facts_claim_marks(node.facts);
	erase_facts_release_uploads(node.facts);
	end_pass(true);
	ck_assert_uint_eq(marks(), group_bit(GROUP_EVERYONE));
	restart_node();
	end_pass(false);
	ck_assert_uint_eq(marks(), 0);
}
END_TEST

START_TEST(the_counts_reveal_the_group_of_a_deletion_that_was_not_announced)
{
	count_deleted(node.aside, 4, true);
	end_pass(false);
	restart_node();
	count_deleted(node.aside, 4, false);
	ck_assert_uint_eq(marks(), 0);
	count_deleted(node.aside, 5, false);
	ck_assert_uint_eq(marks(), marks_for(5));
	end_pass(false);
	count_deleted(node.aside, 4, false); /* an older state */
	end_pass(false);
	count_deleted(node.aside, 5, false);
	ck_assert_uint_eq(marks(), marks_for(5));
}
END_TEST

START_TEST(a_new_copy_marks_only_the_ownerless_bodies)
{
	const struct account_counts counts = deleted_up_to(40);

	erase_facts_note_new_copy(node.facts, (partition_id){ 0 }, &counts);
	count_deleted(node.aside, 40, false);
	ck_assert_uint_eq(marks(), group_bit(GROUP_EVERYONE));
}
END_TEST

START_TEST(damaged_marks_stand_for_all_groups)
{
	g_autofree char *path = g_build_filename(node.dir.path, "erasure-partitions", NULL);
	g_autofree char *text = NULL;

	count_deleted(node.aside, 1, true);
	(void)erase_aside_update(node.aside, 0);
	ck_assert(g_file_get_contents(path, &text, NULL, NULL));
	strstr(text, "b\n")[2] ^= 4;
	ck_assert(g_file_set_contents(path, text, -1, NULL));
	restart_node();
	ck_assert_uint_eq(marks(), ALL_GROUPS);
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
	t = tcase_create("marks");
	tcase_add_checked_fixture(t, create_node, remove_node);
	tcase_add_test(t, a_pass_clears_only_the_marks_that_preceded_its_collection);
	tcase_add_test(t, the_counts_reveal_the_group_of_a_deletion_that_was_not_announced);
	tcase_add_test(t, a_new_copy_marks_only_the_ownerless_bodies);
	tcase_add_test(t, damaged_marks_stand_for_all_groups);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
