/* test_last_run.c: what a data directory knows after a start: how the last run has ended (R20), and
 * which entries were committed (R22). */
#include "replication/partition/last_run.h"
#include "storage/base/err.h"
#include "storage/base/workpool.h"
#include "storage/datadir/identity.h"
#include "storage/log/marks.h"

#include <check.h>
#include <glib.h>
#include <glib/gstdio.h>

static const char boot_a[] = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
static const char boot_b[] = "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb";
static char *dir;
static struct workpool *pool;

/* Run A has stopped cleanly, and only its partition 0 was verified. */
static void make_directory(void)
{
	dir = g_dir_make_tmp("last-run-XXXXXX", NULL);
	ck_assert_int_eq(workpool_open("test", 1, 1, &pool), OK);
	struct last_run *l = last_run_open(dir, 2, pool);

	ck_assert_int_eq(identity_begin(dir, boot_a), OK);
	last_run_stop(l, boot_a, (bool[]){ true, false });
	last_run_free(&l);
}

static void remove_directory(void)
{
	static const char *const names[] = { "boots", "verified", "marks" };

	workpool_close(&pool);
	for (size_t i = 0; i < G_N_ELEMENTS(names); i++) {
		char *path = g_build_filename(dir, names[i], NULL);

		(void)g_remove(path);
		g_free(path);
	}
	ck_assert_int_eq(g_rmdir(dir), 0);
	g_free(dir);
}

static enum replica_origin origin_of(uint16_t partition, const char *registered)
{
	struct last_run *l = last_run_open(dir, 2, pool);

	last_run_judge(l, registered);
	enum replica_origin origin = last_run_origin(l, (partition_id){ partition });

	last_run_free(&l);
	return origin;
}

START_TEST(a_clean_stop_vouches_for_what_was_verified_until_the_next_start)
{
	ck_assert_int_eq(origin_of(0, boot_a), ORIGIN_CLEAN_STOP);
	ck_assert_int_eq(origin_of(1, boot_a), ORIGIN_CRASH);
	ck_assert_int_eq(identity_begin(dir, boot_b), OK); /* perhaps by an earlier release */
	ck_assert_int_eq(origin_of(0, boot_a), ORIGIN_CRASH);
	ck_assert_int_eq(origin_of(0, boot_b), ORIGIN_CRASH);
}
END_TEST

START_TEST(a_damaged_record_vouches_for_nothing)
{
	char *path = g_build_filename(dir, "verified", NULL), *text = NULL;

	ck_assert(g_file_get_contents(path, &text, NULL, NULL));
	*strchr(text, '?') = '.';
	ck_assert(g_file_set_contents(path, text, -1, NULL));
	ck_assert_int_eq(origin_of(1, boot_a), ORIGIN_CRASH);
	ck_assert_int_eq(g_remove(path), 0);
	ck_assert_int_eq(origin_of(0, boot_a), ORIGIN_CRASH);
	g_free(text);
	g_free(path);
}
END_TEST

START_TEST(a_directory_stays_outdated_after_it_has_registered)
{
	ck_assert_int_eq(origin_of(0, boot_b), ORIGIN_OUTDATED);
	ck_assert_int_eq(origin_of(0, boot_a), ORIGIN_OUTDATED);
}
END_TEST

static void reopen(struct marks **m)
{
	char *path = g_build_filename(dir, "marks", NULL);

	if (*m != NULL)
		ck_assert_int_eq(marks_write(*m), OK);
	marks_close(m);
	ck_assert_int_eq(marks_open(path, 1, m), OK);
	g_free(path);
}

/* A mark without a hint has the bytes that earlier releases write. */
START_TEST(the_marks_keep_the_commit_index)
{
	const partition_id p = { 0 };
	struct marks *m = NULL;

	reopen(&m);
	marks_set(m, p, (struct log_pos){ { 5 }, 2 });
	reopen(&m);
	ck_assert(marks_get(m, p).seq.v == 5 && marks_committed(m, p).v == 0);
	marks_note_committed(m, p, (log_seq){ 7 });
	ck_assert(marks_catch_up(m));
	ck_assert(!marks_catch_up(m));
	reopen(&m);
	ck_assert(marks_get(m, p).seq.v == 5 && marks_committed(m, p).v == 5);
	marks_close(&m);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("last_run");
	TCase *c = tcase_create("last_run");

	tcase_add_checked_fixture(c, make_directory, remove_directory);
	tcase_set_timeout(c, 60);
	tcase_add_test(c, a_clean_stop_vouches_for_what_was_verified_until_the_next_start);
	tcase_add_test(c, a_damaged_record_vouches_for_nothing);
	tcase_add_test(c, a_directory_stays_outdated_after_it_has_registered);
	tcase_add_test(c, the_marks_keep_the_commit_index);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed != 0;
}
