/* A start, a sweep and a backup read the places of the files that have changed, and no others. */
#include "tests/unit/storage_fixture.h"

#include "storage/bodies/bulk_ledger.h"
#include "storage/bodies/bulk_sweep.h"
#include "storage/bodies/kv_bulk.h"
#include "storage/kv/keys.h"

#include <inttypes.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

/* Each partition gets one compressed file. */
enum { PARTITIONS = 40, CHUNKS = 50, CHUNK_BYTES = 200, PASS_STEPS = 310, HOUR_STEPS = 3600 };
/* What listing the files costs, and what reading the places of one file adds. */
enum { LISTING_ROWS = 2 * PARTITIONS + 10, FILE_ROWS = 3 * CHUNKS };

static struct {
	struct fixture_dir dir;
	struct bulk *bulk;
	struct kv *state, *kv;
	const struct kv_ops *state_ops;
	struct kv_ops ops; /* those, which count `rows` */
	unsigned rows;     /* of KV_PLACES that were read */
} node;

/* ---- counting ---- */

struct counted_walk {
	kv_row_fn fn;
	void *data;
};

static int count_row(void *data, struct span key, struct span value)
{
	const struct counted_walk *w = data;

	node.rows++;
	return w->fn(w->data, key, value);
}

static int counting_iterate(struct kv *kv, const struct kv_snapshot *s, enum kv_family f,
			    struct kv_range range, kv_row_fn fn, void *data)
{
	return node.state_ops->iterate(kv, s, f, range, count_row,
				       &(struct counted_walk){ fn, data });
}

static int counting_get(struct kv *kv, const struct kv_snapshot *s, enum kv_family f,
			struct span key, struct buf *ret)
{
	node.rows++;
	return node.state_ops->get(kv, s, f, key, ret);
}

/* ---- the node ---- */

static bool is_open(void *data)
{
	(void)data;
	return true;
}

static int announce(void *data)
{
	(void)data;
	return OK;
}

static void node_open(void)
{
	static const struct compression_gate gate = { .is_open = is_open, .announce = announce };

	node.bulk = bulk_make(&node.dir);
	bulk_set_gate(node.bulk, &gate);
	node.state = kv_make(&node.dir, false);
	node.state_ops = node.state->ops;
	node.ops = *node.state_ops;
	node.ops.iterate = counting_iterate;
	node.ops.get = counting_get;
	node.state->ops = &node.ops;
	node.rows = 0;
	node.kv = kv_bulk_new(node.state, node.bulk);
}

/* What was not flushed is lost, as by a crash. */
static void node_close(void)
{
	node.state->ops = node.state_ops;
	kv_close(&node.kv);
	bulk_close(&node.bulk);
}

static void restart(void)
{
	node_close();
	node_open();
}

static void sweep(unsigned steps)
{
	uint64_t bytes;

	for (unsigned i = 0; i < steps; i++)
		ck_assert_int_ge(bulk_sweep_step(node.kv, &bytes), 0);
}

static struct span key_of(struct key *k, unsigned partition, unsigned i)
{
	return key_body(k, (struct pgen){ { (uint16_t)partition }, 1 }, (guid){ { (uint8_t)i } },
			false, 0);
}

/* The caller calls bulk_write(). */
static struct bulk_place add_chunk(void)
{
	static const char chunk[CHUNK_BYTES] = "chunk";

	return bulk_add(node.bulk, span_of(chunk, sizeof(chunk)),
			bulk_sum(span_of(chunk, sizeof(chunk))));
}

static void write_and_flush(struct kv_batch *batch)
{
	ck_assert_int_eq(kv_write(batch->kv, batch, false), OK);
	ck_assert_int_eq(kv_flush(batch->kv), OK);
	kv_batch_free(&batch);
}

static void deliver(unsigned first_partition, unsigned partitions, unsigned first_chunk)
{
	struct kv_batch *batch = kv_batch_new(node.kv);
	struct key k;

	for (unsigned i = 0; i < partitions * CHUNKS; i++) {
		struct bulk_place place = add_chunk();

		kv_batch_put_place(
			batch, KV_BODY,
			key_of(&k, first_partition + i % partitions, first_chunk + i / partitions),
			&place);
	}
	ck_assert_int_eq(bulk_write(node.bulk), OK);
	write_and_flush(batch);
	bulk_end_file(node.bulk, bulk_highest(node.bulk));
}

static void compress(void)
{
	bulk_sweep_compress(node.kv);
	sweep(PASS_STEPS);
	ck_assert_uint_eq(bulk_totals(node.bulk).landing_bytes, 0);
}

static size_t file_count(void)
{
	g_autofree struct bulk_file *files = NULL;

	return bulk_files(node.bulk, &files);
}

static uint32_t file_of(unsigned partition)
{
	struct bulk_place place;
	struct key k;

	ck_assert_int_eq(kv_bulk_place(node.kv, NULL, key_of(&k, partition, CHUNKS - 1), &place),
			 OK);
	return place.file;
}

static void delete_chunks(struct kv *kv, enum kv_family f, unsigned partition, unsigned count)
{
	struct kv_batch *batch = kv_batch_new(kv);
	struct key k;

	for (unsigned i = 0; i < count; i++)
		kv_batch_delete(batch, f, key_of(&k, partition, i));
	write_and_flush(batch);
}

static int count_place(void *count, struct span key, const struct bulk_place *place)
{
	(void)key;
	(void)place;
	++*(unsigned *)count;
	return OK;
}

static unsigned doubtful_places(GHashTable *files)
{
	unsigned count = 0;

	ck_assert_int_eq(kv_bulk_doubtful_places(node.kv, files, count_place, &count), OK);
	return count;
}

static void set_up(void)
{
	node.dir = dir_make();
	node_open();
	deliver(0, PARTITIONS, 0);
	compress();
	ck_assert_uint_eq(file_count(), PARTITIONS);
	restart();
}

static void tear_down(void)
{
	node_close();
	dir_remove(&node.dir);
}

/* ---- the tests ---- */

START_TEST(a_start_and_an_idle_hour_read_no_places)
{
	ck_assert_uint_le(node.rows, LISTING_ROWS);
	ck_assert_uint_eq(doubtful_places(NULL), 0);
	node.rows = 0;
	sweep(HOUR_STEPS);
	ck_assert_uint_le(node.rows, LISTING_ROWS);
}
END_TEST

START_TEST(a_compression_reads_only_the_new_places)
{
	deliver(PARTITIONS, 2, 0);
	deliver(PARTITIONS, 2, CHUNKS); /* another landing file, for the same compressed files */
	node.rows = 0;
	compress();
	ck_assert_uint_le(node.rows, 3 * LISTING_ROWS + 4 * 3 * FILE_ROWS);
	ck_assert_uint_eq(file_count(), PARTITIONS + 2);
}
END_TEST

START_TEST(a_sweep_finds_the_garbage_from_before_a_restart)
{
	uint32_t sparse = file_of(3), nearly_full = file_of(4);

	delete_chunks(node.kv, KV_BODY, 3, CHUNKS / 2);
	delete_chunks(node.kv, KV_BODY, 4, 1);
	delete_chunks(node.kv, KV_BODY, 5, CHUNKS);
	restart();
	sweep(PASS_STEPS);
	ck_assert_uint_le(node.rows, 4 * LISTING_ROWS + 2 * FILE_ROWS);
	ck_assert_uint_ne(file_of(3), sparse);
	ck_assert_uint_eq(file_of(4), nearly_full);
	ck_assert_uint_eq(file_count(), PARTITIONS - 1);
}
END_TEST

START_TEST(a_deleted_generation_leaves_no_rows)
{
	struct kv_batch *batch = kv_batch_new(node.kv);

	kv_batch_delete_range(batch, KV_BODY, bulk_ledger_places());
	write_and_flush(batch);
	sweep(PASS_STEPS);
	ck_assert_uint_eq(file_count(), 0);
	ck_assert_int_eq(kv_flush(node.kv), OK);
	restart();
	sweep(PASS_STEPS);
	node.rows = 0;
	ck_assert_uint_eq(doubtful_places(NULL), 0);
	ck_assert_uint_eq(node.rows, 1); /* the ledger */
}
END_TEST

START_TEST(a_backup_reads_the_places_of_new_missing_and_truncated_files)
{
	g_autoptr(GHashTable) new_files = g_hash_table_new(NULL, NULL);
	g_autofree char *dir = g_build_filename(node.dir.path, "bulk", NULL);
	char path[PATH_MAX];

	g_hash_table_add(new_files, GUINT_TO_POINTER(file_of(1)));
	node.rows = 0;
	ck_assert_uint_eq(doubtful_places(new_files), CHUNKS);
	ck_assert_uint_le(node.rows, LISTING_ROWS + FILE_ROWS);
	ck_assert_int_eq(unlink(bulk_path(path, dir, file_of(PARTITIONS - 1))), 0);
	ck_assert_int_eq(truncate(bulk_path(path, dir, file_of(2)), CHUNK_BYTES), 0);
	uint32_t highest = bulk_highest(node.bulk);

	restart();
	ck_assert_uint_eq(bulk_highest(node.bulk), highest);
	sweep(PASS_STEPS);
	ck_assert_uint_eq(doubtful_places(new_files), UINT64_C(3) * CHUNKS);
}
END_TEST

/* It overwrites the ledger, adds a place and deletes others, all without the index. */
START_TEST(the_changes_of_an_older_program_are_found)
{
	struct kv_batch *batch = kv_batch_new(node.state);
	struct bulk_place place = add_chunk();
	uint8_t value[BULK_PLACE_BYTES], ledger[8];
	struct buf chunk = { 0 };
	struct key k;

	ck_assert_int_eq(bulk_write(node.bulk), OK);
	be64_put(ledger, (uint64_t)place.file << 32);
	kv_batch_put(batch, KV_PLACES, span_str("\xff\xff\xff\xff\xff\xff\xff\xff\xfd"),
		     span_of(ledger, sizeof(ledger)));
	bulk_place_put(value, &place);
	kv_batch_put(batch, KV_PLACES, key_of(&k, PARTITIONS, 0), span_of(value, sizeof(value)));
	write_and_flush(batch);
	delete_chunks(node.state, KV_PLACES, 5, CHUNKS);
	restart();
	ck_assert_uint_eq(doubtful_places(NULL), (PARTITIONS - 1) * CHUNKS + 1);
	sweep(PASS_STEPS);
	restart();
	ck_assert_uint_le(node.rows, LISTING_ROWS);
	compress();
	ck_assert_uint_eq(file_count(), PARTITIONS);
	ck_assert_int_eq(kv_get(node.kv, NULL, KV_BODY, key_of(&k, PARTITIONS, 0), &chunk), OK);
	buf_free(&chunk);
}
END_TEST

static int erase_on(struct bulk_erasure *e)
{
	int rc;

	while ((rc = bulk_sweep_erase(node.kv, e)) == 1)
		continue;
	return rc;
}

START_TEST(an_erasure_that_waits_for_a_reader_reads_no_places)
{
	struct bulk_erasure e = { 0 };
	struct kv_snapshot *reader = NULL;

	ck_assert_int_eq(kv_snapshot(node.kv, &reader), OK);
	delete_chunks(node.kv, KV_BODY, 0, 1);
	ck_assert_int_eq(erase_on(&e), ERR_BUSY);
	node.rows = 0;
	ck_assert_int_eq(erase_on(&e), ERR_BUSY);
	ck_assert_uint_le(node.rows, LISTING_ROWS);
	kv_release(node.kv, &reader);
	ck_assert_int_eq(erase_on(&e), OK);
}
END_TEST

/* Mail arrives after the erasure has chosen its first files. Loop 0 is an urgent erasure. */
START_TEST(only_a_routine_erasure_takes_turns_with_the_compression)
{
	struct bulk_erasure e = { .is_routine = _i };
	uint32_t first = file_of(0), last = file_of(PARTITIONS - 1);

	for (unsigned i = 0; i < PARTITIONS; i++)
		delete_chunks(node.kv, KV_BODY, i, 1);
	ck_assert_int_eq(bulk_sweep_erase(node.kv, &e), 1);
	deliver(PARTITIONS, 1, 0);
	bulk_sweep_compress(node.kv);
	while (!bulk_is_compressed(file_of(PARTITIONS)) && bulk_sweep_erase(node.kv, &e) == 1)
		continue;
	ck_assert_uint_ne(file_of(0), first);
	ck_assert_int_eq(bulk_is_compressed(file_of(PARTITIONS)), e.is_routine);
	ck_assert_int_eq(file_of(PARTITIONS - 1) == last, e.is_routine);
	ck_assert_int_eq(erase_on(&e), OK);
	ck_assert_uint_ne(file_of(PARTITIONS - 1), last);
}
END_TEST

START_TEST(an_erasure_during_a_backup_takes_free_space_only_once)
{
	struct bulk_erasure e = { 0 };
	uint32_t last = file_of(PARTITIONS - 1);
	g_autofree char *room = g_strdup_printf("%" PRIu64, bulk_totals(node.bulk).bytes / 4);

	(void)g_setenv("TIDEMARK_BULK_MOVE_BYTES", room, TRUE);
	for (unsigned i = 0; i < PARTITIONS; i++)
		delete_chunks(node.kv, KV_BODY, i, 1);
	bulk_sweep_note_copy(node.kv, 1);
	ck_assert_int_eq(erase_on(&e), ERR_BUSY);
	ck_assert_uint_eq(file_of(PARTITIONS - 1), last);
	bulk_sweep_note_copy(node.kv, 0);
	ck_assert_int_eq(erase_on(&e), OK);
	ck_assert_uint_ne(file_of(PARTITIONS - 1), last);
	g_unsetenv("TIDEMARK_BULK_MOVE_BYTES");
}
END_TEST

/* Not even root can unlink a directory. */
START_TEST(an_erasure_does_not_end_while_a_file_cannot_be_removed)
{
	struct bulk_erasure e = { 0 };
	struct kv_snapshot *reader = NULL;
	g_autofree char *dir = g_build_filename(node.dir.path, "bulk", NULL);
	char path[PATH_MAX];

	bulk_path(path, dir, file_of(0));
	ck_assert_int_eq(kv_snapshot(node.kv, &reader), OK);
	delete_chunks(node.kv, KV_BODY, 0, 1);
	ck_assert_int_eq(erase_on(&e), ERR_BUSY);
	ck_assert(unlink(path) == 0 && mkdir(path, 0700) == 0);
	kv_release(node.kv, &reader);
	ck_assert_int_eq(erase_on(&e), ERR_IO);
	ck_assert_int_eq(rmdir(path), 0);
	ck_assert_int_eq(erase_on(&e), OK);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("bulk_index");
	TCase *t = tcase_create("bulk_index");

	tcase_set_timeout(t, 300);
	tcase_add_checked_fixture(t, set_up, tear_down);
	tcase_add_test(t, a_start_and_an_idle_hour_read_no_places);
	tcase_add_test(t, a_compression_reads_only_the_new_places);
	tcase_add_test(t, a_sweep_finds_the_garbage_from_before_a_restart);
	tcase_add_test(t, a_deleted_generation_leaves_no_rows);
	tcase_add_test(t, a_backup_reads_the_places_of_new_missing_and_truncated_files);
	tcase_add_test(t, the_changes_of_an_older_program_are_found);
	tcase_add_test(t, an_erasure_that_waits_for_a_reader_reads_no_places);
	tcase_add_loop_test(t, only_a_routine_erasure_takes_turns_with_the_compression, 0, 2);
	tcase_add_test(t, an_erasure_during_a_backup_takes_free_space_only_once);
	tcase_add_test(t, an_erasure_does_not_end_while_a_file_cannot_be_removed);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
