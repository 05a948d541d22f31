/* test_kv_erase.c: an erasure leaves no deleted row in any file, even if the store is rebuilt
 * meanwhile, and it does not end if it meets damage. */
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/kv/kv_rocksdb.h"
#include "storage/kv/rocks.h"

#include <check.h>
#include <fcntl.h>
#include <glib.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

static char parent[] = "/tmp/test_kv_erase.XXXXXX";
static char *dir;
static const char secret[] = "qzjxkvwpbgfy";

static struct kv *open_store(void)
{
	struct kv_rocksdb_options o = { .dir = dir, .cache_bytes = 1 << 20, .threads = 1 };
	struct buf why = { 0 };
	struct kv *kv;

	ck_assert_int_eq(kv_rocksdb_open(&o, &kv, &why), OK);
	buf_free(&why);
	return kv;
}

static void write_and_delete_secret(struct kv *kv)
{
	struct kv_batch *b = kv_batch_new(kv);

	kv_batch_put(b, KV_SMALL, span_str("deleted"), span_str(secret));
	kv_batch_put(b, KV_SMALL, span_str("kept"), span_str("mail"));
	ck_assert(kv_write(kv, b, false) == OK && kv_flush(kv) == OK);
	kv_batch_clear(b);
	kv_batch_delete(b, KV_SMALL, span_str("deleted"));
	ck_assert(kv_write(kv, b, false) == OK && kv_flush(kv) == OK);
	kv_batch_free(&b);
}

static bool has_secret(void)
{
	GDir *d = g_dir_open(dir, 0, NULL);
	bool found = false;

	for (const char *name; !found && (name = g_dir_read_name(d)) != NULL;) {
		char *path = g_build_filename(dir, name, NULL), *bytes = NULL;
		gsize length = 0;

		found = g_file_get_contents(path, &bytes, &length, NULL) &&
			memmem(bytes, length, secret, strlen(secret)) != NULL;
		g_free(bytes);
		g_free(path);
	}
	g_dir_close(d);
	return found;
}

static uint64_t blob_bytes(struct kv *kv)
{
	uint64_t bytes = 0;

	ck_assert(kv_figure(kv, "rocksdb.live-blob-file-size", &bytes));
	return bytes;
}

/* Puts or deletes the bodies from `from` up to `to`, which do not compress. */
static void write_bodies(struct kv *kv, uint8_t from, uint8_t to, bool exists)
{
	struct kv_batch *b = kv_batch_new(kv);
	guint32 body[1024];

	for (uint8_t n = from; n < to; n++) {
		uint8_t key[] = { 0, 1, n };

		for (size_t i = 0; i < G_N_ELEMENTS(body); i++)
			body[i] = g_random_int();
		if (exists)
			kv_batch_put(b, KV_BODY, span_of(key, 3), span_of(body, sizeof(body)));
		else
			kv_batch_delete(b, KV_BODY, span_of(key, 3));
	}
	ck_assert(kv_write(kv, b, false) == OK && kv_flush(kv) == OK);
	kv_batch_free(&b);
}

static void reclaim(struct kv *kv)
{
	struct kv_erasure e = { 0 };
	int rc;

	while ((rc = kv_rocksdb_reclaim(kv, &e, false)) != 0)
		ck_assert(rc > 0 || rc == ERR_BUSY);
	buf_free(&e.next);
}

START_TEST(reclaiming_copies_bodies_only_if_much_is_garbage)
{
	struct kv *kv = open_store();

	write_bodies(kv, 0, 100, true);
	uint64_t all = blob_bytes(kv);

	write_bodies(kv, 0, 10, false);
	reclaim(kv);
	ck_assert_uint_eq(blob_bytes(kv), all);
	write_bodies(kv, 10, 90, false);
	reclaim(kv);
	ck_assert_uint_gt(blob_bytes(kv), all / 11);
	ck_assert_uint_lt(blob_bytes(kv), all / 9);
	kv_close(&kv);
}
END_TEST

/* The erasure has just finished the secret's family, or has ended. */
START_TEST(a_rebuilt_store_is_erased_again)
{
	struct kv *kv = open_store(), *rebuilt;
	struct kv_erasure e = { 0 };
	struct buf value = { 0 };
	int rc = 1;

	write_and_delete_secret(kv);
	while (rc != 0 && (_i == 1 || e.family == KV_SMALL))
		ck_assert((rc = kv_erase(kv, &e)) >= 0 || rc == ERR_BUSY);
	ck_assert_int_eq(kv_create_beside(kv, &rebuilt), OK);
	write_and_delete_secret(rebuilt);
	ck_assert_int_eq(kv_erase(kv, &e), ERR_CORRUPT);
	ck_assert_int_eq(kv_replace(kv, &rebuilt), OK);
	uint32_t epoch = kv_epoch(kv);

	ck_assert_int_eq(kv_new_manifest(kv), OK);
	ck_assert_int_eq(kv_flush_since(kv, epoch), OK); /* so snapshots can continue */
	while (rocks_unburied() > 0)
		g_usleep(1000);
	kv_close(&kv);
	kv = open_store();
	ck_assert(has_secret());
	while ((rc = kv_erase(kv, &e)) != 0)
		ck_assert(rc > 0 || rc == ERR_BUSY);
	ck_assert_int_eq(kv_get(kv, NULL, KV_SMALL, span_str("kept"), &value), OK);

	/* An abandoned rebuild does not delay it any longer. */
	ck_assert_int_eq(kv_create_beside(kv, &rebuilt), OK);
	kv_close(&rebuilt);
	ck_assert_int_eq(kv_erase(kv, &e), 0);
	kv_close(&kv);
	ck_assert(!has_secret());
	buf_free(&e.next);
	buf_free(&value);
}
END_TEST

static _Atomic bool closing_hangs;

void __real_rocksdb_close(rocksdb_t *db);
void __wrap_rocksdb_close(rocksdb_t *db);

void __wrap_rocksdb_close(rocksdb_t *db)
{
	while (atomic_load(&closing_hangs))
		g_usleep(1000);
	__real_rocksdb_close(db);
}

/* An erasure waits for the directory of a replaced store. */
START_TEST(a_replaced_store_that_cannot_close_loses_its_files)
{
	struct kv *kv = open_store(), *rebuilt;
	char *away = g_strconcat(dir, ".gone-1", NULL);

	ck_assert_int_eq(kv_create_beside(kv, &rebuilt), OK);
	atomic_store(&closing_hangs, true);
	ck_assert_int_eq(kv_replace(kv, &rebuilt), OK);
	ck_assert(g_file_test(away, G_FILE_TEST_EXISTS) || rocks_undeleted() == 0);
	while (rocks_undeleted() > 0)
		g_usleep(1000);
	ck_assert(!g_file_test(away, G_FILE_TEST_EXISTS));
	ck_assert_uint_eq(rocks_unburied(), 1);
	atomic_store(&closing_hangs, false);
	while (rocks_unburied() > 0)
		g_usleep(1000);
	kv_close(&kv);
	g_free(away);
}
END_TEST

/* Flips a bit in each file with this suffix. */
static void flip_bits(const char *suffix, size_t offset)
{
	GDir *d = g_dir_open(dir, 0, NULL);

	for (const char *name; (name = g_dir_read_name(d)) != NULL;) {
		char *path = g_build_filename(dir, name, NULL), byte;
		int fd = g_str_has_suffix(name, suffix) ? open(path, O_RDWR | O_CLOEXEC) : -1;

		if (fd >= 0) {
			ck_assert_int_eq(pread(fd, &byte, 1, (off_t)offset), 1);
			byte ^= 1;
			ck_assert_int_eq(pwrite(fd, &byte, 1, (off_t)offset), 1);
			close(fd);
		}
		g_free(path);
	}
	g_dir_close(d);
}

/* The body is intact again when its bit is, so the erasure has neither dropped nor copied it. */
START_TEST(a_damaged_body_stops_the_erasure)
{
	struct kv *kv = open_store();
	struct kv_batch *b = kv_batch_new(kv);
	struct kv_erasure e = { 0 };
	struct buf value = { 0 };
	uint32_t body[1000];
	int rc;

	for (size_t i = 0; i < G_N_ELEMENTS(body); i++)
		body[i] = g_random_int();
	kv_batch_put(b, KV_BODY, span_str("kept"), span_of(body, sizeof(body)));
	kv_batch_put(b, KV_BODY, span_str("removed"), span_of(body, sizeof(body)));
	ck_assert(kv_write(kv, b, false) == OK && kv_flush(kv) == OK);
	kv_batch_clear(b);
	kv_batch_delete(b, KV_BODY, span_str("removed"));
	ck_assert_int_eq(kv_write(kv, b, false), OK);
	kv_batch_free(&b);
	flip_bits(".blob", 1000);
	while ((rc = kv_erase(kv, &e)) != 0 && kv_must_reopen(kv) == OK)
		continue;
	ck_assert_int_ne(rc, 0);
	ck_assert_int_eq(kv_must_reopen(kv), ERR_CORRUPT);
	flip_bits(".blob", 1000);
	ck_assert_int_eq(kv_get(kv, NULL, KV_BODY, span_str("kept"), &value), OK);
	ck_assert(span_eq(buf_span(&value), span_of(body, sizeof(body))));
	kv_close(&kv);
	buf_free(&e.next);
	buf_free(&value);
}
END_TEST

static void set_up(void)
{
	atomic_store(&closing_hangs, false);
	memset(parent + sizeof(parent) - 7, 'X', 6);
	ck_assert_ptr_nonnull(mkdtemp(parent));
	dir = g_build_filename(parent, "state", NULL);
}

static void tear_down(void)
{
	(void)file_remove_tree(parent);
	g_free(dir);
}

int main(void)
{
	Suite *s = suite_create("kv_erase");
	TCase *c = tcase_create("all");

	tcase_set_timeout(c, 300);
	tcase_add_checked_fixture(c, set_up, tear_down);
	tcase_add_loop_test(c, a_rebuilt_store_is_erased_again, 0, 2);
	tcase_add_test(c, a_replaced_store_that_cannot_close_loses_its_files);
	tcase_add_test(c, reclaiming_copies_bodies_only_if_much_is_garbage);
	tcase_add_test(c, a_damaged_body_stops_the_erasure);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
