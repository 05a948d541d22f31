/* The periodic thread: its rounds, wake-ups and ways to stop. */
#include "tests/unit/await.h"

#include "storage/base/err.h"
#include "storage/base/periodic.h"

#include <stdlib.h>

enum { HOUR_MILLISECONDS = 3600 * 1000 };

static struct periodic *thread;
static struct {
	_Atomic uint64_t wait_ms;
	_Atomic unsigned begun, ended;
	_Atomic bool hangs, rests, has_rested, has_run;
} rounds;

static uint64_t count_round(void *data)
{
	(void)data;
	rounds.begun++;
	while (rounds.hangs)
		(void)usleep(1000);
	if (rounds.rests)
		rounds.has_rested = periodic_rest(thread, HOUR_MILLISECONDS);
	rounds.has_run = true;
	rounds.ended++;
	return rounds.wait_ms;
}

static void setup(void)
{
	rounds.wait_ms = PERIODIC_UNTIL_WOKEN;
	rounds.begun = rounds.ended = 0;
	rounds.hangs = rounds.rests = rounds.has_rested = rounds.has_run = false;
	thread = periodic_new("test", count_round, NULL);
}

static void teardown(void)
{
	if (thread != NULL)
		periodic_stop(thread);
	periodic_free(&thread);
}

START_TEST(rounds_repeat_after_the_time_that_they_return)
{
	uint64_t began_ms = clock_boot_ms();

	rounds.wait_ms = 20;
	ck_assert_int_eq(periodic_start(thread), OK);
	await(rounds.begun >= 4);
	ck_assert_uint_ge(clock_boot_ms() - began_ms, 3 * rounds.wait_ms - 1);
}
END_TEST

START_TEST(a_wake_up_and_a_stop_end_the_wait)
{
	rounds.wait_ms = _i == 0 ? HOUR_MILLISECONDS : PERIODIC_UNTIL_WOKEN;
	ck_assert_int_eq(periodic_start(thread), OK);
	await(rounds.ended == 1);
	periodic_wake(thread);
	await(rounds.ended == 2);
	periodic_stop(thread);
	ck_assert_uint_eq(rounds.begun, 2);
}
END_TEST

START_TEST(wake_ups_during_a_round_cause_one_more)
{
	rounds.hangs = true;
	ck_assert_int_eq(periodic_start(thread), OK);
	await(rounds.begun == 1);
	for (int i = 0; i < 3; i++)
		periodic_wake(thread);
	rounds.hangs = false;
	await(rounds.ended >= 2);
	periodic_stop(thread);
	ck_assert_uint_eq(rounds.begun, 2);
}
END_TEST

START_TEST(only_a_cancellation_ends_a_rest)
{
	rounds.rests = true;
	ck_assert_int_eq(periodic_start(thread), OK);
	await(rounds.begun == 1);
	periodic_wake(thread);
	ck_assert(!periodic_await(thread, &rounds.has_run, 50));
	ck_assert(!periodic_is_canceled(thread));
	periodic_stop(thread);
	ck_assert(periodic_is_canceled(thread) && !rounds.has_rested);
	ck_assert_uint_eq(rounds.ended, 1);
}
END_TEST

START_TEST(the_owner_can_wait_for_a_result)
{
	ck_assert_int_eq(periodic_start(thread), OK);
	ck_assert(periodic_await(thread, &rounds.has_run, HOUR_MILLISECONDS));
	ck_assert(periodic_stop_within(thread, HOUR_MILLISECONDS));
}
END_TEST

START_TEST(a_thread_that_never_started_stops)
{
	ck_assert(periodic_stop_within(thread, 0));
	periodic_stop(thread);
	ck_assert_uint_eq(rounds.begun, 0);
}
END_TEST

START_TEST(a_hanging_round_is_abandoned)
{
	static struct periodic *volatile abandoned; /* not a leak to the sanitizer */

	rounds.hangs = true;
	ck_assert_int_eq(periodic_start(thread), OK);
	await(rounds.begun == 1);
	abandoned = thread;
	thread = NULL;
	ck_assert(!periodic_stop_within(abandoned, 10));
	rounds.hangs = false;
	await(rounds.ended == 1);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("periodic");
	TCase *t = tcase_create("periodic");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, rounds_repeat_after_the_time_that_they_return);
	tcase_add_loop_test(t, a_wake_up_and_a_stop_end_the_wait, 0, 2);
	tcase_add_test(t, wake_ups_during_a_round_cause_one_more);
	tcase_add_test(t, only_a_cancellation_ends_a_rest);
	tcase_add_test(t, the_owner_can_wait_for_a_result);
	tcase_add_test(t, a_thread_that_never_started_stops);
	tcase_add_test(t, a_hanging_round_is_abandoned);
	suite_add_tcase(s, t);

	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
