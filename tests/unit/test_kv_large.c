/* test_kv_large.c: what a lookup and a start read does not depend on the size of the store, and the
 * partitioned indexes and filters that achieve this are as safe as the plain ones. */
#include "tests/unit/io_counter.h"

#include "storage/base/err.h"
#include "storage/base/file.h"
#include "storage/datadir/db.h"
#include "storage/kv/kv_file.h"
#include "storage/kv/kv_rocks_private.h"
#include "storage/kv/kv_rocksdb.h"
#include "storage/kv/rocks.h"
#include "storage/kv/rocks_tombstones.h"
#include "storage/state/generation.h"

#include <check.h>
#include <fcntl.h>
#include <glib.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { ROWS = 20000, VALUE_BYTES = 40, LOOKUPS = 500, TINY_CACHE_BYTES = 32 << 10 };
enum { SMALL_BUFFER_BYTES = 32 << 10 }; /* for tables of about 1,200 rows */
enum { MANY_ROWS = 2 * ROWS };          /* more such tables than one iteration reads ahead */
enum { WAITING_TABLES = 60 };

static char dir[64];
static struct kv *kv;

static void reopen(struct kv_rocksdb_options o)
{
	struct buf why = { 0 };

	kv_close(&kv);
	o.dir = dir;
	o.cache_bytes = TINY_CACHE_BYTES;
	o.threads = 1;
	ck_assert_int_eq(kv_rocksdb_open(&o, &kv, &why), OK);
	buf_free(&why);
}

/* Only the even keys have rows. */
static struct span key_of(uint32_t n, uint8_t key[static 4])
{
	be32_put(key, n);
	return span_of(key, 4);
}

static void compact_all(void)
{
	uint8_t lo[4], hi[4];
	struct kv_range all = { key_of(0, lo), key_of(INT32_MAX, hi) };

	ck_assert_int_eq(kv_compact(kv, KV_SMALL, all), OK);
}

/* Two overlapping flushes make the compaction rewrite the rows, instead of moving their table. */
static void fill(uint32_t rows)
{
	struct kv_batch *b = kv_batch_new(kv);
	GRand *rng = g_rand_new_with_seed(1);
	uint32_t value[VALUE_BYTES / 4];
	uint8_t key[4];

	for (uint32_t half = 0; half < 2; half++) {
		for (uint32_t i = half; i < rows; i += 2) {
			for (size_t j = 0; j < G_N_ELEMENTS(value); j++)
				value[j] = g_rand_int(rng);
			kv_batch_put(b, KV_SMALL, key_of(2 * i, key),
				     span_of(value, sizeof(value)));
		}
		ck_assert_int_eq(kv_write(kv, b, false), OK);
		ck_assert_int_eq(kv_flush(kv), OK);
		kv_batch_clear(b);
	}
	kv_batch_free(&b);
	g_rand_free(rng);
	compact_all();
}

static int look_up(enum kv_tier tier, uint32_t n)
{
	struct buf value = { 0 };
	uint8_t key[4];
	int rc = kv_get_tier(kv, tier, KV_SMALL, key_of(n, key), &value);

	buf_free(&value);
	return rc;
}

static int count_row(void *data, struct span key, struct span value)
{
	(void)key;
	(void)value;
	++*(int *)data;
	return OK;
}

/* Returns the number of rows, or an error. */
static int count_rows(uint32_t from, uint32_t to)
{
	uint8_t lo[4], hi[4];
	int count = 0;
	int rc = kv_iterate(kv, NULL, KV_SMALL,
			    (struct kv_range){ key_of(from, lo), key_of(to, hi) }, count_row,
			    &count);

	return rc < 0 ? rc : count;
}

static struct kv_file largest_table(void)
{
	struct kv_file *files, largest = { 0 };
	size_t count = kv_files(kv, &files);

	for (size_t i = 0; i < count; i++)
		if (files[i].kind == KV_FILE_TABLE && files[i].bytes > largest.bytes)
			largest = files[i];
	free(files);
	return largest;
}

static uint64_t bytes_per_lookup(uint32_t rows)
{
	reopen((struct kv_rocksdb_options){ 0 });
	fill(rows);
	uint64_t before = io_counter("thread-self", "rchar:");

	for (uint32_t i = 0; i < LOOKUPS; i++) {
		uint32_t n = i * 2654435761U % (2 * rows);

		ck_assert_int_eq(look_up(KV_ALL, n), n % 2 == 0 ? OK : ERR_NOT_FOUND);
	}
	return (io_counter("thread-self", "rchar:") - before) / LOOKUPS;
}

START_TEST(a_lookup_reads_a_few_blocks)
{
	uint64_t small = bytes_per_lookup(ROWS), large = bytes_per_lookup(10 * ROWS);

	printf("bytes per lookup: %zu, and %zu with ten times the rows\n", (size_t)small,
	       (size_t)large);
	ck_assert_uint_le(large, small * 3 / 2);
}
END_TEST

START_TEST(an_event_loop_reads_no_index_partition)
{
	reopen((struct kv_rocksdb_options){ 0 });
	fill(ROWS);
	ck_assert_int_eq(look_up(KV_ALL, 0), OK);
	kv_rocksdb_drop_cache(kv);
	uint64_t before = io_counter("thread-self", "syscr:");

	for (uint32_t n = 0; n < 2 * ROWS; n += ROWS / 10)
		ck_assert_int_eq(look_up(KV_MEMORY, n), ERR_WOULD_WAIT);
	ck_assert_uint_le(io_counter("thread-self", "syscr:") - before, 1); /* the counter itself */
	ck_assert(!kv_is_damaged(kv));
	ck_assert_int_eq(look_up(KV_ALL, ROWS), OK);
	ck_assert_int_eq(look_up(KV_MEMORY, ROWS), OK);
}
END_TEST

static uint64_t reads_of_a_start(uint32_t rows)
{
	reopen((struct kv_rocksdb_options){ .buffer_bytes = SMALL_BUFFER_BYTES });
	fill(rows);
	reopen((struct kv_rocksdb_options){ .buffer_bytes = SMALL_BUFFER_BYTES });
	kv_close(&kv);
	uint64_t before = io_counter("self", "syscr:");

	reopen((struct kv_rocksdb_options){ .access = ROCKS_READ });
	ck_assert_int_eq(count_rows(100, 200), 50);
	return io_counter("self", "syscr:") - before;
}

START_TEST(a_start_does_not_read_every_table)
{
	uint64_t small = reads_of_a_start(2 * ROWS), large = reads_of_a_start(8 * ROWS);

	printf("reads of a start: %zu, and %zu with four times the tables\n", (size_t)small,
	       (size_t)large);
	ck_assert_uint_le(large, small + 20);
}
END_TEST

START_TEST(tombstones_in_unread_tables_apply)
{
	enum { STRIDE = 1000, DELETED = 100 };
	struct kv_snapshot *keeps_rows;
	uint8_t lo[4], hi[4];

	reopen((struct kv_rocksdb_options){ .buffer_bytes = SMALL_BUFFER_BYTES });
	fill(MANY_ROWS);
	struct kv_batch *b = kv_batch_new(kv);

	ck_assert_int_eq(kv_snapshot(kv, &keeps_rows), OK);
	for (uint32_t n = 0; n < 2 * MANY_ROWS; n += 5 * STRIDE)
		kv_batch_delete_range(b, KV_SMALL,
				      (struct kv_range){ key_of(n, lo), key_of(n + DELETED, hi) });
	ck_assert_int_eq(kv_write(kv, b, false), OK);
	kv_batch_free(&b);
	compact_all();
	kv_release(kv, &keeps_rows);
	reopen((struct kv_rocksdb_options){ .access = ROCKS_READ });
	ck_assert_int_eq(count_rows(0, 2 * MANY_ROWS),
			 MANY_ROWS - MANY_ROWS / 5 / STRIDE * DELETED);
	for (uint32_t n = 0; n < 2 * MANY_ROWS; n += STRIDE)
		ck_assert_int_eq(count_rows(n, n + STRIDE),
				 (STRIDE - (n % (5 * STRIDE) == 0 ? DELETED : 0)) / 2);
}
END_TEST

static bool needs_second_iterator(uint32_t rows)
{
	uint8_t lo[4], hi[4];
	struct kv_range all = { key_of(0, lo), key_of(2 * rows, hi) };

	reopen((struct kv_rocksdb_options){ .buffer_bytes = SMALL_BUFFER_BYTES });
	fill(rows);
	reopen((struct kv_rocksdb_options){ .access = ROCKS_READ });
	struct rocks *r = kv_rocks_enter(kv_rocks_of(kv));
	bool overlap = tombstones_overlap(r->tombstones, KV_SMALL, all);

	kv_rocks_leave(r);
	return overlap;
}

START_TEST(only_a_range_of_many_unread_tables_needs_a_second_iterator)
{
	ck_assert(!needs_second_iterator(ROWS / 2));
	ck_assert(needs_second_iterator(MANY_ROWS));
}
END_TEST

static void flip_bit(const struct kv_file *f, uint64_t offset)
{
	g_autofree char *path = g_build_filename(dir, f->name, NULL);
	int fd = open(path, O_RDWR | O_CLOEXEC);
	uint8_t byte;

	ck_assert_int_eq(pread(fd, &byte, 1, (off_t)offset), 1);
	byte ^= 1;
	ck_assert_int_eq(pwrite(fd, &byte, 1, (off_t)offset), 1);
	close(fd);
}

/* The end of the table has its filter, and then its index. */
START_TEST(damaged_partitions_are_found_and_omit_no_row)
{
	enum { TAIL_BYTES = 30000, STRIDE = 211 };
	unsigned failed_reads = 0;

	reopen((struct kv_rocksdb_options){ 0 });
	fill(ROWS);
	struct kv_file table = largest_table();

	ck_assert_int_eq(count_rows(0, 2 * ROWS), ROWS);
	for (uint64_t at = table.bytes - TAIL_BYTES; at < table.bytes; at += STRIDE) {
		flip_bit(&table, at);
		kv_rocksdb_drop_cache(kv);
		ck_assert_int_eq(kv_file_verify(dir, &table, kv_pacer_unlimited()), ERR_CORRUPT);
		int count = at + TAIL_BYTES / 6 > table.bytes ? count_rows(0, 2 * ROWS) : ROWS;

		ck_assert(count == ROWS || count == ERR_CORRUPT);
		failed_reads += count == ERR_CORRUPT;
		flip_bit(&table, at);
	}
	ck_assert_uint_gt(failed_reads, 0);
	ck_assert_int_eq(kv_must_reopen(kv), OK);
}
END_TEST

/* RocksDB opens the first 16 tables differently, so there must be more. */
static void damage_all_filters(void)
{
	enum { FULL_TABLE_BYTES = 50000, FILTER_FROM_END_BYTES = 1700 };
	struct kv_file *files;
	size_t count = kv_files(kv, &files);

	kv_close(&kv);
	for (const struct kv_file *f = files; f < files + count; f++)
		if (f->kind == KV_FILE_TABLE && f->bytes > FULL_TABLE_BYTES)
			flip_bit(f, f->bytes - FILTER_FROM_END_BYTES);
	free(files);
}

START_TEST(a_damaged_filter_costs_no_rows)
{
	struct kv *next = NULL;

	reopen((struct kv_rocksdb_options){ .buffer_bytes = SMALL_BUFFER_BYTES });
	fill(2 * ROWS);
	damage_all_filters();
	reopen((struct kv_rocksdb_options){ .access = ROCKS_WRITE });
	ck_assert_int_eq(count_rows(0, 4 * ROWS), ERR_CORRUPT);
	ck_assert_int_eq(kv_must_reopen(kv), ERR_CORRUPT);
	ck_assert_int_eq(kv_reopen(kv, &next), OK);
	ck_assert_int_eq(kv_replace(kv, &next), OK);
	ck_assert(kv_is_damaged(kv));
	ck_assert(count_rows(0, 4 * ROWS) == 2 * ROWS);
}
END_TEST

START_TEST(a_node_starts_despite_damaged_filters)
{
	enum { PARTITIONS = 8 };
	g_autofree char *data = g_strdup(dir);
	struct db_options o = { .dir = data, .partitions = PARTITIONS, .tolerates_damage = true };
	struct buf why = { 0 };
	struct db *db = NULL;

	ck_assert_int_eq(db_open(&o, &db, &why), OK);
	db_close(&db);
	g_strlcat(dir, "/state", sizeof(dir));
	reopen((struct kv_rocksdb_options){ .buffer_bytes = SMALL_BUFFER_BYTES });
	for (uint32_t half = 0; half < 2; half++) {
		struct kv_batch *b = kv_batch_new(kv);

		for (uint32_t i = half; i < 2 * ROWS; i += 2) {
			struct pgen p = { { (uint16_t)(i * PARTITIONS / (2 * ROWS)) },
					  GENERATION_FIRST };
			g_autofree char *value = g_compute_checksum_for_data(
				G_CHECKSUM_SHA1, (const uint8_t *)&i, sizeof(i));
			struct key k;

			kv_batch_put(b, KV_SMALL, key_threadref(&k, p, (account_id){ 1 }, i),
				     span_str(value));
		}
		ck_assert_int_eq(kv_write(kv, b, false), OK);
		ck_assert_int_eq(kv_flush(kv), OK);
		kv_batch_free(&b);
	}
	compact_all();
	damage_all_filters();
	g_strlcpy(dir, data, sizeof(dir));
	ck_assert_msg(db_open(&o, &db, &why) == OK, "%.*s", (int)why.bytes, why.at);
	ck_assert(store_knows_generations(db->store) && kv_is_damaged(db->state_kv));
	db_close(&db);
	buf_free(&why);
}
END_TEST

/* Opens the store with the table options of 0.14.0, and lets it rewrite all rows. */
static void compact_as_earlier_release(void)
{
	const char *names[ROCKS_FAMILIES];
	const rocksdb_options_t *options[ROCKS_FAMILIES];
	rocksdb_column_family_handle_t *handles[ROCKS_FAMILIES];
	rocksdb_options_t *o = rocksdb_options_create();
	rocksdb_block_based_table_options_t *t = rocksdb_block_based_options_create();
	rocksdb_readoptions_t *read = rocksdb_readoptions_create();
	rocksdb_compactoptions_t *compact = rocksdb_compactoptions_create();
	char *err = NULL;
	uint8_t key[4];
	size_t bytes;

	rocksdb_block_based_options_set_block_size(t, 16 << 10);
	rocksdb_block_based_options_set_format_version(t, 5);
	rocksdb_block_based_options_set_cache_index_and_filter_blocks(t, 1);
	rocksdb_block_based_options_set_filter_policy(t,
						      rocksdb_filterpolicy_create_bloom_full(10));
	rocksdb_options_set_block_based_table_factory(o, t);
	rocksdb_options_set_compression(o, rocksdb_lz4_compression);
	rocksdb_options_set_level_compaction_dynamic_level_bytes(o, 1);
	rocksdb_compactoptions_set_bottommost_level_compaction(compact, 2); /* always */
	for (unsigned f = 0; f < ROCKS_FAMILIES; f++) {
		names[f] = rocks_family_name(f);
		options[f] = o;
	}
	rocksdb_t *db =
		rocksdb_open_column_families(o, dir, ROCKS_FAMILIES, names, options, handles, &err);

	for (uint32_t n = 0; err == NULL && n < 2 * ROWS; n += 37) {
		char *value = rocksdb_get_cf(db, read, handles[KV_SMALL], key_of(n, key).at, 4,
					     &bytes, &err);

		ck_assert((value != NULL) == (n % 2 == 0));
		rocksdb_free(value);
	}
	ck_assert_pstr_eq(err, NULL);
	rocksdb_compact_range_cf_opt(db, handles[KV_SMALL], compact, NULL, 0, NULL, 0);
	for (unsigned f = 0; f < ROCKS_FAMILIES; f++)
		rocksdb_column_family_handle_destroy(handles[f]);
	rocksdb_close(db);
	rocksdb_compactoptions_destroy(compact);
	rocksdb_readoptions_destroy(read);
	rocksdb_block_based_options_destroy(t);
	rocksdb_options_destroy(o);
}

START_TEST(releases_read_each_others_tables)
{
	reopen((struct kv_rocksdb_options){ 0 });
	fill(ROWS);
	uint64_t partitioned = largest_table().number;

	kv_close(&kv);
	compact_as_earlier_release();
	reopen((struct kv_rocksdb_options){ 0 });
	struct kv_file plain = largest_table();

	ck_assert_uint_gt(plain.number, partitioned);
	ck_assert_int_eq(count_rows(0, 2 * ROWS), ROWS);
	ck_assert_int_eq(look_up(KV_ALL, ROWS), OK);
	ck_assert_int_eq(kv_file_verify(dir, &plain, kv_pacer_unlimited()), OK);
	flip_bit(&plain, plain.bytes / 2);
	ck_assert_int_eq(kv_file_verify(dir, &plain, kv_pacer_unlimited()), ERR_CORRUPT);
}
END_TEST

START_TEST(tables_with_zstd_are_verified)
{
	reopen((struct kv_rocksdb_options){ 0 });
	fill(ROWS);
	uint64_t lz4_bytes = largest_table().bytes;

	reopen((struct kv_rocksdb_options){ .uses_zstd = true });
	fill(ROWS);
	struct kv_file table = largest_table();

	ck_assert_uint_lt(table.bytes, lz4_bytes);
	ck_assert_int_eq(count_rows(0, 2 * ROWS), ROWS);
	ck_assert_int_eq(kv_file_verify(dir, &table, kv_pacer_unlimited()), OK);
	flip_bit(&table, table.bytes / 2);
	ck_assert_int_eq(kv_file_verify(dir, &table, kv_pacer_unlimited()), ERR_CORRUPT);
}
END_TEST

/* Writes a table that is larger than all earlier ones. */
static bool writes_partitioned_table(uint32_t rows)
{
	struct db_options o = { .dir = dir };
	struct buf why = { 0 };
	struct db *db = NULL;

	ck_assert_int_eq(db_open(&o, &db, &why), OK);
	kv = db->state_kv;
	struct kv_batch *b = kv_batch_new(kv);
	struct key k;

	for (uint32_t i = 0; i < rows; i++)
		kv_batch_put(b, KV_SMALL,
			     key_threadref(&k, (struct pgen){ { 0 }, GENERATION_FIRST },
					   (account_id){ 1 }, i),
			     span_str("row"));
	ck_assert_int_eq(kv_write(kv, b, false), OK);
	ck_assert_int_eq(kv_flush(kv), OK);
	kv_batch_free(&b);
	g_autofree char *path = g_strdup_printf("%s/state/%s", dir, largest_table().name);
	g_autofree char *table = NULL;
	size_t bytes;

	ck_assert(g_file_get_contents(path, &table, &bytes, NULL));
	kv = NULL;
	db_close(&db);
	return memmem(table, bytes, "partitionedfilter.", strlen("partitionedfilter.")) != NULL;
}

START_TEST(a_cluster_node_keeps_its_tables_until_it_is_finalized)
{
	struct db_identity id = { .cluster = "1b4e28ba-2fa1-41d2-883f-0016d3cca427",
				  .node = 1,
				  .partitions = 1 };
	struct buf why = { 0 };

	ck_assert_int_eq(identity_join(dir, &id, &why), OK);
	ck_assert(writes_partitioned_table(100)); /* a new store has no earlier release */
	ck_assert(!writes_partitioned_table(1000));
	ck_assert_int_eq(identity_refuse_older(dir, FEATURE_PARTITIONED_TABLES, &why), OK);
	ck_assert(writes_partitioned_table(10000));
}
END_TEST

/* Without threads for them, compactions wait as they do behind a long one. */
START_TEST(writes_continue_while_compactions_wait)
{
	rocksdb_env_t *env = rocksdb_create_default_env();
	uint64_t tables = 0;
	uint8_t key[4];

	reopen((struct kv_rocksdb_options){ 0 });
	rocksdb_env_set_low_priority_background_threads(env, 0);
	for (unsigned i = 0; i < WAITING_TABLES; i++) {
		struct kv_batch *b = kv_batch_new(kv);
		struct kv_file *files;

		kv_batch_put(b, KV_BODY, key_of(0, key), span_str("body"));
		ck_assert_int_eq(kv_write(kv, b, false), OK);
		ck_assert_int_eq(kv_flush(kv), OK);
		kv_batch_free(&b);
		tables = kv_files(kv, &files);
		free(files);
	}
	ck_assert_uint_ge(tables, WAITING_TABLES);
	rocksdb_env_set_low_priority_background_threads(env, 1);
	rocksdb_env_destroy(env);
}
END_TEST

static void make_directory(void)
{
	g_strlcpy(dir, "/tmp/test_kv_large.XXXXXX", sizeof(dir));
	ck_assert_ptr_nonnull(mkdtemp(dir));
}

static void remove_directory(void)
{
	kv_close(&kv);
	(void)file_remove_tree(dir);
}

int main(void)
{
	Suite *s = suite_create("kv_large");
	TCase *c = tcase_create("all");

	tcase_set_timeout(c, 300);
	tcase_add_checked_fixture(c, make_directory, remove_directory);
	tcase_add_test(c, a_lookup_reads_a_few_blocks);
	tcase_add_test(c, an_event_loop_reads_no_index_partition);
	tcase_add_test(c, a_start_does_not_read_every_table);
	tcase_add_test(c, tombstones_in_unread_tables_apply);
	tcase_add_test(c, only_a_range_of_many_unread_tables_needs_a_second_iterator);
	tcase_add_test(c, damaged_partitions_are_found_and_omit_no_row);
	tcase_add_test(c, a_damaged_filter_costs_no_rows);
	tcase_add_test(c, a_node_starts_despite_damaged_filters);
	tcase_add_test(c, releases_read_each_others_tables);
	tcase_add_test(c, tables_with_zstd_are_verified);
	tcase_add_test(c, writes_continue_while_compactions_wait);
	tcase_add_test(c, a_cluster_node_keeps_its_tables_until_it_is_finalized);
	suite_add_tcase(s, c);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
