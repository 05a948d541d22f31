/* The speed of a routine scrub of 16 TiB, and the warning before it is late. */
#include "storage/scrub/scrub_pace.h"

#include <check.h>

#define TOTAL_BYTES (UINT64_C(16) << 40)
#define DAY         INT64_C(86400)
enum { PIECE_BYTES = 1 << 30, START = 1700000000 };

static const struct scrub_limits fixed = { UINT64_C(14000) * DAY, 64 << 20, 5 };
static const struct scrub_limits automatic = { UINT64_C(14000) * DAY, 64 << 20, 0 };

/* The previous pass has just ended. */
static struct scrub_progress new_pass(uint64_t total_bytes)
{
	return (struct scrub_progress){ START, START, START + 14 * DAY, total_bytes, 0 };
}

static struct scrub_effort piece_at(double cpu_ns_per_byte)
{
	uint64_t ns = (uint64_t)(cpu_ns_per_byte * PIECE_BYTES);

	return (struct scrub_effort){ PIECE_BYTES, ns, ns };
}

/* Returns the days that the pass takes for `work_bytes`, which include its lookups. */
static double days_of(const struct scrub_limits *limits, struct scrub_progress pass,
		      uint64_t work_bytes, struct scrub_effort piece)
{
	uint64_t ns = 0;

	for (uint64_t done = 0; done < work_bytes; done += piece.bytes) {
		ns += scrub_pace_ns(limits, &pass, piece);
		pass.now = START + (int64_t)(ns / 1000000000);
	}
	return (double)(pass.now - START) / DAY;
}

START_TEST(the_share_of_a_core_follows_from_the_period)
{
	const struct scrub_progress pass = new_pass(TOTAL_BYTES);
	struct scrub_limits longer = automatic;
	struct scrub_progress slower = pass;

	longer.period_ms *= 2;
	slower.due += 14 * DAY;
	ck_assert_double_eq_tol(days_of(&fixed, pass, TOTAL_BYTES, piece_at(3.4)), 13.8, 0.1);
	ck_assert_double_eq_tol(days_of(&automatic, pass, TOTAL_BYTES, piece_at(3.4)), 3.5, 0.1);
	ck_assert_double_eq_tol(days_of(&longer, slower, TOTAL_BYTES, piece_at(3.4)), 7, 0.1);
}
END_TEST

/* 200 million small messages occupy little, but need many lookups. */
START_TEST(a_pass_that_has_missed_its_aim_accelerates_up_to_the_bandwidth)
{
	struct scrub_progress pass = new_pass(UINT64_C(200) << 30);

	ck_assert_double_lt(days_of(&automatic, pass, UINT64_C(2) << 40, piece_at(1)), 7);
	pass.due = START - DAY; /* the node was down */
	ck_assert_uint_eq(scrub_pace_ns(&automatic, &pass, piece_at(1)), UINT64_C(16000000000));
}
END_TEST

START_TEST(the_warning_comes_at_the_start_of_a_pass_that_is_too_slow)
{
	struct scrub_progress pass = new_pass(TOTAL_BYTES);
	struct scrub_effort slow_disk = piece_at(0.5);
	const struct scrub_effort none = { 0 }, few = { 1 << 20, 1000000000, 1000000000 };

	slow_disk.wall_ns *= 200;
	ck_assert(scrub_pace_is_behind(&fixed, &pass, piece_at(3.4)));
	ck_assert(scrub_pace_is_behind(&automatic, &pass, slow_disk));
	ck_assert(!scrub_pace_is_behind(&fixed, &pass, piece_at(0.5)));
	ck_assert(!scrub_pace_is_behind(&automatic, &pass, piece_at(3.4)));
	ck_assert(!scrub_pace_is_behind(&fixed, &pass, few));
	pass.total_bytes *= 5;
	ck_assert(scrub_pace_is_behind(&automatic, &pass, none));
	pass.verified_bytes = pass.total_bytes + 1;
	ck_assert(!scrub_pace_is_behind(&automatic, &pass, none));
	pass.now += 13 * DAY;
	ck_assert(scrub_pace_is_behind(&automatic, &pass, none));
	pass.due = 0;
	ck_assert(!scrub_pace_is_behind(&automatic, &pass, none));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("scrub_pace");
	TCase *t = tcase_create("scrub_pace");

	tcase_add_test(t, the_share_of_a_core_follows_from_the_period);
	tcase_add_test(t, a_pass_that_has_missed_its_aim_accelerates_up_to_the_bandwidth);
	tcase_add_test(t, the_warning_comes_at_the_start_of_a_pass_that_is_too_slow);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
