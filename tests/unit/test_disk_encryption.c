/* Which stacks of block devices count as encrypted, in a directory tree like that of sysfs. */
#include "server/status/disk_encryption.h"

#include <check.h>
#include <ftw.h>
#include <glib.h>
#include <stdio.h>
#include <unistd.h>

static void put_file(const char *path, const char *text)
{
	char *directory = g_path_get_dirname(path);

	ck_assert_int_eq(g_mkdir_with_parents(directory, 0700), 0);
	ck_assert(g_file_set_contents(path, text, -1, NULL));
	g_free(directory);
}

static void stack(const char *upper, const char *lower)
{
	char *link = g_strdup_printf("%s/slaves/%s", upper, lower);
	char *directory = g_path_get_dirname(link), *target = g_strconcat("../../", lower, NULL);

	ck_assert_int_eq(g_mkdir_with_parents(directory, 0700), 0);
	ck_assert_int_eq(symlink(target, link), 0);
	g_free(target);
	g_free(directory);
	g_free(link);
}

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *walk)
{
	(void)st;
	(void)kind;
	(void)walk;
	return remove(path);
}

START_TEST(every_path_to_a_disk_must_pass_dm_crypt)
{
	static const char *const encrypted[] = { "luks", "plain", "lvm", "raid", "raid/raidp1" };
	static const char *const others[] = { "sda",   "sda/sda1", "verity", "integrity",
					      "mixed", "cycle",    "missing" };
	char *root = g_dir_make_tmp("sysfs-XXXXXX", NULL);

	ck_assert_int_eq(chdir(root), 0);
	put_file("sda/sda1/partition", "1\n");
	put_file("luks/dm/uuid", "CRYPT-LUKS2-0123-tidemark\n");
	put_file("plain/dm/uuid", "CRYPT-PLAIN-swap\n");
	put_file("verity/dm/uuid", "CRYPT-VERITY-0123-usr\n");
	put_file("integrity/dm/uuid", "CRYPT-INTEGRITY-data\n");
	put_file("lvm/dm/uuid", "LVM-0123\n");
	put_file("raid/raidp1/partition", "1\n");
	stack("luks", "sda");
	stack("verity", "sda");
	stack("lvm", "luks");
	stack("raid", "lvm");
	stack("raid", "plain");
	stack("mixed", "luks");
	stack("mixed", "sda");
	stack("cycle", "cycle");
	for (size_t i = 0; i < G_N_ELEMENTS(encrypted); i++)
		ck_assert_msg(disk_device_is_encrypted(encrypted[i]), "%s", encrypted[i]);
	for (size_t i = 0; i < G_N_ELEMENTS(others); i++)
		ck_assert_msg(!disk_device_is_encrypted(others[i]), "%s", others[i]);
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread */
	ck_assert_int_eq(nftw(root, remove_entry, 16, FTW_DEPTH | FTW_PHYS), 0);
	g_free(root);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("disk_encryption");
	TCase *tc = tcase_create("all");

	tcase_add_test(tc, every_path_to_a_disk_must_pass_dm_crypt);
	suite_add_tcase(s, tc);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
