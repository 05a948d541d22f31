/* RocksDB as kv.h wants it: bodies that are deleted give their room back. */
#include "tests/unit/storage_fixture.h"

#include "storage/base/clock.h"

#include <dirent.h>
#include <stdlib.h>
#include <sys/statvfs.h>

enum { BODIES = 2000, BODY_BYTES = 48 << 10, FLUSH_EACH = 250, WAIT_MILLISECONDS = 120 * 1000 };

static uint64_t free_mib = 1 << 20; /* as the file system says */

int fstatvfs(int fd, struct statvfs *ret)
{
	(void)fd;
	*ret = (struct statvfs){ .f_frsize = 1 << 20, .f_bavail = free_mib };
	return 0;
}

static struct span key_of(uint32_t i, char at[8])
{
	snprintf(at, 8, "b%06u", i);
	return span_of(at, 7);
}

/* Nothing that could be compressed. */
static struct span body_of(uint32_t i, uint64_t *at)
{
	uint64_t x = i + 1;

	for (size_t k = 0; k < BODY_BYTES / sizeof(*at); k++) {
		x ^= x << 13;
		x ^= x >> 7;
		x ^= x << 17;
		at[k] = x;
	}
	return span_of(at, BODY_BYTES);
}

static void change_one(struct kv *kv, struct kv_batch *b, uint32_t i, uint64_t *body)
{
	char key[8];

	kv_batch_clear(b);
	if (body != NULL)
		kv_batch_put(b, KV_BODY, key_of(i, key), body_of(i, body));
	else
		kv_batch_delete(b, KV_BODY, key_of(i, key));
	ck_assert_int_eq(kv_write(kv, b, false), OK);
	if (i % FLUSH_EACH == FLUSH_EACH - 1)
		ck_assert_int_eq(kv_flush(kv), OK);
}

static uint64_t figure(struct kv *kv, const char *name)
{
	uint64_t n = 0;

	ck_assert(kv_figure(kv, name, &n));
	return n;
}

/* Life goes on: new mail makes compactions, and they find what is garbage. On a full disk there is
 * no new mail. */
START_TEST(deleted_bodies_give_their_room_back)
{
	bool hurry = _i == 1;
	struct fixture_dir d = dir_make();
	struct kv *kv = kv_make(&d, false);
	struct kv_batch *b = kv_batch_new(kv);
	uint64_t *body = malloc(BODY_BYTES);
	struct buf found = { 0 };
	char key[8];

	for (uint32_t i = 0; i < BODIES; i++)
		change_one(kv, b, i, body);
	uint64_t full = figure(kv, "rocksdb.total-blob-file-size");
	ck_assert_uint_ge(full, (uint64_t)BODIES * BODY_BYTES);
	for (uint32_t i = 0; i < BODIES; i++)
		if (i % 4 != 0)
			change_one(kv, b, i, NULL);

	uint64_t deadline = clock_boot_ms() + WAIT_MILLISECONDS;
	for (uint32_t i = BODIES; figure(kv, "rocksdb.total-blob-file-size") > full / 2; i++) {
		ck_assert_uint_lt(clock_boot_ms(), deadline);
		kv_tidy(kv, hurry);
		if (hurry)
			continue;
		change_one(kv, b, i, body);
		ck_assert_int_eq(kv_flush(kv), OK);
	}
	for (uint32_t i = 0; i < BODIES; i += 4) {
		ck_assert_int_eq(kv_get(kv, NULL, KV_BODY, key_of(i, key), &found), OK);
		ck_assert_uint_eq(found.bytes, BODY_BYTES);
		ck_assert_mem_eq(found.at, body_of(i, body).at, BODY_BYTES);
	}
	buf_free(&found);
	free(body);
	kv_batch_free(&b);
	kv_close(&kv);
	dir_remove(&d);
}
END_TEST

static unsigned long newest_blob_file(const struct fixture_dir *d)
{
	unsigned long newest = 0;
	char path[128];

	snprintf(path, sizeof(path), "%s/state", d->path);
	DIR *dir = opendir(path);
	ck_assert_ptr_nonnull(dir);
	for (struct dirent *e; (e = readdir(dir)) != NULL;)
		if (strstr(e->d_name, ".blob") != NULL && strtoul(e->d_name, NULL, 10) > newest)
			newest = strtoul(e->d_name, NULL, 10);
	closedir(dir);
	return newest;
}

static struct span key_among_others(uint32_t i, char at[8])
{
	struct span key = key_of(i, at);

	at[0] = (char)('b' + i % 16);
	return key;
}

/* Each n-th, and RocksDB knows how much that is. */
static void delete_each(struct kv *kv, struct kv_batch *b, uint32_t n)
{
	char key[8];

	kv_batch_clear(b);
	for (uint32_t i = 0; i < BODIES; i += n)
		kv_batch_delete(b, KV_BODY, key_among_others(i, key));
	ck_assert_int_eq(kv_write(kv, b, false), OK);
	ck_assert_int_eq(kv_compact(kv, KV_BODY, (struct kv_range){ span_str("b"), span_str("z") }),
			 OK);
}

/* The bodies of many partitions stand in each file. There is room to copy two of eight. */
START_TEST(no_more_is_copied_than_has_a_place)
{
	struct fixture_dir d = dir_make();
	struct kv *kv = kv_make(&d, false);
	struct kv_batch *b = kv_batch_new(kv);
	uint64_t *body = malloc(BODY_BYTES);
	char key[8], path[128];

	for (uint32_t i = 0; i < BODIES; i++) {
		kv_batch_clear(b);
		kv_batch_put(b, KV_BODY, key_among_others(i, key), body_of(i, body));
		ck_assert_int_eq(kv_write(kv, b, false), OK);
		if (i % FLUSH_EACH == FLUSH_EACH - 1)
			ck_assert_int_eq(kv_flush(kv), OK);
	}
	snprintf(path, sizeof(path), "%s/state/%06lu.blob", d.path, newest_blob_file(&d));
	delete_each(kv, b, 6);
	uint64_t before = figure(kv, "rocksdb.live-blob-file-size");

	free_mib = 10;
	ck_assert_uint_eq(kv_tidy(kv, true), UINT64_MAX); /* the reserve would do */
	free_mib = 60;
	for (int i = 0; i < 100; i++)
		ck_assert_uint_ne(kv_tidy(kv, true), UINT64_MAX);
	free_mib = 1 << 20;
	ck_assert_uint_lt(figure(kv, "rocksdb.live-blob-file-size"), before);
	ck_assert_int_eq(access(path, F_OK), 0);

	/* What was copied stands in files for which the reserve is enough again. */
	delete_each(kv, b, 8);
	for (int i = 0; i < 100; i++)
		(void)kv_tidy(kv, true);
	ck_assert_int_lt(access(path, F_OK), 0);
	delete_each(kv, b, 5);
	free_mib = 1;
	ck_assert_uint_eq(kv_tidy(kv, true), UINT64_MAX);
	free_mib = 1 << 20;
	free(body);
	kv_batch_free(&b);
	kv_close(&kv);
	dir_remove(&d);
}
END_TEST

/* Each flush makes a file. Nothing is deleted, and room is scarce for ever. */
START_TEST(files_stay_few_on_a_small_disk)
{
	enum { FLUSHES = 1100, SMALL_BYTES = 10 << 10 };
	struct fixture_dir d = dir_make();
	struct kv *kv = kv_make(&d, false);
	struct kv_batch *b = kv_batch_new(kv);
	uint64_t body[BODY_BYTES / 8];
	char key[8];

	for (uint32_t i = 0; i < FLUSHES; i++) {
		kv_batch_clear(b);
		kv_batch_put(b, KV_BODY, key_of(i, key), span_of(body_of(i, body).at, SMALL_BYTES));
		ck_assert_int_eq(kv_write(kv, b, false), OK);
		ck_assert_int_eq(kv_flush(kv), OK);
		(void)kv_tidy(kv, true);
	}
	ck_assert_uint_lt(figure(kv, "rocksdb.num-blob-files"), FLUSHES / 2);
	kv_batch_free(&b);
	kv_close(&kv);
	dir_remove(&d);
}
END_TEST

static int right_value(void *data, size_t i, struct span value)
{
	ck_assert_uint_eq(value.bytes, 7);
	++*(size_t *)data;
	(void)i;
	return OK;
}

/* After a start most files are not open yet, and RocksDB knows nothing of what they hold. */
START_TEST(a_deleted_range_leaves_the_disk)
{
	struct fixture_dir d = dir_make();
	struct kv *kv = kv_make(&d, false);
	struct kv_batch *b = kv_batch_new(kv);
	struct kv_range all = { span_str("b"), span_str("c") };
	uint64_t body[BODY_BYTES / 8];
	char key[8];

	for (uint32_t i = 0; i < 50; i++)
		kv_batch_put(b, KV_MESSAGE, key_of(i, key), body_of(i, body));
	ck_assert_int_eq(kv_write(kv, b, false), OK);
	ck_assert_int_eq(kv_flush(kv), OK);
	uint64_t before = figure(kv, "rocksdb.live-sst-files-size");
	ck_assert_uint_ge(before, 50 * BODY_BYTES);
	kv_batch_clear(b);
	kv_batch_delete_range(b, KV_MESSAGE, all);
	ck_assert_int_eq(kv_write(kv, b, false), OK);
	ck_assert_int_eq(kv_compact(kv, KV_MESSAGE, all), OK);
	ck_assert_uint_lt(figure(kv, "rocksdb.live-sst-files-size"), before / 10);
	kv_batch_free(&b);
	kv_close(&kv);
	dir_remove(&d);
}
END_TEST

START_TEST(what_is_not_in_memory_is_not_made_up)
{
	enum { FILES = 40 };
	struct fixture_dir d = dir_make();
	struct kv *kv = kv_make(&d, false);
	struct kv_batch *b = kv_batch_new(kv);
	struct buf found = { 0 };
	char key[8];

	for (uint32_t i = 0; i < FILES; i++)
		for (int f = KV_SMALL; f <= KV_BODY; f++) {
			kv_batch_clear(b);
			kv_batch_put(b, (enum kv_family)f, key_of(i, key), key_of(i, key));
			ck_assert_int_eq(kv_write(kv, b, false), OK);
			ck_assert_int_eq(kv_flush(kv), OK);
		}
	kv_batch_free(&b);
	kv_close(&kv);
	kv = kv_make(&d, false);
	for (int twice = 0; twice < 2; twice++)
		for (uint32_t i = 0; i < FILES; i++)
			for (int f = KV_SMALL; f <= KV_BODY; f++) {
				enum kv_family family = (enum kv_family)f;
				struct span k = key_of(i, key);
				size_t many = 0;
				int one = kv_get_tier(kv, KV_MEMORY, family, k, &found), rc;

				ck_assert(one == ERR_WOULD_WAIT ||
					  (one == OK && span_eq(buf_span(&found), k)));
				rc = kv_get_many(kv, KV_MEMORY, family, &k, 1, right_value, &many);
				ck_assert_int_eq(rc, one); /* nor does it look at the disk */
				ck_assert_uint_eq(many, rc == OK);
				ck_assert_int_eq(kv_get(kv, NULL, family, k, &found), OK);
				if (twice > 0)
					ck_assert_int_eq(rc, OK);
			}
	ck_assert(!kv_is_unreadable(kv));
	buf_free(&found);
	kv_close(&kv);
	dir_remove(&d);
}
END_TEST

/* ---- rows that stand near each other ---- */

enum { NEAR_ROWS = 2000 };

struct met {
	const struct span *keys;
	uint32_t times[NEAR_ROWS];
};

static int meet(void *data, size_t i, struct span value)
{
	struct met *m = data;

	ck_assert(span_eq(m->keys[i], value));
	m->times[i]++;
	return OK;
}

/* Each row is its own key; every seventh is missing. Some are asked for, some of them twice: up to
 * one of `step`, in a row or far from each other. */
static void ask_near(struct kv *kv, enum kv_family f, uint32_t step)
{
	char memory[NEAR_ROWS][8];
	struct span keys[NEAR_ROWS];
	struct met m = { .keys = keys };
	size_t count = 0;

	for (uint32_t i = 0; i < NEAR_ROWS; i += 1 + (uint32_t)rand() % step) {
		keys[count] = key_of(i, memory[count]);
		count++;
		if (i % 5 == 0 && count < NEAR_ROWS) {
			keys[count] = keys[count - 1];
			count++;
		}
		if (count >= NEAR_ROWS - 1)
			break;
	}
	ck_assert_int_eq(kv_get_near(kv, f, keys, count, meet, &m), OK);
	for (size_t i = 0; i < count; i++)
		ck_assert_uint_eq(m.times[i], strtoul(keys[i].at + 1, NULL, 10) % 7 != 0);
}

START_TEST(near_rows_are_found_as_others)
{
	static const enum kv_family families[] = { KV_MESSAGE, KV_BODY };
	struct fixture_dir d = dir_make();
	struct kv *kv = kv_make(&d, false);
	struct kv_batch *b = kv_batch_new(kv);
	char memory[8];

	for (uint32_t i = 0; i < NEAR_ROWS; i++) {
		struct span key = key_of(i, memory);

		for (unsigned f = 0; f < 2 && i % 7 != 0; f++)
			kv_batch_put(b, families[f], key, key);
	}
	ck_assert_int_eq(kv_write(kv, b, false), OK);
	for (uint32_t step = 1; step <= 1000; step *= 10)
		for (unsigned f = 0; f < 2; f++)
			ask_near(kv, families[f], step);
	ck_assert_int_eq(kv_get_near(kv, KV_MESSAGE, NULL, 0, meet, NULL), OK);
	kv_batch_free(&b);
	kv_close(&kv);
	dir_remove(&d);
}
END_TEST

START_TEST(the_shared_cache_counts_once)
{
	struct fixture_dir d = dir_make();
	struct kv *kv = kv_make(&d, false);

	ck_assert_uint_eq(figure(kv, "rocksdb.block-cache-capacity"), 1 << 20);
	kv_close(&kv);
	dir_remove(&d);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("kv_rocksdb");
	TCase *t = tcase_create("room");

	tcase_set_timeout(t, 300);
	tcase_add_loop_test(t, deleted_bodies_give_their_room_back, 0, 2);
	tcase_add_test(t, no_more_is_copied_than_has_a_place);
	if (getenv("TIDEMARK_LONG") != NULL) /* it flushes a thousand times */
		tcase_add_test(t, files_stay_few_on_a_small_disk);
	tcase_add_test(t, a_deleted_range_leaves_the_disk);
	tcase_add_test(t, what_is_not_in_memory_is_not_made_up);
	tcase_add_test(t, near_rows_are_found_as_others);
	suite_add_tcase(s, t);
	t = tcase_create("figures");
	tcase_set_timeout(t, 60);
	tcase_add_test(t, the_shared_cache_counts_once);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
