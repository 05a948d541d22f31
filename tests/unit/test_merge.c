/* One data directory of what several nodes had: of each partition the state that is furthest. */
#include "tests/unit/rows_fixture.h"

#include "storage/backup/merge.h"
#include "storage/datadir/identity.h"

enum { PARTITIONS = 6, MESSAGES = 5, BODY_BYTES = 100 * 1024 };

static enum merged_what found[PARTITIONS];

static void told(const struct merged *m)
{
	found[m->partition.v] = m->what;
}

static struct db *db_make(const struct fixture_dir *d)
{
	struct db_options o = { .dir = d->path, .partitions = PARTITIONS };
	struct db *db = NULL;
	struct buf why = { 0 };

	ck_assert_int_eq(db_open(&o, &db, &why), OK);
	buf_free(&why);
	return db;
}

/* Of one cluster: the identity of the one is the other's, too. */
static void make_two(struct fixture_dir *a, struct fixture_dir *b)
{
	char from[128], to[128];

	*a = dir_make();
	*b = dir_make();
	struct db *db = db_make(a);
	db_close(&db);
	snprintf(from, sizeof(from), "%s/node", a->path);
	snprintf(to, sizeof(to), "%s/node", b->path);
	ck_assert_int_eq(link(from, to), 0);
}

static struct row_place have(struct db *db, uint16_t p, uint64_t seq, uint64_t version)
{
	struct pgen at = store_pgen(db->store, (partition_id){ p });

	rows_fill(db->state_kv, at, (struct log_pos){ { seq }, version }, MESSAGES + p, BODY_BYTES);
	return rows_sum(db->state_kv, NULL, at);
}

static void check_state(struct db *db, uint16_t p, uint64_t seq, const struct row_place *rows)
{
	struct db_partition part;
	struct row_place now =
		rows_sum(db->state_kv, NULL, store_pgen(db->store, (partition_id){ p }));

	ck_assert_int_eq(db_partition(db, (partition_id){ p }, &part), OK);
	ck_assert_uint_eq(part.applied.seq.v, seq);
	ck_assert_uint_eq(part.log.last.seq.v, seq);
	ck_assert(part.seam == SEAM_FINE && !part.short_of_mark && !part.mark_damaged);
	sums_equal(&now, rows);
}

START_TEST(the_state_that_is_furthest_counts)
{
	struct fixture_dir a, b;
	struct buf why = { 0 };

	make_two(&a, &b);
	struct db *to = db_make(&a), *from = db_make(&b);
	have(to, 1, 9, 7);
	have(to, 2, 9, 7);
	have(to, 3, 90, 7); /* it went on alone for a while, and that was never committed */
	struct row_place missing = have(from, 0, 5, 3), newer = have(from, 2, 10, 7),
			 later = have(from, 3, 20, 8);
	have(from, 1, 9, 7);
	for (int again = 0; again < 2; again++) {
		enum merged_what taken = again ? MERGED_KEPT : MERGED_TAKEN;

		ck_assert_int_eq(merge_all(to, from, told, &why), OK);
		ck_assert_int_eq(found[0], taken);
		ck_assert_int_eq(found[1], MERGED_KEPT);
		ck_assert_int_eq(found[2], taken);
		ck_assert_int_eq(found[3], taken);
		ck_assert_int_eq(found[4], MERGED_EMPTY);
		db_close(&to);
		to = db_make(&a);
	}
	check_state(to, 0, 5, &missing);
	check_state(to, 2, 10, &newer);
	check_state(to, 3, 20, &later);
	db_close(&to);
	db_close(&from);
	dir_remove(&a);
	dir_remove(&b);
}
END_TEST

START_TEST(what_is_damaged_takes_no_place)
{
	struct fixture_dir a, b;
	struct buf why = { 0 };
	struct key k;

	make_two(&a, &b);
	struct db *to = db_make(&a), *from = db_make(&b);
	struct row_place had = have(to, 1, 5, 7);
	have(from, 1, 9, 7);
	rows_put(from->state_kv, TABLE_SUBSCRIPTION,
		 span_of(key_generation(&k, store_pgen(from->store, (partition_id){ 1 })).at,
			 KEY_GENERATION_BYTES + 1), /* of no table */
		 span_of("", 0));
	ck_assert_int_eq(merge_all(to, from, told, &why), OK);
	ck_assert_int_eq(found[1], MERGED_UNREADABLE);
	struct row_place now =
		rows_sum(to->state_kv, NULL, store_pgen(to->store, (partition_id){ 1 }));
	sums_equal(&now, &had);
	db_close(&to);
	db_close(&from);
	dir_remove(&a);
	dir_remove(&b);
}
END_TEST

START_TEST(other_clusters_are_refused)
{
	struct fixture_dir a = dir_make(), b = dir_make();
	struct db *to = db_make(&a), *from = db_make(&b);
	struct buf why = { 0 };

	ck_assert_int_eq(merge_all(to, from, told, &why), ERR_BAD_INPUT);
	ck_assert(why.bytes > 0);
	buf_free(&why);
	db_close(&to);
	db_close(&from);
	dir_remove(&a);
	dir_remove(&b);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("merge");
	TCase *c = tcase_create("merge");
	SRunner *r = srunner_create(s);

	tcase_set_timeout(c, 60);
	tcase_add_test(c, the_state_that_is_furthest_counts);
	tcase_add_test(c, what_is_damaged_takes_no_place);
	tcase_add_test(c, other_clusters_are_refused);
	suite_add_tcase(s, c);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
