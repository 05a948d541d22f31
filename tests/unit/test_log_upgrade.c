/* test_log_upgrade.c: a log that an older release kept in RocksDB has the same entries before and
 * after its conversion. */
#include "tests/unit/storage_fixture.h"

#include "storage/datadir/inspect.h"
#include "storage/datadir/log_upgrade.h"
#include "storage/kv/keys.h"

#include <rocksdb/c.h>
#include <unistd.h>

enum { ENTRIES = 3000, PARTITION = 5, SIZES = 1000, VALUE_MAX_BYTES = 8 + SIZES };

/* Each value names its entry, and the sizes vary. */
static struct span value_of(uint64_t seq, uint8_t zeros[VALUE_MAX_BYTES])
{
	be64_put(zeros, seq);
	return span_of(zeros, 8 + seq % SIZES);
}

static void write_old_log(const char *path)
{
	rocksdb_options_t *options = rocksdb_options_create();
	rocksdb_writeoptions_t *writing = rocksdb_writeoptions_create();
	uint8_t zeros[VALUE_MAX_BYTES] = { 0 };
	char *error = NULL;
	struct key k;

	rocksdb_options_set_create_if_missing(options, 1);
	rocksdb_t *db = rocksdb_open(options, path, &error);

	ck_assert_ptr_null(error);
	for (log_seq seq = { 1 }; seq.v <= ENTRIES; seq.v++) {
		struct span key = log_key_entry(&k, (partition_id){ PARTITION }, seq);
		struct span value = value_of(seq.v, zeros);

		rocksdb_put(db, writing, key.at, key.bytes, value.at, value.bytes, &error);
		ck_assert_ptr_null(error);
	}
	rocksdb_close(db);
	rocksdb_writeoptions_destroy(writing);
	rocksdb_options_destroy(options);
}

static int check_entry(void *data, struct span key, struct span value)
{
	uint8_t zeros[VALUE_MAX_BYTES] = { 0 };
	log_seq *last = data;
	struct key k;

	last->v++;
	ck_assert(span_eq(key, log_key_entry(&k, (partition_id){ PARTITION }, *last)));
	ck_assert(span_eq(value, value_of(last->v, zeros)));
	return OK;
}

static void check_log(const char *dir)
{
	struct key from, to;
	const struct kv_range rows = { log_key_version(&from, (partition_id){ PARTITION }),
				       log_key_version(&to, (partition_id){ PARTITION + 1 }) };
	struct buf why = { 0 };
	struct kv *kv = NULL;
	log_seq last = { 0 };

	ck_assert_int_eq(inspect_open_log(dir, &kv, &why), OK);
	ck_assert_int_eq(kv_iterate(kv, NULL, KV_LOG, rows, check_entry, &last), OK);
	ck_assert_uint_eq(last.v, ENTRIES);
	kv_close(&kv);
	buf_free(&why);
}

START_TEST(a_log_in_rocksdb_is_converted_once)
{
	struct fixture_dir d = dir_make();
	struct buf why = { 0 };
	char path[128];

	(void)snprintf(path, sizeof(path), "%s/log", d.path);
	write_old_log(path);
	check_log(d.path);
	for (int starts = 0; starts < 2; starts++) {
		ck_assert_int_eq(log_upgrade(d.path, &why), OK);
		check_log(d.path);
	}
	(void)snprintf(path, sizeof(path), "%s/log/CURRENT", d.path);
	ck_assert_int_lt(access(path, F_OK), 0);
	(void)snprintf(path, sizeof(path), "%s/log.old", d.path);
	ck_assert_int_lt(access(path, F_OK), 0);
	buf_free(&why);
	dir_remove(&d);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("log_upgrade");
	TCase *t = tcase_create("log_upgrade");

	tcase_set_timeout(t, 60);
	tcase_add_test(t, a_log_in_rocksdb_is_converted_once);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
