/* test_log_pace.c: the log writer waits for busy partitions, and only if there are many. */
#include "storage/log/log_pace.h"

#include <check.h>

enum { PARTITIONS = 256, BATCHES = 200 };

static uint64_t last_batch[PARTITIONS];

/* `busy` partitions write in turn, `each` of them in a batch. */
static unsigned wanted_after(struct log_pace *p, unsigned busy, unsigned each)
{
	for (unsigned i = 0; i < BATCHES * each; i++) {
		log_pace_note(p, &last_batch[i % busy]);
		if (i % each == each - 1)
			log_pace_end_batch(p);
	}
	return log_pace_wanted(p);
}

START_TEST(half_of_the_busy_partitions_are_awaited)
{
	struct log_pace p = { .loops = 16 };

	for (unsigned each = 4; each <= 20; each += 16) {
		unsigned wanted = wanted_after(&p, 40, each);

		ck_assert_msg(wanted == 19 || wanted == 20, "%u", wanted);
	}
	p.loops = 8;
	ck_assert_uint_eq(wanted_after(&p, PARTITIONS, 64), 16);
	ck_assert_uint_eq(wanted_after(&p, 1, 1), 0); /* the load has ended */
}
END_TEST

START_TEST(few_clients_and_rare_changes_never_wait)
{
	struct log_pace p = { .loops = 16 };

	ck_assert_uint_eq(wanted_after(&p, 4, 1), 0);
	ck_assert_uint_eq(wanted_after(&p, PARTITIONS, 2), 0);
}
END_TEST

START_TEST(only_saturation_lengthens_the_wait)
{
	struct log_pace p = { .loops = 8 };

	for (unsigned round = 0; round < 2; round++) { /* the second shows that it ends */
		ck_assert_uint_eq(wanted_after(&p, PARTITIONS, 32), 16);
		ck_assert_uint_eq(log_pace_limit_us(&p), 2000);
		log_pace_note_saturation(&p);
		ck_assert_uint_eq(log_pace_wanted(&p), 64);
		ck_assert_uint_eq(log_pace_limit_us(&p), 8000);
	}
}
END_TEST

START_TEST(a_single_loop_never_waits)
{
	struct log_pace p = { .loops = 1 };

	ck_assert_uint_eq(wanted_after(&p, 40, 4), 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("log_pace");
	TCase *t = tcase_create("log_pace");

	tcase_add_test(t, half_of_the_busy_partitions_are_awaited);
	tcase_add_test(t, few_clients_and_rare_changes_never_wait);
	tcase_add_test(t, only_saturation_lengthens_the_wait);
	tcase_add_test(t, a_single_loop_never_waits);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
