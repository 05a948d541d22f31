/* test_imap_response.c: answers as bytes. */
#include "server/imap/syntax/response.h"
#include "storage/base/special_use.h"

#include <check.h>

static void expect(struct buf *out, const char *want)
{
	buf_putc(out, '\0');
	ck_assert_str_eq(out->at, want);
	buf_reset(out);
}

START_TEST(astrings)
{
	struct buf out = { 0 };

	astring_put(&out, span_str("atom]"));
	expect(&out, "\"atom]\"");
	astring_put(&out, span_str(""));
	expect(&out, "\"\"");
	astring_put(&out, span_str("a b"));
	expect(&out, "\"a b\"");
	astring_put(&out, span_str("NiL"));
	expect(&out, "\"NiL\"");
	astring_put(&out, span_str("a*"));
	expect(&out, "\"a*\"");
	astring_put(&out, span_str("a\r\nb"));
	expect(&out, "{4}\r\na\r\nb");
	astring_put(&out, span_str("\xc3\xa4"));
	expect(&out, "{2}\r\n\xc3\xa4");
	buf_free(&out);
}
END_TEST

START_TEST(flags)
{
	struct buf out = { 0 };
	struct span keywords[2] = { span_str("$Junk"), span_str("x") };

	response_flags(&out, 0, NULL, 0, false);
	expect(&out, "()");
	response_flags(&out, FLAG_SYSTEM_ALL, keywords, 2, true);
	expect(&out, "(\\Answered \\Flagged \\Deleted \\Seen \\Draft \\Recent $Junk x)");
	response_flags(&out, FLAG_SEEN, keywords, 1, false);
	expect(&out, "(\\Seen $Junk)");
	response_flag_names(&out, 0, keywords, 2, false);
	expect(&out, "$Junk x");
	response_flag_names(&out, 0, NULL, 0, true);
	expect(&out, "\\Recent");
	special_use_put(&out, USE_DRAFTS | USE_TRASH);
	expect(&out, "\\Drafts \\Trash");
	special_use_put(&out, 0);
	expect(&out, "");
	nstring8_put(&out, (struct span){ NULL, 0 });
	expect(&out, "NIL");
	nstring8_put(&out, span_of("a\nb", 3));
	expect(&out, "{3}\r\na\nb");
	buf_free(&out);
}
END_TEST

START_TEST(statuses)
{
	struct buf out = { 0 };

	response_status(&out, span_str("a1"), RESPONSE_OK, NULL, "Done");
	expect(&out, "a1 OK Done\r\n");
	response_status(&out, span_str("a1"), RESPONSE_NO, "TRYCREATE", "No such mailbox");
	expect(&out, "a1 NO [TRYCREATE] No such mailbox\r\n");
	response_status(&out, span_of(NULL, 0), RESPONSE_BAD, "", "x\r\ny");
	expect(&out, "* BAD x  y\r\n");
	response_status(&out, span_of(NULL, 0), RESPONSE_BYE, NULL, "");
	expect(&out, "* BYE Done.\r\n");
	response_status(&out, span_of(NULL, 0), RESPONSE_PREAUTH, NULL, NULL);
	expect(&out, "* PREAUTH Done.\r\n");
	response_status_code(&out, span_str("b"), RESPONSE_OK, span_str("MODIFIED 7,9"), "Some");
	expect(&out, "b OK [MODIFIED 7,9] Some\r\n");
	response_ok_number(&out, "HIGHESTMODSEQ", UINT64_MAX >> 1, "Highest");
	expect(&out, "* OK [HIGHESTMODSEQ 9223372036854775807] Highest\r\n");
	response_continue(&out, span_of(NULL, 0));
	expect(&out, "+ \r\n");
	response_continue(&out, span_str("idling"));
	expect(&out, "+ idling\r\n");
	buf_free(&out);
}
END_TEST

START_TEST(sets_and_ids)
{
	struct buf out = { 0 };
	struct uidset uids = { 0 };

	response_vanished(&out, &uids, true);
	expect(&out, "");
	uidset_add_range(&uids, 1, 3);
	uidset_add(&uids, 5);
	response_uids(&out, &uids);
	expect(&out, "1:3,5");
	response_vanished(&out, &uids, true);
	expect(&out, "* VANISHED (EARLIER) 1:3,5\r\n");
	response_vanished(&out, &uids, false);
	expect(&out, "* VANISHED 1:3,5\r\n");
	uidset_free(&uids);
	buf_free(&out);
}
END_TEST

static void assert_number(uint64_t n)
{
	struct buf put = { 0 }, printed = { 0 };

	while (put.bytes < 300) { /* also at the end of the buffer's first allocation */
		buf_put_u64(&put, n);
		buf_printf(&printed, "%llu", (unsigned long long)n);
	}
	ck_assert(span_eq(buf_span(&put), buf_span(&printed)));
	buf_free(&put);
	buf_free(&printed);
}

START_TEST(numbers_of_every_length)
{
	for (uint64_t n = 0; n < 1000; n++)
		assert_number(n);
	for (uint64_t n = UINT64_C(10000000000000000000); n > 0; n /= 10) {
		assert_number(n - 1);
		assert_number(n);
	}
	assert_number(UINT64_MAX);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("imap_response");
	TCase *t = tcase_create("all");

	tcase_add_test(t, astrings);
	tcase_add_test(t, flags);
	tcase_add_test(t, statuses);
	tcase_add_test(t, sets_and_ids);
	tcase_add_test(t, numbers_of_every_length);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
