/* The times at which TOTP codes are valid, and the bound on guesses. */
#include "storage/change/second_factor.h"

#include <check.h>

/* A test vector of RFC 6238, appendix B, with six digits. */
#define CODE "005924"
enum { NOW = 1234567890, YEAR = 365 * 86400 };

static Tm__SecondFactor new_factor(void)
{
	static uint8_t secret[] = "12345678901234567890";
	Tm__SecondFactor f = TM__SECOND_FACTOR__INIT;

	f.secret = (ProtobufCBinaryData){ TOTP_SECRET_BYTES, secret };
	return f;
}

START_TEST(a_code_is_valid_once_within_one_step)
{
	for (int offset = -90; offset < 90; offset++) {
		Tm__SecondFactor f = new_factor();
		bool is_valid = offset >= -30 && offset < 60;

		ck_assert_int_eq(second_factor_check(&f, CODE, NOW + offset),
				 is_valid ? TM__CODE_VERDICT__CODE_ACCEPTED
					  : TM__CODE_VERDICT__CODE_WRONG);
		ck_assert_int_eq(second_factor_check(&f, CODE, NOW),
				 is_valid ? TM__CODE_VERDICT__CODE_USED
					  : TM__CODE_VERDICT__CODE_ACCEPTED);
	}
}
END_TEST

START_TEST(a_year_allows_few_guesses_and_the_lock_ends)
{
	Tm__SecondFactor f = new_factor();
	int guesses = 0;

	for (int64_t now = NOW - YEAR; now < NOW - 86400; now += 60)
		guesses += second_factor_check(&f, "000000", now) != TM__CODE_VERDICT__CODE_LOCKED;
	ck_assert_int_lt(guesses, 550);
	ck_assert_int_eq(second_factor_check(&f, CODE, NOW), TM__CODE_VERDICT__CODE_ACCEPTED);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("second_factor");
	TCase *all = tcase_create("all");

	tcase_set_timeout(all, 120);
	tcase_add_test(all, a_code_is_valid_once_within_one_step);
	tcase_add_test(all, a_year_allows_few_guesses_and_the_lock_ends);
	suite_add_tcase(s, all);
	SRunner *r = srunner_create(s);

	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);

	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
