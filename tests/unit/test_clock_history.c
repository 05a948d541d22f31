/* The history behind the expiry clock (rules EC1 to EC3, CH1 and CH2). */
#include "storage/base/clock_history.h"
#include "storage/base/time_units.h"

#include <check.h>
#include <glib.h>

enum { TRUE_OFFSET = 1800000000, MONTH = 30 * DAY_SECONDS, JUMP = 40 * DAY_SECONDS };

static struct clock_history history;
static struct clock_sample now;

static void start(void)
{
	now = (struct clock_sample){ 1000, TRUE_OFFSET + 1000 };
	clock_history_init(&history, now);
}

static void pass(int64_t seconds)
{
	now.uptime += seconds;
	now.time += seconds;
	clock_history_observe(&history, now);
}

static void jump(int64_t seconds)
{
	now.time += seconds;
	clock_history_observe(&history, now);
}

static void reboot(int64_t gap)
{
	struct buf saved = { 0 };

	clock_history_put(&history, now, &saved);
	now = (struct clock_sample){ 5, now.time + gap };
	ck_assert(clock_history_restore(&history, now, buf_span(&saved)));
	buf_free(&saved);
}

#define LAG(period) clock_history_lag(&history, now, period)
#define FIGURES     clock_history_figures(&history, now)

START_TEST(a_jump_matters_for_one_period)
{
	pass(JUMP); /* as in a suspension that the kernel knows of */
	jump(CLOCK_TOLERANCE_SECONDS);
	ck_assert_int_eq(LAG(MONTH), 0);
	jump(JUMP - CLOCK_TOLERANCE_SECONDS);
	ck_assert_int_eq(FIGURES.jump, JUMP);
	pass(DAY_SECONDS);
	ck_assert_int_eq(FIGURES.jump, 0);
	ck_assert_int_eq(LAG(HOUR_SECONDS), 0);
	ck_assert_int_eq(LAG(MONTH), JUMP);
	pass(MONTH);
	ck_assert_int_eq(LAG(MONTH), 0);
}
END_TEST

START_TEST(a_correction_cancels_only_a_jump_forward)
{
	jump(JUMP);
	jump(-JUMP);
	ck_assert_int_eq(LAG(MONTH), 0);
	ck_assert_int_eq(FIGURES.jump, 0);
	jump(-JUMP);
	ck_assert_int_eq(FIGURES.jump, -JUMP);
	jump(JUMP);
	ck_assert_int_eq(LAG(MONTH), JUMP);
	ck_assert_int_eq(FIGURES.jump, JUMP);
}
END_TEST

START_TEST(a_stop_does_not_count_as_time)
{
	reboot(HOUR_SECONDS);
	ck_assert_int_eq(LAG(MONTH), HOUR_SECONDS);
	ck_assert_int_eq(FIGURES.jump, 0);
	jump(JUMP);
	pass(HOUR_SECONDS);
	reboot(0);
	ck_assert_int_eq(FIGURES.jump, JUMP);
	ck_assert_int_eq(LAG(MONTH), JUMP + HOUR_SECONDS);
	ck_assert_int_eq(LAG(HOUR_SECONDS - 1), 0);
	reboot(-JUMP);
	ck_assert_int_eq(FIGURES.jump, 0);
	ck_assert_int_eq(LAG(MONTH), HOUR_SECONDS);
}
END_TEST

START_TEST(a_peer_that_was_behind_is_remembered)
{
	clock_history_note_peer(&history, now, now.time + JUMP);
	ck_assert_int_eq(LAG(MONTH), 0);
	for (int i = 0; i < 100; i++) {
		clock_history_note_peer(&history, now, now.time - JUMP);
		clock_history_note_peer(&history, now, now.time - HOUR_SECONDS);
		pass(1);
	}
	ck_assert_int_eq(FIGURES.ahead, JUMP);
	ck_assert_uint_eq(FIGURES.changes, 1);
	pass(DAY_SECONDS);
	ck_assert_int_eq(FIGURES.ahead, 0);
	ck_assert_int_eq(LAG(MONTH), JUMP);
	ck_assert_int_eq(LAG(HOUR_SECONDS), 0);
}
END_TEST

START_TEST(damage_is_refused)
{
	struct buf saved = { 0 };

	jump(JUMP);
	clock_history_put(&history, now, &saved);
	for (size_t i = 0; i < saved.bytes; i++) {
		ck_assert(!clock_history_restore(&history, now, span_of(saved.at, i)));
		saved.at[i] ^= 1;
		ck_assert(!clock_history_restore(&history, now, buf_span(&saved)));
		saved.at[i] ^= 1;
	}
	buf_free(&saved);
}
END_TEST

/* There are many more jumps than readings, most of them forward. */
START_TEST(nothing_expires_early)
{
	enum { STEPS = 500, STEP_SECONDS = 600 };
	GRand *rand = g_rand_new_with_seed((guint32)_i);
	int64_t stamps[STEPS];

	for (int i = 0; i < STEPS; i++) {
		int64_t size = (int64_t)g_rand_int_range(rand, -3, 100) * HOUR_SECONDS;

		stamps[i] = now.time;
		if (i % 50 == 0) {
			stamps[i] -= size;
			clock_history_note_peer(&history, now, stamps[i]);
		} else if (i % 7 == 0) {
			reboot(size);
		} else {
			jump(size);
		}
		pass(STEP_SECONDS);
		for (int k = 0; k <= i; k++) {
			int64_t age = (int64_t)(i + 1 - k) * STEP_SECONDS;

			ck_assert_int_ge(stamps[k], now.time - LAG(age) - age);
		}
	}
	g_rand_free(rand);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("clock_history");
	TCase *all = tcase_create("all");

	tcase_set_timeout(all, 60);
	tcase_add_checked_fixture(all, start, NULL);
	tcase_add_test(all, a_jump_matters_for_one_period);
	tcase_add_test(all, a_correction_cancels_only_a_jump_forward);
	tcase_add_test(all, a_stop_does_not_count_as_time);
	tcase_add_test(all, a_peer_that_was_behind_is_remembered);
	tcase_add_test(all, damage_is_refused);
	tcase_add_loop_test(all, nothing_expires_early, 0, 3);
	suite_add_tcase(s, all);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
