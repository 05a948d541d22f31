/* test_message_url.c: which URLs mean a message here, and what they ask for. */
#include "server/imap/syntax/message_url.h"
#include "storage/base/name_style.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

/* "MAILBOX VALIDITY UID PART", or "-". */
static void expect(const char *url, const char *want)
{
	struct arena a;
	struct message_url u;
	struct buf got = { 0 };

	arena_init(&a);
	if (message_url_parse(span_str(url), NAMES_PLAIN, &a, &u)) {
		if (u.mailbox.raw.bytes > 0)
			buf_put_span(&got, u.mailbox.utf8);
		buf_printf(&got, " %u %u ", u.uidvalidity, u.uid);
		fetch_part_name(&u.items.parts[0], &got);
		if (u.items.parts[0].partial)
			buf_printf(&got, " %u", u.items.parts[0].length);
	} else {
		buf_putc(&got, '-');
	}
	buf_putc(&got, '\0');
	ck_assert_str_eq(got.at, want);
	buf_free(&got);
	arena_free(&a);
}

START_TEST(messages_and_parts)
{
	expect("/INBOX/;UID=20", "INBOX 0 20 BODY[]");
	expect("/Drafts;UIDVALIDITY=385759045/;UID=20/;section=1.MIME",
	       "Drafts 385759045 20 BODY[1.MIME]");
	expect("/a/b%20c/%C3%A4/;uid=4294967295/;SECTION=HEADER.FIELDS%20(To%20From)",
	       "a/b c/\xc3\xa4 0 4294967295 BODY[HEADER.FIELDS (To From)]");
	expect("/x/;UID=1/;SECTION=TEXT/;PARTIAL=10.20", "x 0 1 BODY[TEXT]<10> 20");
	expect("/x/;UID=1/;PARTIAL=7", "x 0 1 BODY[]<7> 4294967295");
}
END_TEST

START_TEST(of_the_selected_mailbox)
{
	expect("/;UID=3", " 0 3 BODY[]");
	expect(";UID=3/;SECTION=2", " 0 3 BODY[2]");
}
END_TEST

START_TEST(what_means_nothing_here)
{
	static const char *const urls[] = {
		"",
		"/INBOX",
		"/INBOX/;UID=",
		"/INBOX/;UID=0",
		"/INBOX/;UID=1x",
		"/INBOX/;UID=99999999999",
		"/INBOX;UIDVALIDITY=x/;UID=1",
		"/INBOX/;UID=1/;SECTION=NONSENSE",
		"/INBOX/;UID=1/;SECTION=1]",
		"/INBOX/;UID=1/;SECTION=1]%20BODY[2",
		"/INBOX/;UID=1/;PARTIAL=1.0",
		"/INBOX/;UID=1/;PARTIAL=1.2>",
		"/%zz/;UID=1",
		"/a%0Ab/;UID=1",
		"/a%2/;UID=1",
		"/a//b/;UID=1",
		"imap://mail.example/INBOX/;UID=1",
		"//mail.example/INBOX/;UID=1",
		"http://mail.example/;UID=1",
	};

	for (size_t i = 0; i < sizeof(urls) / sizeof(urls[0]); i++)
		expect(urls[i], "-");
}
END_TEST

int main(void)
{
	Suite *s = suite_create("message_url");
	TCase *t = tcase_create("message_url");
	SRunner *r = srunner_create(s);

	tcase_add_test(t, messages_and_parts);
	tcase_add_test(t, of_the_selected_mailbox);
	tcase_add_test(t, what_means_nothing_here);
	suite_add_tcase(s, t);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
