/* test_notify_filter.c: which events of which mailbox a NOTIFY asks for. */
#include "server/imap/session/notify_filter.h"
#include "server/imap/syntax/command_table.h"

#include <check.h>

enum { MESSAGES = NOTIFY_MESSAGE_NEW | NOTIFY_MESSAGE_EXPUNGE };

static struct notify_filter *filter_of(const char *command)
{
	struct arena a;
	struct imap_command cmd;
	const char *why = NULL;

	arena_init(&a);
	ck_assert_int_eq(command_parse(span_str(command), (struct dialect){ 0 }, &a, &cmd, &why),
			 PARSE_OK);
	struct notify_filter *f = notify_filter_new(&cmd.u.notify);

	arena_free(&a);
	return f;
}

static unsigned wants(const struct notify_filter *f, const char *name)
{
	return notify_filter_of(f, span_str(name), true, false);
}

START_TEST(groups_count_together)
{
	struct notify_filter *f = filter_of("a NOTIFY SET (mailboxes INBOX (MessageNew "
					    "MessageExpunge)) (personal (SubscriptionChange))\r\n");

	ck_assert_uint_eq(wants(f, "INBOX"), MESSAGES | NOTIFY_SUBSCRIPTION_CHANGE);
	ck_assert_uint_eq(wants(f, "Box"), NOTIFY_SUBSCRIPTION_CHANGE);
	ck_assert_uint_eq(notify_filter_of(f, span_str("Other Users/joe/Box"), false, true), 0);
	notify_filter_free(&f);
	ck_assert_ptr_null(f);
}
END_TEST

START_TEST(a_subtree_is_the_name_and_what_is_below)
{
	struct notify_filter *f = filter_of(
		"a NOTIFY SET (subtree (a/b c) (MailboxName)) (mailboxes d (MailboxName))\r\n");

	const char *in[] = { "a/b", "a/b/c/d", "c", "c/a", "d" };
	const char *out[] = { "a", "a/bb", "a/b ", "b", "d/e", "INBOX" };

	for (size_t i = 0; i < sizeof(in) / sizeof(in[0]); i++)
		ck_assert_uint_eq(wants(f, in[i]), NOTIFY_MAILBOX_NAME);
	for (size_t i = 0; i < sizeof(out) / sizeof(out[0]); i++)
		ck_assert_uint_eq(wants(f, out[i]), 0);
	notify_filter_free(&f);
}
END_TEST

START_TEST(none_hides_what_less_exact_groups_want)
{
	struct notify_filter *f = filter_of(
		"a NOTIFY SET (subtree Lists NONE) (personal (MailboxName)) (mailboxes Lists/x "
		"(MessageNew MessageExpunge))\r\n");

	ck_assert_uint_eq(wants(f, "Lists/y"), 0);
	ck_assert_uint_eq(wants(f, "Lists/x"), MESSAGES);
	ck_assert_uint_eq(wants(f, "Other"), NOTIFY_MAILBOX_NAME);
	notify_filter_free(&f);
	f = filter_of("a NOTIFY SET (personal NONE) (mailboxes INBOX (MailboxName))\r\n");
	ck_assert_uint_eq(wants(f, "INBOX"), NOTIFY_MAILBOX_NAME);
	notify_filter_free(&f);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("notify_filter");
	TCase *t = tcase_create("notify_filter");
	SRunner *r;
	int failed;

	tcase_add_test(t, groups_count_together);
	tcase_add_test(t, a_subtree_is_the_name_and_what_is_below);
	tcase_add_test(t, none_hides_what_less_exact_groups_want);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
