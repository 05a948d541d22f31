/* test_log_bodies.c: a simulation of the log writer and the body writer, whose steps interleave at
 * random over a real bulk/ that is sometimes full. It must find the planted mistakes. */
#include "tests/unit/random.h"
#include "tests/unit/storage_fixture.h"
#include "tests/unit/storage_records.h"

#include "storage/base/crash_point.h"
#include "storage/base/limits.h"
#include "storage/base/mistakes.h"
#include "storage/log/log_bodies.h"

enum { PARTITIONS = 3, QUIET_PARTITION = 2 /* it has no chunks */, STEPS = 600 };

struct test_write {
	struct log_write write; /* first */
	struct log_entry *entry;
};

struct world {
	struct fixture_dir dir;
	struct bulk *bulk;
	struct kv *kv;
	struct kv_batch *batch;
	struct log_bulk *chunks;
	struct log_bodies *bodies;
	struct entry_maker maker;
	uint64_t now_ms;
	uint64_t submitted[PARTITIONS], released[PARTITIONS];
	const char *finding; /* the first */
};

static void world_open(struct world *w)
{
	*w = (struct world){ .dir = dir_make(), .now_ms = 1000 };
	w->bulk = bulk_make(&w->dir);
	w->kv = kv_make(&w->dir, true);
	w->batch = kv_batch_new(w->kv);
	w->chunks = log_bulk_new(w->bulk, PARTITIONS);
	w->bodies = log_bodies_new(w->chunks, PARTITIONS);
	maker_init(&w->maker);
}

static void write_free(struct test_write *t)
{
	log_entry_unref(&t->entry);
	free(t);
}

static void world_close(struct world *w)
{
	struct message_list rest = { 0 };

	log_bodies_stop(w->bodies, &rest);
	for (struct message *m; (m = message_list_take(&rest)) != NULL;)
		write_free((struct test_write *)m);
	log_bodies_free(&w->bodies);
	log_bulk_close(&w->chunks);
	kv_batch_free(&w->batch);
	kv_close(&w->kv);
	bulk_close(&w->bulk);
	arena_free(&w->maker.a);
	dir_remove(&w->dir);
}

static void expect(struct world *w, bool holds, const char *finding)
{
	if (!holds && w->finding == NULL)
		w->finding = finding;
}

/* The write joins a batch. */
static void join(struct world *w, struct test_write *t)
{
	struct log_entry *e = t->entry;

	expect(w, e->seq.v == ++w->released[e->partition.v], "out of order");
	if (log_bulk_takes(w->chunks, e)) {
		expect(w, bulk_verify(w->bulk, &e->place) == OK, "chunk missing");
		expect(w, !bulk_is_settled(w->bulk, e->place.file), "file may be removed");
	}
	log_bulk_put(w->chunks, w->batch, e);
	kv_batch_clear(w->batch);
	write_free(t);
}

/* Returns true if the write was parked. */
static bool submit(struct world *w, uint16_t partition, size_t bytes, bool may_wait)
{
	struct test_write *t = calloc(1, sizeof(*t));
	uint64_t seq = ++w->submitted[partition];

	maker_begin(&w->maker, 1700000000);
	put_chunk(&w->maker, (guid){ .b = { 1 } }, (uint32_t)seq, bytes, 1700000000);
	t->entry =
		log_entry_pack((partition_id){ partition }, (log_seq){ seq }, 1, &w->maker.entry);
	t->entry->may_wait = may_wait;
	t->write =
		(struct log_write){ .partition = { partition }, .entries = &t->entry, .count = 1 };
	if (log_bodies_park(w->bodies, &t->write, w->now_ms))
		return true;
	join(w, t);
	return false;
}

static int release(struct world *w)
{
	struct message_list writes = { 0 };
	int rc = log_bodies_release(w->bodies, &writes);

	for (struct message *m; (m = message_list_take(&writes)) != NULL;)
		if (rc == OK)
			join(w, (struct test_write *)m);
		else
			write_free((struct test_write *)m);
	return rc;
}

/* All logs are truncated, so that only a run can keep a file from being removed. */
static void truncate_logs(struct world *w)
{
	for (uint16_t p = 0; p < (uint16_t)PARTITIONS; p++)
		log_bulk_drop(w->chunks, (partition_id){ p }, (log_seq){ w->released[p] });
	log_bulk_written(w->chunks);
	struct bulk_file *files;
	size_t count = bulk_files(w->bulk, &files);

	if (count > 0)
		bulk_end_file(w->bulk, files[count - 1].number);
	free(files);
}

static void step(struct world *w, struct test_random *r)
{
	uint16_t busy = (uint16_t)random_below(r, QUIET_PARTITION);

	switch (random_below(r, 9)) {
	case 0: submit(w, busy, BULK_CHUNK_MIN_BYTES, random_below(r, 4) > 0); break;
	case 1: submit(w, busy, 100, false); break;
	case 2:
		expect(w, !submit(w, QUIET_PARTITION, 100, false), "another partition waits");
		break;
	case 3:
		if (log_bodies_due_in_ms(w->bodies, w->now_ms) == 0)
			log_bodies_begin_run(w->bodies);
		break;
	case 4:
		fault_fail_nth(random_below(r, 4) == 0, ERR_NO_SPACE);
		ck_assert_int_eq(log_bodies_write(w->bodies, NULL) == ERR_NO_SPACE,
				 log_bodies_is_full(w->bodies));
		fault_fail_nth(0, OK);
		break;
	case 5: ck_assert_int_eq(release(w), OK); break;
	case 6: truncate_logs(w); break;
	default: w->now_ms += random_below(r, BODY_RUN_MILLISECONDS / 2); break;
	}
}

/* Returns the first finding, or NULL. */
static const char *simulate(struct test_random r)
{
	struct world w;

	world_open(&w);
	for (unsigned i = 0; i < STEPS && w.finding == NULL; i++)
		step(&w, &r);
	while (w.finding == NULL && !log_bodies_is_empty(w.bodies)) {
		log_bodies_begin_run(w.bodies);
		ck_assert_int_eq(log_bodies_write(w.bodies, NULL), OK);
		ck_assert_int_eq(release(&w), OK);
	}
	expect(&w, memcmp(w.submitted, w.released, sizeof(w.released)) == 0, "write lost");
	world_close(&w);
	return w.finding;
}

START_TEST(writes_follow_their_chunks_in_order)
{
	struct test_random seeds = random_start("log_bodies");

	for (unsigned i = 0; i < random_rounds(8); i++)
		ck_assert_pstr_eq(simulate((struct test_random){ random_u64(&seeds) }), NULL);
}
END_TEST

START_TEST(planted_mistakes_are_found)
{
	static const char *const cases[][2] = { { "chunk-overtaken", "out of order" },
						{ "chunk-not-synced", "chunk missing" } };

	if (!mistake_set(cases[_i][0]))
		return; /* built without hooks */
	const char *finding = simulate((struct test_random){ 1 });

	mistake_set(NULL);
	ck_assert_pstr_eq(finding, cases[_i][1]);
}
END_TEST

START_TEST(chunks_share_one_sync_until_a_client_waits)
{
	struct world w;

	world_open(&w);
	for (unsigned i = 0; i < 10; i++)
		ck_assert(submit(&w, 0, MESSAGE_CHUNK_BYTES, true));
	ck_assert_int_eq(log_bodies_due_in_ms(w.bodies, w.now_ms), BODY_RUN_MILLISECONDS);
	ck_assert_int_eq(log_bodies_due_in_ms(w.bodies, w.now_ms + BODY_RUN_MILLISECONDS), 0);
	ck_assert(submit(&w, 0, 100, false));
	ck_assert_int_eq(log_bodies_due_in_ms(w.bodies, w.now_ms), 0);
	log_bodies_begin_run(w.bodies);
	ck_assert_int_eq(log_bodies_write(w.bodies, NULL), OK);
	ck_assert_int_eq(release(&w), OK);
	ck_assert_uint_eq(w.released[0], 11);
	ck_assert_uint_eq(log_bodies_runs(w.bodies), 1);
	ck_assert_pstr_eq(w.finding, NULL);
	world_close(&w);
}
END_TEST

START_TEST(failed_run_releases_all_writes)
{
	struct world w;

	world_open(&w);
	submit(&w, 0, MESSAGE_CHUNK_BYTES, false);
	log_bodies_begin_run(w.bodies);
	submit(&w, 1, MESSAGE_CHUNK_BYTES, false);
	fault_fail_nth(1, ERR_IO);
	int rc = log_bodies_write(w.bodies, NULL);

	fault_fail_nth(0, OK);
	ck_assert_int_eq(release(&w), rc);
	ck_assert(log_bodies_is_empty(w.bodies) == (rc == ERR_IO));
	world_close(&w);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("log_bodies");
	TCase *t = tcase_create("log_bodies");
	SRunner *r = srunner_create(s);

	tcase_set_timeout(t, 120);
	tcase_add_test(t, writes_follow_their_chunks_in_order);
	tcase_add_loop_test(t, planted_mistakes_are_found, 0, 2);
	tcase_add_test(t, chunks_share_one_sync_until_a_client_waits);
	tcase_add_test(t, failed_run_releases_all_writes);
	suite_add_tcase(s, t);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
