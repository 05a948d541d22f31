/* What is said to be odd about an account. */
#include "server/admin/reports/show_odd.h"
#include "storage/base/clock.h"
#include "storage/base/limits.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

static json_t *odd;

static void end(void)
{
	json_decref(odd);
	odd = NULL;
}

/* The text of the first one of this kind; "": there is none. Steals `account`. */
static const char *text_of(json_t *account, const char *what)
{
	size_t at;
	const json_t *one;

	ck_assert_ptr_nonnull(account);
	json_decref(odd);
	odd = show_odd(account);
	json_decref(account);
	json_array_foreach (odd, at, one) {
		if (strcmp(json_string_value(json_object_get(one, "what")), what) == 0)
			return json_string_value(json_object_get(one, "text"));
	}
	return "";
}

static json_t *folder(const char *name, json_int_t created, json_int_t uidvalidity)
{
	return json_pack("{s:[{s:s, s:b, s:I, s:I}]}", "folders", "name", name, "subscribed", 1,
			 "created", created, "uidvalidity", uidvalidity);
}

START_TEST(nothing)
{
	ck_assert_str_eq(text_of(json_object(), "quota"), "");
	ck_assert_uint_eq(json_array_size(odd), 0);
}
END_TEST

START_TEST(a_new_uidvalidity)
{
	json_int_t now = clock_real_seconds(), long_ago = now - 400 * 86400;

	ck_assert_str_eq(text_of(folder("INBOX", long_ago, long_ago + 5), "uidvalidity"), "");
	ck_assert_str_ne(text_of(folder("INBOX", long_ago, now - 60), "uidvalidity"), "");
	ck_assert_str_ne(text_of(folder("INBOX", long_ago, now + LOSS_MARGIN), "uidvalidity"), "");
	ck_assert_str_eq(text_of(folder("INBOX", now - 9, now + LOSS_MARGIN), "uidvalidity"), "");
	ck_assert_str_eq(text_of(folder("INBOX", long_ago, now - 30 * 86400), "uidvalidity"), "");
	ck_assert_str_eq(text_of(folder("INBOX", now, 17), "uidvalidity"), ""); /* imported */
}
END_TEST

static json_t *quota(json_int_t used, json_int_t limit)
{
	return json_pack("{s:{s:{s:I, s:I}}}", "quota", "storage", "used", used, "limit", limit);
}

START_TEST(nearly_full)
{
	ck_assert_str_eq(text_of(quota(98, 100), "quota"),
			 "The account is at 98 % of its quota for storage");
	ck_assert_str_eq(text_of(quota(89, 100), "quota"), "");
	ck_assert_str_eq(text_of(quota(100, 0), "quota"), ""); /* null: no limit */
}
END_TEST

static json_t *failure(const char *tried, int times, json_int_t login)
{
	return json_pack("{s:s, s:[{s:s, s:s, s:s, s:i, s:i, s:i}], s:[{s:s, s:I}]}", "name", "joe",
			 "failures", "what", "password", "address", "192.0.2.1", "tried", tried,
			 "times", times, "first", 1000, "last", 2000, "logins", "address",
			 "192.0.2.1", "last", login);
}

START_TEST(who_got_in_later_needs_no_help)
{
	ck_assert_str_eq(text_of(failure("", 1, 3000), "login-failed"), "");
	ck_assert_str_ne(text_of(failure("", 1, 1500), "login-failed"), "");
	ck_assert_ptr_nonnull(strstr(text_of(failure("", 40, 3000), "logins-fail"), "40 times"));
	ck_assert_str_ne(text_of(failure("jo", 1, 3000), "wrong-name"), "");
	ck_assert_str_eq(text_of(failure("joe", 1, 3000), "wrong-name"), "");
}
END_TEST

START_TEST(many_of_a_kind_are_counted)
{
	json_t *folders = json_array();

	for (int i = 0; i < 50; i++)
		(void)json_array_append_new(folders,
					    json_pack("{s:s, s:s, s:b}", "name", "Trash",
						      "special_use", "\\Trash", "subscribed", 0));
	ck_assert_str_eq(text_of(json_pack("{s:o}", "folders", folders), "more"),
			 "... and 42 more warnings of this kind");
	ck_assert_uint_eq(json_array_size(odd), 9);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("show_odd");
	TCase *tests = tcase_create("all");

	tcase_add_checked_fixture(tests, NULL, end);
	tcase_add_test(tests, nothing);
	tcase_add_test(tests, a_new_uidvalidity);
	tcase_add_test(tests, nearly_full);
	tcase_add_test(tests, who_got_in_later_needs_no_help);
	tcase_add_test(tests, many_of_a_kind_are_counted);
	suite_add_tcase(suite, tests);
	SRunner *runner = srunner_create(suite);
	srunner_run_all(runner, CK_NORMAL);
	int failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
