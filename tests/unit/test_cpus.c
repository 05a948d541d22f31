/* The number of usable cores follows the CPU affinity and the quotas of cgroups. */
#include "storage/base/cpus.h"

#include <check.h>
#include <ftw.h>
#include <glib.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>

static const struct {
	const char *cgroups;
	const char *files[3][2]; /* below /sys/fs/cgroup */
	unsigned cores;
} cases[] = {
	{ "0::/\n", { { "cpu.max", "100000 100000\n" } }, 1 },
	{ "0::/\n", { { "cpu.max", "max 100000\n" } }, UINT_MAX },
	{ "0::/\n", { { "cpu.max", "100000\n" } }, UINT_MAX },
	{ "0::/a\n", { { "a/cpu.max", "1000 100000\n" } }, 1 },
	{ "0::/a/b:c\n",
	  { { "a/b:c/cpu.max", "800000 100000\n" }, { "a/cpu.max", "250000 100000\n" } },
	  3 },
	{ "4:cpuset:/x\n3:cpu,cpuacct:/docker/1\n0::/\n",
	  { { "cpu/cpu.cfs_quota_us", "200000\n" }, { "cpu/cpu.cfs_period_us", "100000\n" } },
	  2 },
	{ "3:cpu:/\n",
	  { { "cpu/cpu.cfs_quota_us", "-1\n" }, { "cpu/cpu.cfs_period_us", "100000\n" } },
	  UINT_MAX },
	{ "nonsense\n", { { NULL } }, UINT_MAX },
};

static void write_file(const char *root, const char *below, const char *name, const char *text)
{
	char *path = g_build_filename(root, below, name, NULL);
	char *dir = g_path_get_dirname(path);

	ck_assert_int_eq(g_mkdir_with_parents(dir, 0700), 0);
	ck_assert(g_file_set_contents_full(path, text, -1, G_FILE_SET_CONTENTS_NONE, 0600, NULL));
	g_free(dir);
	g_free(path);
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *walk)
{
	(void)st;
	(void)type;
	(void)walk;
	return remove(path);
}

START_TEST(the_lowest_quota_applies)
{
	char *root = g_dir_make_tmp("tidemark-cpus-XXXXXX", NULL);

	write_file(root, "proc/self", "cgroup", cases[_i].cgroups);
	for (size_t i = 0; cases[_i].files[i][0] != NULL; i++)
		write_file(root, "sys/fs/cgroup", cases[_i].files[i][0], cases[_i].files[i][1]);
	ck_assert_uint_eq(cpus_quota(root), cases[_i].cores);
	/* NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread */
	ck_assert_int_eq(nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
	g_free(root);
}
END_TEST

START_TEST(the_affinity_applies)
{
	cpu_set_t one;

	CPU_ZERO(&one);
	CPU_SET((size_t)sched_getcpu(), &one);
	ck_assert_int_eq(sched_setaffinity(0, sizeof(one), &one), 0);
	ck_assert_uint_eq(cpus_allowed(), 1);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("cpus");
	TCase *t = tcase_create("cpus");

	tcase_set_timeout(t, 60);
	tcase_add_loop_test(t, the_lowest_quota_applies, 0, G_N_ELEMENTS(cases));
	tcase_add_test(t, the_affinity_applies);
	suite_add_tcase(s, t);

	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
