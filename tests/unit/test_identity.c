/* test_identity.c: who a node is: made once, read again, and never another. */
#include "storage/base/err.h"
#include "storage/datadir/identity.h"
#include "storage/pack/pack_format.h"

#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CLUSTER "5f0c9fd0-3e6f-4c38-bb0e-2f8f4e7d0b01"

static char dir[64], file[96];
static struct buf why;

static void setup(void)
{
	snprintf(dir, sizeof(dir), "/tmp/test_identity.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	snprintf(file, sizeof(file), "%s/node", dir);
}

static void teardown(void)
{
	char boots[96];

	snprintf(boots, sizeof(boots), "%s/boots", dir);
	unlink(boots);
	unlink(file);
	rmdir(dir);
	buf_free(&why);
}

static void write_file(const char *text)
{
	int fd = open(file, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	ck_assert_int_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
	close(fd);
}

static struct db_identity identity_of(uint32_t node)
{
	struct db_identity id = { .cluster = CLUSTER, .node = node, .partitions = 16 };

	return id;
}

START_TEST(alone_it_makes_itself)
{
	struct db_identity a, b;

	ck_assert_int_eq(identity_open(dir, 0, &a, &why), ERR_NOT_FOUND);
	ck_assert_int_eq(identity_open(dir, 8, &a, &why), OK);
	ck_assert_int_eq(identity_open(dir, 9, &b, &why), OK);
	ck_assert_str_eq(a.cluster, b.cluster);
	ck_assert_uint_eq(b.partitions, 8);
	ck_assert_uint_eq(b.node, 1);
	ck_assert(!b.clustered);
	ck_assert_str_ne(a.boot, b.boot);
}
END_TEST

START_TEST(one_of_several_stays_that)
{
	struct db_identity id = identity_of(7), other = identity_of(8), got;

	ck_assert_int_eq(identity_join(dir, &id, &why), OK);
	ck_assert_int_eq(identity_join(dir, &id, &why), OK);
	ck_assert_int_eq(identity_open(dir, 99, &got, &why), OK);
	ck_assert(got.clustered);
	ck_assert_str_eq(got.cluster, CLUSTER);
	ck_assert_uint_eq(got.node, 7);
	ck_assert_uint_eq(got.partitions, 16);
	ck_assert_int_eq(identity_join(dir, &other, &why), ERR_EXISTS);
	other = identity_of(7);
	other.partitions = 17;
	ck_assert_int_eq(identity_join(dir, &other, &why), ERR_EXISTS);
	other = identity_of(7);
	other.cluster[0] = '6';
	ck_assert_int_eq(identity_join(dir, &other, &why), ERR_EXISTS);
}
END_TEST

START_TEST(a_node_alone_joins_nothing)
{
	struct db_identity id, got;

	ck_assert_int_eq(identity_open(dir, 8, &got, &why), OK);
	id = got;
	ck_assert_int_eq(identity_join(dir, &id, &why), ERR_EXISTS);
}
END_TEST

START_TEST(a_node_alone_becomes_the_first_of_several)
{
	struct db_identity id, other;

	ck_assert_int_eq(identity_open(dir, 8, &id, &why), OK);
	other = id;
	other.cluster[0] = id.cluster[0] == '1' ? '2' : '1';
	ck_assert_int_eq(identity_found(dir, &other, &why), ERR_EXISTS);
	other = id;
	other.partitions = 9;
	ck_assert_int_eq(identity_found(dir, &other, &why), ERR_EXISTS);
	ck_assert_int_eq(identity_found(dir, &id, &why), OK);
	ck_assert_int_eq(identity_found(dir, &id, &why), OK); /* it was interrupted */
	ck_assert_int_eq(identity_open(dir, 0, &other, &why), OK);
	ck_assert(other.clustered);
	ck_assert_int_eq(identity_begin(dir, other.boot), OK);
	ck_assert_int_eq(identity_found(dir, &id, &why), ERR_EXISTS);
	ck_assert_int_eq(identity_join(dir, &id, &why), OK);
}
END_TEST

START_TEST(one_of_several_may_leave_them)
{
	struct db_identity id = identity_of(3), now;
	char packs_before[PACK_OBJECT_NAME_BYTES], packs_now[PACK_OBJECT_NAME_BYTES];

	ck_assert_int_eq(identity_join(dir, &id, &why), OK);
	ck_assert_int_eq(identity_begin(dir, "0123456789abcdef0123456789abcdef"), OK);
	ck_assert_int_eq(identity_leave(dir, &id, &why), OK);
	ck_assert_int_eq(identity_open(dir, 0, &now, &why), OK);
	ck_assert(!now.clustered);
	ck_assert_uint_eq(now.partitions, id.partitions);
	ck_assert_str_ne(now.cluster, id.cluster);
	pack_object_prefix(packs_before, id.cluster, (partition_id){ 0 });
	pack_object_prefix(packs_now, now.cluster, (partition_id){ 0 });
	ck_assert_str_eq(packs_now, packs_before);
	ck_assert(!identity_ran_as(dir, "0123456789abcdef0123456789abcdef"));
	ck_assert_int_eq(identity_found(dir, &now, &why), OK); /* the first of others */
}
END_TEST

START_TEST(data_without_an_identity_is_nobodys)
{
	struct db_identity id = identity_of(7);
	char log[96];

	snprintf(log, sizeof(log), "%s/log", dir);
	ck_assert_int_eq(mkdir(log, 0700), 0);
	ck_assert_int_eq(identity_join(dir, &id, &why), ERR_EXISTS);
	rmdir(log);
	ck_assert_int_eq(identity_join(dir, &id, &why), OK);
}
END_TEST

static void boot_of(unsigned i, char ret[static BOOT_BYTES])
{
	snprintf(ret, BOOT_BYTES, "%032x", i);
}

START_TEST(it_knows_what_it_ran_as)
{
	char boot[BOOT_BYTES];

	boot_of(1, boot);
	ck_assert(!identity_ran_as(dir, boot));
	for (unsigned i = 1; i <= BOOTS_KEPT + 2; i++) {
		boot_of(i, boot);
		ck_assert_int_eq(identity_begin(dir, boot), OK);
		ck_assert(identity_ran_as(dir, boot));
	}
	for (unsigned i = 2; i <= BOOTS_KEPT + 3; i++) {
		boot_of(i, boot);
		ck_assert(identity_ran_as(dir, boot) == (i > 3 && i < BOOTS_KEPT + 3));
	}
	ck_assert(!identity_ran_as(dir, "0"));
	ck_assert(!identity_ran_as(dir, ""));
}
END_TEST

/* However often it starts while the coordinator is away: it stands there as what it was before. */
START_TEST(it_knows_for_ever_what_it_was_registered_as)
{
	char boot[BOOT_BYTES], text[BOOTS_MAX_BYTES];

	for (unsigned i = 1; i <= 3 * BOOTS_KEPT; i++) {
		boot_of(i, boot);
		ck_assert_int_eq(identity_begin(dir, boot), OK);
		if (i <= 5)
			ck_assert_int_eq(identity_registered(dir, boot), OK);
	}
	ck_assert(identity_ran_as(dir, boot));
	boot_of(5, boot);
	ck_assert(identity_ran_as(dir, boot));
	boot_of(4, boot);
	ck_assert(!identity_ran_as(dir, boot));
	ck_assert_int_eq(identity_boots(dir, text), OK);
	ck_assert_uint_eq(strlen(text), BOOTS_KEPT * BOOT_BYTES);
	boot_of(3 * BOOTS_KEPT, boot);
	ck_assert_int_eq(identity_registered(dir, boot), OK);
	ck_assert_int_eq(identity_boots(dir, text), OK);
	ck_assert_uint_eq(strlen(text), BOOTS_KEPT * BOOT_BYTES);
	ck_assert(strncmp(text, boot, strlen(boot)) == 0);
	boot_of(5, boot);
	ck_assert(strcmp(text + strlen(text) - BOOT_BYTES, boot) > 0);
}
END_TEST

START_TEST(a_directory_is_made)
{
	struct db_identity id = identity_of(7);

	rmdir(dir);
	ck_assert_int_eq(identity_join(dir, &id, &why), OK);
	ck_assert_int_eq(identity_open(dir, 0, &id, &why), OK);
	unlink(file);
	rmdir(dir);
	strcat(dir, "/none");
	ck_assert_int_eq(identity_join(dir, &id, &why), ERR_IO);
}
END_TEST

START_TEST(other_files_are_refused)
{
	static const char *const texts[] = {
		"",
		"format 3\ncluster " CLUSTER "\nnode 1\npartitions 2\n",
		"format 0\ncluster " CLUSTER "\nnode 1\npartitions 2\n",
		"format 2\ncluster " CLUSTER "\nnode 0\npartitions 2\n",
		"format 2\ncluster " CLUSTER "\nnode 1\npartitions 0\n",
		"format 2\ncluster " CLUSTER "\nnode 1\npartitions 65535\n",
		"format 2\ncluster x\nnode 1\npartitions 2\n",
		"format 2\ncluster " CLUSTER "\nnode 1\npartitions 2\nmore\n",
		"format 1\ncluster " CLUSTER "\nnode 1\npartitions 2\nprotocol 999\n",
		"format 1\ncluster " CLUSTER "\nnode 1\npartitions 2\nprotocol 6\nmore\n",
	};
	struct db_identity id = identity_of(1);

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
		write_file(texts[i]);
		ck_assert_int_eq(identity_open(dir, 2, &id, &why), ERR_BAD_INPUT);
		id = identity_of(1);
		ck_assert_int_eq(identity_join(dir, &id, &why), ERR_BAD_INPUT);
	}
}
END_TEST

int main(void)
{
	Suite *s = suite_create("identity");
	TCase *c = tcase_create("identity");
	SRunner *r = srunner_create(s);

	tcase_add_checked_fixture(c, setup, teardown);
	tcase_add_test(c, alone_it_makes_itself);
	tcase_add_test(c, one_of_several_stays_that);
	tcase_add_test(c, a_node_alone_joins_nothing);
	tcase_add_test(c, it_knows_what_it_ran_as);
	tcase_add_test(c, it_knows_for_ever_what_it_was_registered_as);
	tcase_add_test(c, a_node_alone_becomes_the_first_of_several);
	tcase_add_test(c, one_of_several_may_leave_them);
	tcase_add_test(c, data_without_an_identity_is_nobodys);
	tcase_add_test(c, a_directory_is_made);
	tcase_add_test(c, other_files_are_refused);
	suite_add_tcase(s, c);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
