/* Items that are kept aside: their names, their order and size, and their removal. */
#include "tests/unit/storage_fixture.h"

#include "storage/base/file.h"
#include "storage/kv/aside.h"

static void put_file(const char *dir, const char *name, const char *text)
{
	char path[PATH_MAX + 32];

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	ck_assert_int_eq(file_replace(path, text, strlen(text)), OK);
}

static void make_dir(const char *dir, const char *name)
{
	char path[PATH_MAX + 32];

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	ck_assert_int_eq(mkdir(path, 0700), 0);
}

static size_t count_items(const char *dir)
{
	struct aside_item *items;
	size_t count;

	ck_assert_int_eq(aside_list(dir, &items, &count), OK);
	free(items);
	return count;
}

START_TEST(items_are_listed_oldest_first_and_removed)
{
	struct fixture_dir d = dir_make();
	struct aside_item first, second, *items;
	size_t count;

	ck_assert_uint_eq(count_items(d.path), 0);
	ck_assert_int_eq(aside_create(d.path, ASIDE_DISCARDED, 7, &first), OK);
	ck_assert_int_eq(aside_create(d.path, ASIDE_DISCARDED, 7, &second), OK);
	ck_assert_str_ne(first.path, second.path);
	make_dir(first.path, "state");
	put_file(first.path, "state/table", "12345");
	put_file(first.path, "entries", "678");
	make_dir(d.path, "aside/999-replaced");
	make_dir(d.path, "aside/999-replaced-by-the-operator");

	ck_assert_int_eq(aside_list(d.path, &items, &count), OK);
	ck_assert_uint_eq(count, 3);
	ck_assert(items[0].reason == ASIDE_REPLACED && items[0].created == 999);
	ck_assert_int_eq(items[0].partition, ASIDE_ALL_PARTITIONS);
	ck_assert_str_eq(items[1].path, first.path);
	ck_assert(items[1].reason == ASIDE_DISCARDED && items[1].partition == 7);
	ck_assert_uint_eq(aside_size(&items[1]), 8);
	free(items);

	ck_assert_int_eq(aside_remove(&first), OK);
	ck_assert_int_eq(aside_remove(&first), OK);
	ck_assert_int_ne(access(first.path, F_OK), 0);
	ck_assert_uint_eq(count_items(d.path), 2);
	dir_remove(&d);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("aside");
	TCase *t = tcase_create("aside");

	tcase_add_test(t, items_are_listed_oldest_first_and_removed);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
