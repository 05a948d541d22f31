/* What is remembered of logins that another server has allowed. */
#include "server/users/login_cache.h"

#include <check.h>
#include <stdio.h>

enum { FRESH = 10, DOWN = 1000, ENTRIES = 3 };
static struct login_cache *cache;

static void setup(void)
{
	cache = login_cache_new(FRESH, DOWN, ENTRIES);
}

static void teardown(void)
{
	login_cache_free(&cache);
	ck_assert_ptr_null(cache);
}

static struct login at(const char *account, const char *password, const char *service,
		       const char *address)
{
	return (struct login){ account, span_str(password), service, address, 0 };
}

static enum cached look_at(const char *service, const char *address, uint64_t now)
{
	const struct login l = at("joe", "a", service, address);
	struct login_said said;

	return login_cache_look(cache, &l, now, &said);
}

static enum cached look(const char *account, const char *password, uint64_t now)
{
	const struct login l = at(account, password, "imap", "192.0.2.1");
	struct login_said said = { 0 };
	enum cached c = login_cache_look(cache, &l, now, &said);

	if (c >= CACHED_OLD)
		ck_assert_str_eq(said.account, "called so");
	return c;
}

static void right(const char *account, const char *password, uint64_t now)
{
	const struct login l = at(account, password, "imap", "192.0.2.1");

	login_cache_right(cache, &l, &(struct login_said){ .account = "called so" }, now);
}

static void wrong(const char *account, const char *password)
{
	const struct login l = at(account, password, "imap", "192.0.2.1");

	login_cache_wrong(cache, &l);
}

START_TEST(it_grows_old)
{
	ck_assert_int_eq(look("joe", "a", 100), CACHED_NOT);
	right("joe", "a", 100);
	ck_assert_int_eq(look("joe", "a", 109), CACHED_FRESH);
	ck_assert_int_eq(look("joe", "a", 110), CACHED_OLD);
	ck_assert_int_eq(look("joe", "a", 1099), CACHED_OLD);
	ck_assert_int_eq(look("joe", "a", 1100), CACHED_NOT);
	ck_assert_int_eq(look("joe", "b", 100), CACHED_OTHER);
	ck_assert_int_eq(look("joe", "b", 1101), CACHED_NOT);
	ck_assert_int_eq(look("ann", "a", 100), CACHED_NOT);
}
END_TEST

/* Not even for the rest of a millisecond. */
START_TEST(nothing_is_remembered_for_no_time)
{
	login_cache_free(&cache);
	cache = login_cache_new(0, 0, ENTRIES);
	right("joe", "a", 100);
	ck_assert_int_eq(look("joe", "a", 100), CACHED_NOT);
	login_cache_free(&cache);
	cache = login_cache_new(0, DOWN, ENTRIES);
	right("joe", "a", 100);
	ck_assert_int_eq(look("joe", "a", 100), CACHED_OLD);
}
END_TEST

START_TEST(a_new_password_puts_others_into_doubt)
{
	right("joe", "old", 100);
	right("joe", "new", 101);
	ck_assert_int_eq(look("joe", "old", 102), CACHED_NOT);
	ck_assert_int_eq(look("joe", "new", 102), CACHED_FRESH);
	/* It was one of several that are valid. */
	right("joe", "old", 103);
	ck_assert_int_eq(look("joe", "old", 104), CACHED_FRESH);
	ck_assert_int_eq(look("joe", "new", 104), CACHED_FRESH);
	wrong("joe", "old");
	ck_assert_int_eq(look("joe", "old", 104), CACHED_OTHER);
	ck_assert_int_eq(look("joe", "new", 104), CACHED_FRESH);
}
END_TEST

/* The other server may allow one and refuse the others. */
START_TEST(it_counts_where_it_was_right)
{
	const struct login pop3 = at("joe", "a", "pop3", "192.0.2.1");
	const struct login_said said = { .account = "called so" };

	right("joe", "a", 100);
	ck_assert_int_eq(look_at("imap", "192.0.2.2", 100), CACHED_NOT);
	ck_assert_int_eq(look_at("pop3", "192.0.2.1", 100), CACHED_NOT);
	login_cache_right(cache, &pop3, &said, 105);
	ck_assert_int_eq(look_at("pop3", "192.0.2.1", 111), CACHED_FRESH);
	ck_assert_int_eq(look_at("imap", "192.0.2.1", 111), CACHED_OLD);
	/* What was in doubt is asked for at each place again. */
	right("joe", "new", 112);
	right("joe", "a", 113);
	ck_assert_int_eq(look_at("imap", "192.0.2.1", 113), CACHED_FRESH);
	ck_assert_int_eq(look_at("pop3", "192.0.2.1", 113), CACHED_NOT);
}
END_TEST

START_TEST(the_oldest_place_gives_way)
{
	const struct login_said said = { .account = "called so" };
	char address[16];

	for (unsigned i = 0; i < 20; i++) {
		(void)snprintf(address, sizeof(address), "192.0.2.%u", i);
		const struct login l = at("joe", "a", "imap", address);
		login_cache_right(cache, &l, &said, 100 + i);
	}
	ck_assert_int_eq(look_at("imap", "192.0.2.19", 120), CACHED_FRESH);
	ck_assert_int_eq(look_at("imap", "192.0.2.12", 120), CACHED_FRESH);
	ck_assert_int_eq(look_at("imap", "192.0.2.11", 120), CACHED_NOT);
}
END_TEST

START_TEST(a_blocked_account)
{
	right("joe", "a", 100);
	right("ann", "a", 100);
	login_cache_block(cache, "joe");
	ck_assert_int_eq(look("joe", "a", 100), CACHED_NOT);
	ck_assert_int_eq(look("ann", "a", 100), CACHED_FRESH);
}
END_TEST

START_TEST(a_ban_lasts_until_each_reason_has_ended)
{
	const char *ascii = "joe@xn--bcher-kva.example", *unicode = "Joe@Bücher.example";

	login_cache_set_ban(cache, unicode, LOGIN_BAN_DISABLED, true);
	login_cache_set_ban(cache, unicode, LOGIN_BAN_REMOVED, true);
	login_cache_set_ban(cache, ascii, LOGIN_BAN_REMOVED, false);
	ck_assert(login_cache_is_banned(cache, ascii));
	login_cache_set_ban(cache, ascii, LOGIN_BAN_DISABLED, false);
	ck_assert(!login_cache_is_banned(cache, unicode));
}
END_TEST

START_TEST(a_name_that_two_people_use)
{
	const struct login a = at("info", "a", "imap", ""), b = at("info", "b", "imap", "");
	const struct login_said of_a = { .account = "info@a.example" };
	const struct login_said of_b = { .account = "info@b.example", .mail_elsewhere = true };
	struct login_said said;

	login_cache_right(cache, &a, &of_a, 100);
	login_cache_right(cache, &b, &of_b, 100);
	ck_assert_int_eq(login_cache_look(cache, &b, 100, &said), CACHED_FRESH);
	ck_assert(said.mail_elsewhere);
	login_cache_right(cache, &a, &of_a, 100);
	ck_assert_int_eq(login_cache_look(cache, &a, 100, &said), CACHED_FRESH);
	ck_assert_str_eq(said.account, "info@a.example");
	ck_assert(!said.mail_elsewhere);
	ck_assert_int_eq(login_cache_look(cache, &b, 100, &said), CACHED_NOT);
}
END_TEST

START_TEST(who_exists)
{
	const struct login joe = { .account = "joe" };
	const struct login_said right = { .account = "called so" };
	struct login_said said;

	ck_assert_int_eq(login_cache_look(cache, &joe, 100, &said), CACHED_NOT);
	login_cache_right(cache, &joe, &right, 100);
	ck_assert_int_eq(login_cache_look(cache, &joe, 100, &said), CACHED_FRESH);
	ck_assert_int_eq(look("joe", "", 100), CACHED_NOT);
	login_cache_wrong(cache, &joe);
	ck_assert_int_eq(login_cache_look(cache, &joe, 100, &said), CACHED_NOT);
}
END_TEST

START_TEST(the_table_is_bounded)
{
	char name[16];

	for (unsigned i = 0; i < 10; i++) {
		(void)snprintf(name, sizeof(name), "user%u", i);
		right(name, "a", 100 + i);
		right("joe", "a", 100 + i); /* he comes again and again */
	}
	ck_assert_int_eq(look("joe", "a", 110), CACHED_FRESH);
	ck_assert_int_eq(look("user9", "a", 110), CACHED_FRESH);
	ck_assert_int_eq(look("user8", "a", 110), CACHED_FRESH);
	ck_assert_int_eq(look("user7", "a", 110), CACHED_NOT);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("login_cache");
	TCase *tc = tcase_create("all");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, it_grows_old);
	tcase_add_test(tc, nothing_is_remembered_for_no_time);
	tcase_add_test(tc, a_new_password_puts_others_into_doubt);
	tcase_add_test(tc, it_counts_where_it_was_right);
	tcase_add_test(tc, the_oldest_place_gives_way);
	tcase_add_test(tc, a_blocked_account);
	tcase_add_test(tc, a_ban_lasts_until_each_reason_has_ended);
	tcase_add_test(tc, a_name_that_two_people_use);
	tcase_add_test(tc, who_exists);
	tcase_add_test(tc, the_table_is_bounded);
	suite_add_tcase(s, tc);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
