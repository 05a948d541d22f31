/* What a node remembers of accounts: counted, bounded, and told to who may have meant it. */
#include "server/front/activity.h"
#include "storage/base/limits.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct activity *a;
static struct arena arena;
static Tm__NodeAnswer said;

static void begin(void)
{
	a = activity_new();
	arena_init(&arena);
	said = (Tm__NodeAnswer)TM__NODE_ANSWER__INIT;
}

static void end(void)
{
	activity_free(&a);
	arena_free(&arena);
}

static void fail_login(const char *account, const char *address)
{
	activity_note(a, span_str(account),
		      &(struct activity_event){ .kind = ACTIVITY_FAILURE,
						.what = "password",
						.service = "imap",
						.address = address });
}

static const Tm__NodeAnswer *ask(const char *account)
{
	said = (Tm__NodeAnswer)TM__NODE_ANSWER__INIT;
	activity_tell(a, account, (account_id){ 0 }, &arena, &said);
	return &said;
}

START_TEST(what_happens_again_is_counted)
{
	for (int i = 0; i < 40; i++)
		fail_login("joe", "192.0.2.1");
	fail_login("joe", "192.0.2.2");
	ck_assert_uint_eq(ask("joe")->n_happened, 2);
	ck_assert_str_eq(said.happened[0]->address, "192.0.2.2");
	ck_assert_uint_eq(said.happened[1]->times, 40);
	ck_assert_uint_eq(ask("ann")->n_happened, 0);
}
END_TEST

START_TEST(a_large_change_stands_alone)
{
	const struct activity_event e = { .kind = ACTIVITY_LARGE,
					  .what = "moved",
					  .messages = 200 };

	activity_note(a, span_str("joe"), &e);
	activity_note(a, span_str("joe"), &e);
	ck_assert_uint_eq(ask("joe")->n_happened, 2);
	ck_assert_uint_eq(said.happened[0]->messages, 200);
}
END_TEST

START_TEST(of_many_the_newest_stay)
{
	char address[32];

	for (int i = 0; i < 3 * ACTIVITY_OF_KIND_MAX; i++) {
		(void)snprintf(address, sizeof(address), "192.0.2.%d", i);
		fail_login("joe", address);
	}
	ck_assert_uint_eq(ask("joe")->n_happened, ACTIVITY_OF_KIND_MAX);
	ck_assert_str_eq(said.happened[0]->address, address);
}
END_TEST

START_TEST(names_that_no_account_has_are_told_to_who_was_meant)
{
	const struct activity_event e = { .kind = ACTIVITY_FAILURE, .what = "no-account" };

	activity_note_stranger(a, span_str("joe@example.org"), &e);
	ck_assert_uint_eq(ask("joe")->n_happened, 1);
	ck_assert_str_eq(said.happened[0]->tried, "joe@example.org");
	ck_assert_uint_eq(ask("joe@example.net")->n_happened, 0); /* somebody else */
	activity_note_stranger(a, span_str("ann"), &e);
	ck_assert_uint_eq(ask("ann@example.net")->n_happened, 1);
}
END_TEST

/* Who guesses names makes no account forgotten, and the oldest accounts go first. */
START_TEST(it_is_bounded)
{
	const struct activity_event e = { .kind = ACTIVITY_FAILURE, .what = "no-account" };
	char name[ACTIVITY_TEXT_MAX_BYTES + 1];
	size_t each = 2 * sizeof(name); /* at least */

	fail_login("joe", "192.0.2.1");
	memset(name, 'x', sizeof(name));
	for (size_t i = 0; i < 2 * ACTIVITY_STRANGERS_MAX_BYTES / each; i++) {
		(void)snprintf(name, sizeof(name), "%0*zu", ACTIVITY_TEXT_MAX_BYTES, i);
		activity_note_stranger(a, span_str(name), &e);
	}
	ck_assert_uint_eq(ask("joe")->n_happened, 1);
	ck_assert_uint_eq(ask(name)->n_happened, 1);
	(void)snprintf(name, sizeof(name), "%0*d", ACTIVITY_TEXT_MAX_BYTES, 0);
	ck_assert_uint_eq(ask(name)->n_happened, 0);
}
END_TEST

START_TEST(who_is_here)
{
	const struct activity_event login = {
		.kind = ACTIVITY_LOGIN, .what = "login", .service = "imap", .address = "192.0.2.1"
	};
	struct activity_session *first = activity_enter(a, "joe", &login);
	struct activity_session *second = activity_enter(a, "joe", &login);

	activity_name(a, first, "Roundcube");
	ck_assert_uint_eq(ask("joe")->n_sessions, 2);
	ck_assert_str_eq(said.sessions[1]->program, "Roundcube");
	ck_assert_uint_eq(said.n_happened, 2); /* a login with a name, and one without */
	activity_name(a, second, "Roundcube");
	ck_assert_uint_eq(ask("joe")->n_happened, 1);
	ck_assert_uint_eq(said.happened[0]->times, 2);
	activity_leave(&second);
	ck_assert_uint_eq(ask("joe")->n_sessions, 1);
	activity_leave(&first);
	ck_assert_uint_eq(ask("joe")->n_sessions, 0);
	ck_assert_uint_eq(said.n_happened, 1);
}
END_TEST

START_TEST(bytes_of_strangers_are_text)
{
	char text[ACTIVITY_TEXT_MAX_BYTES + 3];

	activity_note(a, span_str("joe"),
		      &(struct activity_event){ .kind = ACTIVITY_FILTER,
						.what = "error",
						.detail = span_str("a\xff") });
	ck_assert_str_eq(ask("joe")->happened[0]->detail, "a\xef\xbf\xbd");
	memset(text, 'x', sizeof(text));
	memcpy(text + ACTIVITY_TEXT_MAX_BYTES - 1, "\xc3\xa9", 3); /* its end is beyond the bound */
	activity_note(a, span_str("ann"),
		      &(struct activity_event){
			      .kind = ACTIVITY_FILTER, .what = "error", .detail = span_str(text) });
	ck_assert_uint_eq(strlen(ask("ann")->happened[0]->detail), ACTIVITY_TEXT_MAX_BYTES - 1);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("activity");
	TCase *tests = tcase_create("all");

	tcase_add_checked_fixture(tests, begin, end);
	tcase_add_test(tests, what_happens_again_is_counted);
	tcase_add_test(tests, a_large_change_stands_alone);
	tcase_add_test(tests, of_many_the_newest_stay);
	tcase_add_test(tests, names_that_no_account_has_are_told_to_who_was_meant);
	tcase_add_test(tests, it_is_bounded);
	tcase_add_test(tests, who_is_here);
	tcase_add_test(tests, bytes_of_strangers_are_text);
	suite_add_tcase(suite, tests);
	SRunner *runner = srunner_create(suite);
	srunner_run_all(runner, CK_NORMAL);
	int failed = srunner_ntests_failed(runner);
	srunner_free(runner);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
