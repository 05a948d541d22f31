/* test_kv_file.c: the verification of a store's files accepts what the stores write, and notices a
 * flipped bit in any byte of it. */
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/kv/journal_files.h"
#include "storage/kv/kv_file.h"
#include "storage/kv/kv_journal.h"
#include "storage/kv/kv_rocksdb.h"

#include <check.h>
#include <fcntl.h>
#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { EDGE_BYTES = 200, STRIDE = 97, LOG_HEADER_USED_BYTES = 64 };

static char dir[] = "/tmp/test_kv_file.XXXXXX";

static bool at_full_speed(void *data, size_t bytes)
{
	(void)data;
	(void)bytes;
	return true;
}

static int verify(const struct kv_file *f)
{
	return kv_file_verify(dir, f, (struct kv_pacer){ at_full_speed, NULL });
}

static void write_rows(struct kv *kv, enum kv_family family, unsigned count, size_t bytes)
{
	struct kv_batch *b = kv_batch_new(kv);
	char key[16], *value = g_malloc0(bytes);

	for (unsigned i = 0; i < count; i++) {
		(void)snprintf(key, sizeof(key), "key%08u", i);
		g_strlcpy(value, key, bytes);
		kv_batch_put(b, family, span_str(key), span_of(value, bytes));
	}
	kv_batch_delete_range(b, family, (struct kv_range){ span_str("a"), span_str("b") });
	ck_assert_int_eq(kv_write(kv, b, kv->is_log), OK);
	kv_batch_free(&b);
	g_free(value);
}

static void flip_bit(const struct kv_file *f, uint64_t offset)
{
	char *path = g_build_filename(dir, f->name, NULL);
	int fd = open(path, O_RDWR | O_CLOEXEC);
	uint8_t byte;

	ck_assert_int_eq(pread(fd, &byte, 1, (off_t)offset), 1);
	byte ^= (uint8_t)(1 << offset % 8);
	ck_assert_int_eq(pwrite(fd, &byte, 1, (off_t)offset), 1);
	close(fd);
	g_free(path);
}

/* Flips a bit in every byte near the ends of each file, and in some bytes in between. Returns the
 * kinds of the files as a set. */
static unsigned flip_all_files(struct kv *kv)
{
	struct kv_file *files;
	size_t count = kv_files(kv, &files);
	unsigned kinds = 0;

	for (const struct kv_file *f = files; f < files + count; f++) {
		kinds |= 1U << f->kind;
		ck_assert_msg(verify(f) == OK, "%s is intact", f->name);
		for (uint64_t at = 0; at < f->bytes; at++) {
			if ((at > EDGE_BYTES && at + EDGE_BYTES < f->bytes && at % STRIDE != 0) ||
			    (f->kind == KV_FILE_SEGMENT && at >= LOG_HEADER_USED_BYTES &&
			     at < JOURNAL_HEADER_BYTES))
				continue;
			flip_bit(f, at);
			ck_assert_msg(verify(f) == ERR_CORRUPT, "%s at %zu", f->name, (size_t)at);
			flip_bit(f, at);
		}
	}
	free(files);
	return kinds;
}

START_TEST(rocksdb_files)
{
	struct kv_rocksdb_options o = { .dir = dir, .cache_bytes = 1 << 20, .threads = 1 };
	struct buf why = { 0 };
	struct kv *kv;

	ck_assert_int_eq(kv_rocksdb_open(&o, &kv, &why), OK);
	write_rows(kv, KV_FLAGS, 800, 1000); /* enough blocks for a compressed index */
	write_rows(kv, KV_BODY, 3, 3000);
	ck_assert_int_eq(kv_flush(kv), OK);
	ck_assert_uint_eq(flip_all_files(kv),
			  1U << KV_FILE_TABLE | 1U << KV_FILE_BLOB | 1U << KV_FILE_MANIFEST);
	kv_close(&kv);
	buf_free(&why);
}
END_TEST

START_TEST(log_segments_and_their_renewal)
{
	struct kv_journal_options o = { .dir = dir };
	struct buf why = { 0 }, value = { 0 };
	struct kv_file *files;
	struct kv *kv;
	int rc;

	ck_assert_int_eq(kv_journal_open(&o, &kv, &why), OK);
	write_rows(kv, KV_LOG, 1, 50);
	write_rows(kv, KV_LOG, 20, 50);
	ck_assert_uint_eq(flip_all_files(kv), 1U << KV_FILE_SEGMENT);
	ck_assert_uint_eq(kv_files(kv, &files), 1);
	flip_bit(files, JOURNAL_HEADER_BYTES + 40); /* a row that has been overwritten */
	for (unsigned steps = 0; (rc = kv_renew(kv, (uint32_t)files->number)) == 1; steps++) {
		ck_assert_uint_lt(steps, 100);
		(void)kv_tidy(kv, _i == 1); /* as on a nearly full disk */
	}
	ck_assert_int_eq(rc, OK);
	g_autofree char *damaged = g_build_filename(dir, files->name, NULL);

	ck_assert_int_lt(access(damaged, F_OK), 0); /* A start would read its bad sectors. */
	kv_close(&kv);
	ck_assert_int_eq(kv_journal_open(&o, &kv, &why), OK);
	ck_assert_int_eq(kv_get(kv, NULL, KV_LOG, span_str("key00000019"), &value), OK);
	kv_close(&kv);
	free(files);
	buf_free(&value);
	buf_free(&why);
}
END_TEST

static void make_directory(void)
{
	memset(dir + sizeof(dir) - 7, 'X', 6);
	ck_assert_ptr_nonnull(mkdtemp(dir));
}

static void remove_directory(void)
{
	(void)file_remove_tree(dir);
}

int main(void)
{
	Suite *s = suite_create("kv_file");
	TCase *c = tcase_create("all");

	tcase_set_timeout(c, 300);
	tcase_add_checked_fixture(c, make_directory, remove_directory);
	tcase_add_test(c, rocksdb_files);
	tcase_add_loop_test(c, log_segments_and_their_renewal, 0, 2);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
