/* A batch waits for those who were answered just before, but not for those who do not come. */
#include "replication/partition/gather.h"
#include "storage/base/limits.h"

#include <check.h>
#include <stdlib.h>

enum { NOW = 1000000, SHORT_ROUND = 300 };

START_TEST(one_client_never_waits)
{
	struct gather g = { 0 };

	ck_assert_uint_eq(gather_left_us(&g, 1, NOW), 0);
	gather_answered(&g, 1, 0, SHORT_ROUND, NOW);
	ck_assert_uint_eq(gather_left_us(&g, 1, NOW + 10), 0);
}
END_TEST

START_TEST(most_are_waited_for)
{
	struct gather g = { 0 };

	gather_answered(&g, 5, 3, SHORT_ROUND, NOW);
	ck_assert_uint_eq(gather_left_us(&g, 3, NOW), GATHER_MIN_MICROSECONDS);
	ck_assert_uint_eq(gather_left_us(&g, 5, NOW + 100), GATHER_MIN_MICROSECONDS - 100);
	ck_assert_uint_eq(gather_left_us(&g, 8, NOW + 200), 0);
	ck_assert_uint_eq(gather_left_us(&g, 1, NOW + 200), 0); /* it left */
}
END_TEST

START_TEST(the_wait_follows_the_round_within_limits)
{
	const uint64_t rounds[] = { 0, 4000, 60000000 };
	const uint64_t waits[] = { GATHER_MIN_MICROSECONDS, 8000, GATHER_MAX_MICROSECONDS };
	struct gather g = { .round_us = rounds[_i] };

	gather_answered(&g, 32, 0, rounds[_i], NOW);
	ck_assert_uint_eq(gather_left_us(&g, 29, NOW), waits[_i]);
	ck_assert_uint_eq(gather_left_us(&g, 29, NOW + waits[_i]), 0);
	gather_answered(&g, 32, 0, rounds[_i], NOW);
	ck_assert(gather_holds(&g)); /* most had returned */
	ck_assert_uint_eq(gather_left_us(&g, 30, NOW), 0);
}
END_TEST

START_TEST(one_slow_answer_does_not_lengthen_the_wait_much)
{
	struct gather g = { .round_us = SHORT_ROUND };

	gather_answered(&g, 32, 0, 3000000, NOW);
	ck_assert_uint_lt(gather_left_us(&g, 1, NOW), 3 * GATHER_MIN_MICROSECONDS);
}
END_TEST

START_TEST(a_crowd_gets_more_time_within_a_limit)
{
	struct gather few = { 0 }, many = { 0 };

	gather_answered(&few, 42, 0, SHORT_ROUND, NOW);
	ck_assert_uint_eq(gather_left_us(&few, 1, NOW), GATHER_MIN_MICROSECONDS + 20000);
	gather_answered(&many, 5000, 0, SHORT_ROUND, NOW);
	ck_assert_uint_eq(gather_left_us(&many, 1, NOW), GATHER_MIN_MICROSECONDS + 80000);
}
END_TEST

/* After a burst, independent clients arrive at a steady rate. */
START_TEST(long_waits_do_not_sustain_themselves)
{
	const uint64_t gap_us = 100u << _i;
	struct gather g = { 0 };
	uint64_t now = NOW;
	uint32_t waiting = 200;

	for (int round = 0; round < 40; round++) {
		gather_answered(&g, waiting, 0, SHORT_ROUND, now);
		for (waiting = 1; gather_left_us(&g, waiting, now += gap_us) > 0;)
			waiting++;
	}
	ck_assert_uint_le(waiting * gap_us, GATHER_MIN_MICROSECONDS + gap_us);
}
END_TEST

/* A single client works next to a partition whose ops stay in flight. */
START_TEST(a_round_that_hangs_rarely_delays_others)
{
	struct gather g = { .flying = GATHER_LARGE_ROUND_OPS };
	uint64_t now = NOW, left;
	unsigned delayed = 0;

	ck_assert(gather_holds(&g));
	for (int i = 0; i < 1000; i++) {
		uint64_t came = now;

		while (gather_holds(&g) && (left = gather_left_us(&g, 1, now)) > 0)
			now += left;
		ck_assert_uint_le(now - came, 2 * GATHER_MIN_MICROSECONDS);
		delayed += now > came;
		now += SHORT_ROUND;
		gather_answered(&g, 1, 0, SHORT_ROUND, now);
	}
	ck_assert_uint_lt(delayed, 20);
}
END_TEST

static bool is_held(struct gather *g)
{
	gather_answered(g, 10, 0, SHORT_ROUND, NOW);
	return gather_left_us(g, 1, NOW) > 0;
}

START_TEST(who_does_not_come_is_waited_for_ever_more_rarely)
{
	struct gather g = { 0 };
	unsigned before = 0;

	for (int i = 0; i < 5; i++) {
		unsigned let_go = 0;

		while (!is_held(&g))
			let_go++;
		ck_assert_uint_ge(let_go, 2 * before);
		ck_assert_uint_eq(gather_left_us(&g, 1, NOW + GATHER_MIN_MICROSECONDS), 0);
		before = let_go;
	}
	ck_assert_uint_gt(before, 8);
	while (!is_held(&g))
		;
	ck_assert_uint_eq(gather_left_us(&g, 10, NOW + 1), 0); /* they are back */
	ck_assert(is_held(&g));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("gather");
	TCase *t = tcase_create("gather");

	tcase_add_test(t, one_client_never_waits);
	tcase_add_test(t, most_are_waited_for);
	tcase_add_loop_test(t, the_wait_follows_the_round_within_limits, 0, 3);
	tcase_add_test(t, one_slow_answer_does_not_lengthen_the_wait_much);
	tcase_add_test(t, a_crowd_gets_more_time_within_a_limit);
	tcase_add_loop_test(t, long_waits_do_not_sustain_themselves, 0, 6);
	tcase_add_test(t, a_round_that_hangs_rarely_delays_others);
	tcase_add_test(t, who_does_not_come_is_waited_for_ever_more_rarely);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
