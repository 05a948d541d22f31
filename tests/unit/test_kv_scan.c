/* test_kv_scan.c: an iteration over RocksDB delivers exactly the rows of its range, or fails. */
#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/kv/kv_file.h"
#include "storage/kv/kv_rocksdb.h"

#include <check.h>
#include <fcntl.h>
#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { KEYS = 240, KEY_BYTES = 4, VALUE_BYTES = 3000, BLOCK_BYTES = 16 << 10 };

static char dir[] = "/tmp/test_kv_scan.XXXXXX";
static struct kv *kv;
static char keys[KEYS + 1][KEY_BYTES];
static uint32_t model[KEYS]; /* the first bytes of each row's value; 0: there is no row */
static GRand *rng;

static void open_store(void)
{
	struct kv_rocksdb_options o = {
		.dir = dir, .cache_bytes = 1 << 20, .threads = 1, .tolerates_damage = true
	};
	struct buf why = { 0 };

	ck_assert_int_eq(kv_rocksdb_open(&o, &kv, &why), OK);
	buf_free(&why);
}

static struct kv_range range_of(int lo, int hi)
{
	return (struct kv_range){ span_str(keys[lo]), span_str(keys[hi]) };
}

static void put_rows(int lo, int hi, int stride)
{
	struct kv_batch *b = kv_batch_new(kv);
	uint32_t value[VALUE_BYTES / 4];

	for (int i = lo; i < hi; i += stride) {
		for (size_t j = 0; j < G_N_ELEMENTS(value); j++)
			value[j] = g_rand_int(rng) | 1;
		model[i] = value[0];
		kv_batch_put(b, KV_FLAGS, span_str(keys[i]), span_of(value, sizeof(value)));
	}
	ck_assert_int_eq(kv_write(kv, b, false), OK);
	kv_batch_free(&b);
}

static void delete_rows(int lo, int hi)
{
	struct kv_batch *b = kv_batch_new(kv);

	kv_batch_delete_range(b, KV_FLAGS, range_of(lo, hi));
	memset(model + lo, 0, (size_t)(hi - lo) * sizeof(model[0]));
	ck_assert_int_eq(kv_write(kv, b, false), OK);
	kv_batch_free(&b);
}

struct expected {
	int next, end, step;
};

static bool has_more(struct expected *e)
{
	while (e->next != e->end && model[e->next] == 0)
		e->next += e->step;
	return e->next != e->end;
}

static int expect_row(void *data, struct span key, struct span value)
{
	struct expected *e = data;

	if (!has_more(e) || !span_eq(key, span_str(keys[e->next])) ||
	    memcmp(value.at, &model[e->next], sizeof(model[0])) != 0)
		ck_abort_msg("got a wrong row %.3s, expected %d", key.at, e->next);
	e->next += e->step;
	return OK;
}

/* Returns false if a read has reported damage. */
static bool read_rows(int lo, int hi)
{
	struct expected up = { lo, hi, 1 }, down = { hi - 1, lo - 1, -1 };
	int all = kv_iterate(kv, NULL, KV_FLAGS, range_of(lo, hi), expect_row, &up);
	int last = kv_last(kv, KV_FLAGS, range_of(lo, hi), expect_row, &down);

	ck_assert_msg(all == ERR_CORRUPT || (all == OK && !has_more(&up)), "%d is missing",
		      up.next);
	ck_assert(last == ERR_CORRUPT || last == OK || (last == ERR_NOT_FOUND && !has_more(&down)));
	return all != ERR_CORRUPT && last != ERR_CORRUPT;
}

static void flip_bit(const struct kv_file *f, uint64_t offset)
{
	char *path = g_build_filename(dir, f->name, NULL);
	int fd = open(path, O_RDWR | O_CLOEXEC);
	uint8_t byte;

	ck_assert_int_eq(pread(fd, &byte, 1, (off_t)offset), 1);
	byte ^= 1;
	ck_assert_int_eq(pwrite(fd, &byte, 1, (off_t)offset), 1);
	close(fd);
	g_free(path);
}

/* Writes several tables into the last level. */
static void write_last_level(void)
{
	for (int lo = 0; lo < KEYS; lo += KEYS / 4) {
		put_rows(lo, lo + KEYS / 4, 1);
		ck_assert_int_eq(kv_compact(kv, KV_FLAGS, range_of(lo, lo + KEYS / 4 - 1)), OK);
	}
	kv_close(&kv); /* the compactions have put some blocks into the cache */
	open_store();
}

/* In the second run, a newer table overwrites rows, and range tombstones cover most of both. */
START_TEST(damage_in_any_block_is_reported)
{
	struct kv_file *files;

	write_last_level();
	if (_i == 1) {
		put_rows(0, KEYS, 2);
		ck_assert_int_eq(kv_flush(kv), OK);
		for (int i = 1; i + 2 < KEYS; i += 4)
			delete_rows(i, i + 1);
	}
	size_t count = kv_files(kv, &files);

	for (const struct kv_file *f = files; f < files + count; f++)
		for (uint64_t at = 5; f->kind == KV_FILE_TABLE && at + BLOCK_BYTES < f->bytes;
		     at += BLOCK_BYTES) {
			flip_bit(f, at);
			ck_assert_msg(!read_rows(0, KEYS), "%s at %zu", f->name, (size_t)at);
			for (int hi = KEYS / 4 + 1; hi < KEYS; hi += KEYS / 4)
				(void)read_rows(hi - 20, hi);
			flip_bit(f, at);
		}
	ck_assert(kv_is_damaged(kv) && read_rows(0, KEYS));
	free(files);
}
END_TEST

START_TEST(a_compaction_does_not_skip_a_damaged_table)
{
	struct kv_file *files;

	write_last_level();
	size_t count = kv_files(kv, &files);
	const struct kv_file *newest = files + count - 1;

	while (newest->kind != KV_FILE_TABLE || newest->bytes < BLOCK_BYTES)
		newest--;
	put_rows(0, KEYS, 7);
	flip_bit(newest, 5);
	(void)kv_compact(kv, KV_FLAGS, range_of(0, KEYS));
	while (kv_must_reopen(kv) == OK)
		g_usleep(1000);
	ck_assert_int_eq(kv_must_reopen(kv), ERR_CORRUPT);
	flip_bit(newest, 5);
	ck_assert(read_rows(0, KEYS));
	free(files);
}
END_TEST

START_TEST(deleted_ranges_stay_deleted)
{
	write_last_level();
	for (int round = 0; round < 120; round++) {
		int lo = g_rand_int_range(rng, 0, KEYS - 10),
		    hi = lo + g_rand_int_range(rng, 1, 10);

		if (round % 3 == 0)
			put_rows(lo, hi, 1);
		else
			delete_rows(lo, hi);
		if (round % 10 == 9)
			ck_assert_int_eq(kv_flush(kv), OK);
		if (round % 40 == 19) {
			kv_close(&kv);
			open_store();
		}
		if (round % 40 == 35)
			ck_assert_int_eq(kv_compact(kv, KV_FLAGS, range_of(0, KEYS / 2)), OK);
		for (int i = round % 3; i + 3 <= KEYS; i += 3)
			ck_assert(read_rows(i, i + 3));
	}
}
END_TEST

static void set_up(void)
{
	memset(dir + sizeof(dir) - 7, 'X', 6);
	ck_assert_ptr_nonnull(mkdtemp(dir));
	for (unsigned i = 0; i <= KEYS; i++)
		(void)snprintf(keys[i], KEY_BYTES, "%03u", i);
	rng = g_rand_new_with_seed(1);
	open_store();
}

static void tear_down(void)
{
	kv_close(&kv);
	g_rand_free(rng);
	(void)file_remove_tree(dir);
}

int main(void)
{
	Suite *s = suite_create("kv_scan");
	TCase *c = tcase_create("all");

	tcase_set_timeout(c, 300);
	tcase_add_checked_fixture(c, set_up, tear_down);
	tcase_add_loop_test(c, damage_in_any_block_is_reported, 0, 2);
	tcase_add_test(c, a_compaction_does_not_skip_a_damaged_table);
	tcase_add_test(c, deleted_ranges_stay_deleted);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
