/* What the log costs, and which entries exceed its budget. */
#include "tests/unit/log_node.h"
#include "tests/unit/storage_records.h"

#include "storage/base/limits.h"
#include "storage/log/log_budget.h"
#include "storage/log/log_hold.h"
#include "storage/log/log_sizes.h"

enum { PARTITIONS = 3, VERSION = 7 };
enum { IN_ROW = 20000, IN_FILE = MESSAGE_CHUNK_BYTES }; /* bytes of a chunk */

static const struct log_cost plenty = { UINT64_MAX, UINT64_MAX, UINT64_MAX };

static void write_now(struct node *n, struct log_write w)
{
	w.done = ignore_result;
	log_submit(n->log, &w);
	ck_assert_int_eq(log_step(n->log), OK);
	ck_assert_int_eq(w.result, OK);
}

static struct log_bounds bounds_of(const struct node *n, uint16_t p)
{
	struct log_bounds b;

	log_bounds(n->log, (partition_id){ p }, &b);
	return b;
}

static void append_chunks(struct node *n, uint16_t p, unsigned count, size_t bytes)
{
	struct entry_maker m;

	maker_init(&m);
	for (uint32_t i = 0; i < count; i++) {
		maker_begin(&m, 1700000000);
		put_chunk(&m, (guid){ .b = { 1 } }, i, bytes, 1700000000);
		struct log_entry *e = maker_end(&m);

		e->partition.v = p;
		e->seq.v = bounds_of(n, p).last.seq.v + 1;
		e->version = VERSION;
		write_now(n, (struct log_write){ .partition = { p }, .entries = &e, .count = 1 });
		log_entry_unref(&e);
	}
	arena_free(&m.a);
}

/* It leaves the version to the log. */
static void truncate_to(struct node *n, uint16_t p, uint64_t seq)
{
	write_now(n, (struct log_write){
			     .partition = { p }, .truncate = true, .truncate_to.seq.v = seq });
}

static void assert_excess(struct node *n, struct log_cost bounds, const uint64_t *expected)
{
	log_budget_review(n->log, bounds);
	for (partition_id p = { 0 }; p.v < PARTITIONS; p.v++)
		ck_assert_uint_eq(log_budget_excess(n->log, p).v, expected[p.v]);
}

static uint64_t disk_bytes(struct node *n)
{
	struct log_figures f;

	log_budget_review(n->log, plenty);
	log_figures(n->log, &f);
	return f.disk_bytes;
}

START_TEST(the_largest_partitions_lose_their_oldest_entries)
{
	struct node n = { .dir = dir_make() };
	struct log_cost few_entries = plenty, few_rows = plenty, small_disk = plenty;

	few_entries.entries = 12;
	few_rows.row_bytes = small_disk.disk_bytes = 12 * IN_ROW + IN_ROW / 2;
	node_open(&n, PARTITIONS);
	append_chunks(&n, 0, 2, IN_ROW);
	append_chunks(&n, 1, 20, IN_ROW);
	append_chunks(&n, 2, 6, IN_ROW);
	for (int start = 0; start < 2; start++) {
		assert_excess(&n, plenty, (uint64_t[]){ 0, 0, 0 });
		assert_excess(&n, few_entries, (uint64_t[]){ 0, 15, 1 });
		assert_excess(&n, few_rows, (uint64_t[]){ 0, 15, 1 });
		assert_excess(&n, small_disk, (uint64_t[]){ 0, 15, 1 });
		node_close(&n);
		node_open(&n, PARTITIONS);
	}
	truncate_to(&n, 1, 16);
	ck_assert_uint_eq(bounds_of(&n, 1).base.version, VERSION);
	assert_excess(&n, few_rows, (uint64_t[]){ 0, 0, 0 });
	write_now(&n, (struct log_write){
			      .partition = { 2 }, .cut = true, .cut_to = { { 1 }, VERSION } });
	write_now(&n, (struct log_write){ .partition = { 1 }, .begin = true });
	ck_assert_uint_eq(disk_bytes(&n) / IN_ROW, 3);
	node_close(&n);
	dir_remove(&n.dir);
}
END_TEST

START_TEST(one_chunk_costs_its_whole_file)
{
	struct node n = { .dir = dir_make() };
	struct log_cost bounds = plenty;

	node_open(&n, PARTITIONS);
	append_chunks(&n, 2, 1, IN_ROW);
	for (uint32_t file = 1; file <= 3; file++) {
		append_chunks(&n, 0, 1, IN_FILE);
		append_chunks(&n, 1, 9, IN_FILE);
		bulk_end_file(n.bulk, file);
	}
	truncate_to(&n, 1, 27);
	for (int start = 0; start < 2; start++) {
		ck_assert_uint_eq(disk_bytes(&n) / IN_FILE, 30);
		bounds.disk_bytes = UINT64_C(25) * IN_FILE;
		assert_excess(&n, bounds, (uint64_t[]){ 1, 0, 0 });
		bounds.disk_bytes = UINT64_C(5) * IN_FILE; /* the last file always fits */
		assert_excess(&n, bounds, (uint64_t[]){ 2, 0, 0 });
		node_close(&n);
		node_open(&n, PARTITIONS);
	}
	truncate_to(&n, 0, 2);
	ck_assert_uint_eq(disk_bytes(&n) / IN_FILE, 10);
	ck_assert(bulk_is_settled(n.bulk, 2) && !bulk_is_settled(n.bulk, 3));
	node_close(&n);
	dir_remove(&n.dir);
}
END_TEST

START_TEST(a_hold_is_measured_by_itself)
{
	struct node n = { .dir = dir_make() };
	struct log_pos from[PARTITIONS] = { [1] = { { 10 }, VERSION } };
	struct log_cost bounds = plenty;

	node_open(&n, PARTITIONS);
	log_hold_set(log_hold_of(n.log), from);
	append_chunks(&n, 1, 15, IN_ROW);
	bounds.disk_bytes = 1; /* LOG_HOLD_MIN_BYTES applies */
	bounds.entries = 5;
	ck_assert(!log_budget_review(n.log, bounds));
	truncate_to(&n, 1, 15);
	ck_assert_uint_eq(bounds_of(&n, 1).base.seq.v, 10);
	bounds.entries = 4;
	ck_assert(log_budget_review(n.log, bounds));
	ck_assert(!log_budget_review(n.log, bounds)); /* so it is logged once */
	ck_assert(!log_hold_get(log_hold_of(n.log), from));
	ck_assert_int_eq(log_step(n.log), OK);
	ck_assert_uint_eq(bounds_of(&n, 1).base.seq.v, 15);
	node_close(&n);
	dir_remove(&n.dir);
}
END_TEST

START_TEST(a_delayed_truncation_resumes_when_the_hold_is_over)
{
	struct node n = { .dir = dir_make() };
	struct log_pos from[PARTITIONS] = { [1] = { { 10 }, VERSION } };

	node_open(&n, PARTITIONS);
	log_hold_set(log_hold_of(n.log), from);
	append_chunks(&n, 1, 15, IN_ROW);
	truncate_to(&n, 1, 15);
	log_hold_release(log_hold_of(n.log));
	ck_assert(!log_budget_review(n.log, plenty));
	ck_assert_int_eq(log_step(n.log), OK);
	ck_assert_uint_eq(bounds_of(&n, 1).base.seq.v, 15);
	node_close(&n);
	dir_remove(&n.dir);
}
END_TEST

START_TEST(small_entries_share_a_step)
{
	struct log_sizes s = { 0 };

	for (log_seq seq = { 1 }; seq.v <= 10000; seq.v++)
		log_sizes_add(&s, seq, 100);
	uint64_t total = log_sizes_after(&s, (log_seq){ 0 });
	log_seq excess = log_sizes_excess(&s, total / 4);

	ck_assert_uint_le(s.count, total / LOG_SIZES_STEP_BYTES + 1);
	ck_assert(excess.v >= 7500 && excess.v < 7500 + LOG_SIZES_STEP_BYTES / 100);
	log_sizes_truncate(&s, excess);
	ck_assert_uint_eq(log_sizes_excess(&s, total / 4).v, 0);
	log_sizes_clear(&s);
}
END_TEST

static void assert_reach(struct node *n, struct log_cost bounds, uint64_t now_seconds,
			 enum log_bound bound, double seconds)
{
	log_budget_forecast(n->log, bounds, now_seconds * 1000);
	const struct log_reach reach = log_budget_reach(n->log);

	ck_assert_int_eq(reach.bound, bound);
	ck_assert_double_eq_tol(reach.seconds, seconds, seconds / 50 + 1);
}

START_TEST(the_reach_follows_from_the_recent_growth_and_the_first_bound)
{
	struct node n = { .dir = dir_make() };
	const struct log_cost bounds = { UINT64_C(210) * (IN_ROW + IN_FILE), UINT64_C(300) * IN_ROW,
					 800 };
	struct log_cost other = bounds;

	node_open(&n, PARTITIONS);
	log_budget_set(n.log, (struct log_budget){ 5, bounds.row_bytes, bounds.entries });
	ck_assert_uint_eq(log_budget_bounds(n.log).row_bytes, bounds.row_bytes);
	ck_assert_uint_eq(log_budget_bounds(n.log).entries, bounds.entries);
	assert_reach(&n, bounds, 1, LOG_BOUND_NONE, 0);
	append_chunks(&n, 0, 1, IN_ROW);
	append_chunks(&n, 1, 1, IN_FILE);
	assert_reach(&n, bounds, 11, LOG_BOUND_DISK, 2000);
	other.disk_bytes *= 10;
	assert_reach(&n, other, 11, LOG_BOUND_ROWS, 3000);
	other.row_bytes *= 10;
	assert_reach(&n, other, 11, LOG_BOUND_ENTRIES, 4000);
	assert_reach(&n, other, 301, LOG_BOUND_ENTRIES, 120000);
	assert_reach(&n, other, 601, LOG_BOUND_NONE, 0);
	node_close(&n);
	dir_remove(&n.dir);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("log_budget");
	TCase *t = tcase_create("log_budget");

	tcase_set_timeout(t, 120);
	tcase_add_test(t, the_largest_partitions_lose_their_oldest_entries);
	tcase_add_test(t, one_chunk_costs_its_whole_file);
	tcase_add_test(t, a_hold_is_measured_by_itself);
	tcase_add_test(t, a_delayed_truncation_resumes_when_the_hold_is_over);
	tcase_add_test(t, small_entries_share_a_step);
	tcase_add_test(t, the_reach_follows_from_the_recent_growth_and_the_first_bound);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
