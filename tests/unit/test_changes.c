/* What came between two copies of a data directory is replayed up to a moment. */
#include "tests/unit/await.h"
#include "tests/unit/storage_fixture.h"

#include "storage/backup/changes.h"
#include "storage/backup/data_copy.h"
#include "storage/log/log_budget.h"
#include "storage/log/log_hold.h"
#include "storage/log/marks.h"
#include "storage/state/generation.h"

#include <string.h>

enum { PARTITIONS = 3, ENTRIES = 20, FIRST_WHEN = 1000 };

static struct db *db_make(const struct fixture_dir *d)
{
	struct db_options o = { .dir = d->path, .partitions = PARTITIONS };
	struct db *db = NULL;
	struct buf why = { 0 };

	ck_assert_int_eq(db_open(&o, &db, &why), OK);
	buf_free(&why);
	return db;
}

static void written(struct log_write *w, void *receiver)
{
	(void)w;
	(void)receiver;
}

static void submit(struct db *db, struct log_write *w)
{
	w->done = written;
	log_submit(db->log, w);
	ck_assert_int_eq(log_step(db->log), OK);
	ck_assert_int_eq(w->result, OK);
}

/* The n-th entry is of the second FIRST_WHEN + n, in each partition but the first. */
static void fill(struct db *db)
{
	for (uint16_t p = 1; p < PARTITIONS; p++)
		for (uint64_t seq = 1; seq <= ENTRIES; seq++) {
			Tm__LogEntry entry = TM__LOG_ENTRY__INIT;

			entry.when = FIRST_WHEN + (int64_t)seq;
			struct log_entry *e =
				log_entry_pack((partition_id){ p }, (log_seq){ seq }, 7, &entry);
			submit(db, &(struct log_write){ .partition = { p },
							.adopt_version = 7,
							.entries = &e,
							.count = 1 });
			log_entry_unref(&e);
		}
}

static void truncate_to(struct db *db, uint16_t p, uint64_t seq)
{
	submit(db, &(struct log_write){
			   .partition = { p }, .truncate = true, .truncate_to = { { seq }, 7 } });
}

static struct log_bounds bounds_of(const struct db *db, uint16_t p)
{
	struct log_bounds b;

	log_bounds(db->log, (partition_id){ p }, &b);
	return b;
}

static void path_of(const struct fixture_dir *d, char ret[static 128])
{
	snprintf(ret, 128, "%s/changes", d->path);
}

START_TEST(up_to_a_moment)
{
	struct fixture_dir from = dir_make(), to = dir_make();
	struct log_pos none[PARTITIONS] = { 0 };
	struct log_pos all[PARTITIONS] = { { { 0 }, 0 }, { { ENTRIES }, 7 }, { { 5 }, 7 } };
	struct db *db = db_make(&from);
	struct buf why = { 0 };
	char path[128];

	fill(db);
	path_of(&from, path);
	ck_assert_int_eq(changes_write(db, none, all, path), OK);
	db_close(&db);
	db = db_make(&to);
	ck_assert_int_eq(
		changes_replay(db, path, (struct replay_limit){ .until = FIRST_WHEN + 8 }, &why),
		OK);
	db_close(&db);
	db = db_make(&to); /* it is on the disk */
	ck_assert_uint_eq(bounds_of(db, 0).last.seq.v, 0);
	ck_assert_uint_eq(bounds_of(db, 1).last.seq.v, 8);
	ck_assert_uint_eq(bounds_of(db, 2).last.seq.v, 5);
	ck_assert_uint_eq(bounds_of(db, 2).adopted, 7);
	db_close(&db);
	dir_remove(&to);
	to = dir_make();
	db = db_make(&to);
	ck_assert_int_eq(changes_replay(db, path,
					(struct replay_limit){ .until = INT64_MAX,
							       .only = &(partition_id){ 2 } },
					&why),
			 OK);
	ck_assert_uint_eq(bounds_of(db, 1).last.seq.v, 0);
	ck_assert_uint_eq(bounds_of(db, 2).last.seq.v, 5);
	db_close(&db);
	dir_remove(&from);
	dir_remove(&to);
}
END_TEST

static void replay_bytes(const char *path, const void *at, size_t bytes, int wanted)
{
	struct fixture_dir d = dir_make();
	struct db *db = db_make(&d);
	struct buf why = { 0 };
	FILE *f = fopen(path, "we");

	ck_assert(f != NULL && fwrite(at, 1, bytes, f) == bytes && fclose(f) == 0);
	ck_assert_int_eq(
		changes_replay(db, path, (struct replay_limit){ .until = INT64_MAX }, &why),
		wanted);
	ck_assert(why.bytes > 0);
	buf_free(&why);
	db_close(&db);
	dir_remove(&d);
}

START_TEST(what_is_no_file_of_changes_is_refused)
{
	static const char cut[] = "tidemark-changes 1\n\0\1\0\0\0\0\0\0\0\1\0\0\0\5";
	static const char gap[] = "tidemark-changes 1\n\0\1\0\0\0\0\0\0\0\2\0\0\0\1x";
	static const char foreign[] = "tidemark-changes 1\n\0\3\0\0\0\0\0\0\0\1\0\0\0\1x";
	static const char huge[] = "tidemark-changes 1\n\0\1\0\0\0\0\0\0\0\1\377\0\0\0";
	struct fixture_dir d = dir_make();
	char path[128];

	path_of(&d, path);
	replay_bytes(path, "", 0, ERR_BAD_INPUT);
	replay_bytes(path, "tidemark-changes 2\n", 19, ERR_BAD_INPUT);
	replay_bytes(path, cut, sizeof(cut) - 1, ERR_CORRUPT);
	replay_bytes(path, cut, 25, ERR_CORRUPT);
	replay_bytes(path, gap, sizeof(gap) - 1, ERR_MISSING);
	replay_bytes(path, foreign, sizeof(foreign) - 1, ERR_CORRUPT);
	replay_bytes(path, huge, sizeof(huge) - 1, ERR_CORRUPT);
	dir_remove(&d);
}
END_TEST

START_TEST(the_log_is_kept_for_the_next_copy)
{
	struct fixture_dir d = dir_make();
	struct db *db = db_make(&d);
	struct log_hold *h = log_hold_of(db->log);
	struct log_pos from[PARTITIONS] = { { { 0 }, 0 }, { { 4 }, 7 }, { { 0 }, 0 } };
	struct log_pos to[PARTITIONS] = { { { 0 }, 0 }, { { ENTRIES }, 7 }, { { 0 }, 0 } };
	char path[128];

	path_of(&d, path);
	fill(db);
	ck_assert(!log_hold_get(h, from));
	log_hold_set(h, from);
	truncate_to(db, 1, 10);
	ck_assert_uint_eq(bounds_of(db, 1).base.seq.v, 4);
	ck_assert_int_eq(changes_write(db, from, to, path), OK);
	log_hold_set(h, to); /* that was taken */
	truncate_to(db, 1, 10);
	ck_assert_uint_eq(bounds_of(db, 1).base.seq.v, 10);
	ck_assert_int_eq(changes_write(db, from, to, path), ERR_NOT_FOUND);
	ck_assert_int_ne(access(path, F_OK), 0);
	log_hold_release(h);
	truncate_to(db, 2, 3);
	ck_assert_uint_eq(bounds_of(db, 2).base.seq.v, 3);
	ck_assert(!log_hold_get(h, from));
	db_close(&db);
	dir_remove(&d);
}
END_TEST

static void fill_and_apply(struct db *db)
{
	struct db_partition facts;

	fill(db);
	for (partition_id p = { 1 }; p.v < PARTITIONS; p.v++)
		ck_assert_int_eq(changes_settle(db, p, &facts), OK);
}

static struct data_copy_facts make_copy(struct data_copy *copy)
{
	struct data_copy_facts facts;

	ck_assert_int_eq(data_copy_begin(copy), OK);
	await((data_copy_look(copy, &facts), facts.state != DATA_COPY_IN_WORK));
	ck_assert_int_eq(facts.state, DATA_COPY_READY);
	return facts;
}

/* The pointer on the disk changes before the store learns of it. */
START_TEST(a_copy_promises_nothing_for_a_partition_that_is_being_dropped)
{
	struct fixture_dir d = dir_make();
	struct db *db = db_make(&d);
	struct data_copy *copy = data_copy_new(db, d.path);
	const struct pgen empty = { { 1 }, GENERATION_FIRST + 1 };
	struct marks *marks = NULL;
	char path[128];

	fill_and_apply(db);
	ck_assert_int_eq(generation_install(db->state_kv, empty, (struct log_pos){ 0 }), OK);
	snprintf(path, sizeof(path), "%s/marks", make_copy(copy).path);
	ck_assert_int_eq(marks_open_read_only(path, PARTITIONS, &marks), OK);
	ck_assert(marks_has(marks, (partition_id){ 1 })); /* or its rows would count as damaged */
	ck_assert_uint_eq(marks_get(marks, (partition_id){ 1 }).seq.v, 0);
	ck_assert_uint_eq(marks_get(marks, (partition_id){ 2 }).seq.v, ENTRIES);
	marks_close(&marks);
	data_copy_free(&copy);
	db_close(&db);
	dir_remove(&d);
}
END_TEST

START_TEST(a_running_backup_keeps_its_log_when_the_older_log_exceeds_the_budget)
{
	const bool does_backup_succeed = _i == 1;
	struct fixture_dir d = dir_make();
	struct db *db = db_make(&d);
	struct data_copy *copy = data_copy_new(db, d.path);
	struct log_pos held[PARTITIONS];

	make_copy(copy);
	ck_assert_int_eq(data_copy_taken(copy, "first", 0, true), OK);
	fill_and_apply(db);
	struct data_copy_facts running = make_copy(copy);

	ck_assert_str_eq(running.after, "first");
	ck_assert(!log_budget_review(db->log, (struct log_cost){ UINT64_MAX, UINT64_MAX, 1 }));
	ck_assert_int_eq(log_step(db->log), OK);
	ck_assert(log_hold_get(log_hold_of(db->log), held));
	ck_assert_uint_eq(held[1].seq.v, ENTRIES);
	if (does_backup_succeed)
		ck_assert_int_eq(data_copy_taken(copy, "second", 0, true), OK);
	struct data_copy_facts next = make_copy(copy);

	ck_assert_str_eq(next.after, does_backup_succeed ? "second" : "");
	data_copy_free(&copy);
	db_close(&db);
	dir_remove(&d);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("changes");
	TCase *c = tcase_create("changes");
	SRunner *r = srunner_create(s);

	tcase_set_timeout(c, 60);
	tcase_add_test(c, up_to_a_moment);
	tcase_add_test(c, what_is_no_file_of_changes_is_refused);
	tcase_add_test(c, the_log_is_kept_for_the_next_copy);
	tcase_add_test(c, a_copy_promises_nothing_for_a_partition_that_is_being_dropped);
	tcase_add_loop_test(c, a_running_backup_keeps_its_log_when_the_older_log_exceeds_the_budget,
			    0, 2);
	suite_add_tcase(s, c);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
