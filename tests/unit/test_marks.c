/* What an account remembers of its scripts' mails, as text that people can change by hand. */
#include "server/sieve/marks.h"
#include "storage/base/send_counter.h"

#include <check.h>
#include <stdlib.h>

static struct marks m;

static void parse(const char *text, int64_t now)
{
	marks_parse(span_str(text), now, &m);
}

START_TEST(as_it_was_written)
{
	struct buf out = { 0 };

	parse("", 0);
	marks_add(&m, 0xfedcba9876543210, 2000);
	marks_add(&m, 17, 3000);
	marks_put(&m, &out);
	marks_parse(buf_span(&out), 1000, &m);
	ck_assert_uint_eq(m.count, 2);
	ck_assert(marks_have(&m, 0xfedcba9876543210) && marks_have(&m, 17) && !marks_have(&m, 18));
	marks_parse(buf_span(&out), 2000, &m); /* the first is over */
	ck_assert(m.count == 1 && marks_have(&m, 17));
	buf_free(&out);
}
END_TEST

START_TEST(lines_that_are_none)
{
	parse("hello\n\n11 zz\n12\n13 ffff\n"
	      "14 ffff ffffffffffffffffffffffffffffffffffffffffffffffff\n15 ffff",
	      0);
	ck_assert_uint_eq(m.count, 2);
	ck_assert(marks_have(&m, 0x13) && marks_have(&m, 0x15));
}
END_TEST

START_TEST(the_oldest_goes)
{
	parse("", 0);
	for (uint64_t i = 1; i <= MARKS_MAX + 1; i++)
		marks_add(&m, i, 1);
	ck_assert(m.count == MARKS_MAX && !marks_have(&m, 1) && marks_have(&m, MARKS_MAX + 1));
	marks_add(&m, 2, 5); /* anew, not twice */
	ck_assert(m.count == MARKS_MAX && m.until[MARKS_MAX - 1] == 5 && marks_have(&m, 3));
}
END_TEST

START_TEST(what_lasts_longer_stays)
{
	parse("", 0);
	marks_add(&m, 1, 1000);
	for (uint64_t i = 2; i <= 2 * MARKS_MAX; i++)
		marks_add(&m, i, 10);
	ck_assert(m.count == MARKS_MAX && marks_have(&m, 1) && marks_have(&m, 2 * MARKS_MAX));
}
END_TEST

/* A delivery that is under way does not lose its place to those that are over later. */
START_TEST(what_is_reserved_stays)
{
	uint64_t reserved = marks_reserved(0xfedcba9876543210);

	parse("", 0);
	marks_add(&m, reserved, 5);
	for (uint64_t i = 1; i <= 2 * MARKS_MAX; i++)
		marks_add(&m, i, 10);
	ck_assert(m.count == MARKS_MAX && marks_have(&m, reserved));
	ck_assert(!marks_have(&m, 0xfedcba9876543210));
	marks_remove(&m, reserved);
	ck_assert(m.count == MARKS_MAX - 1 && !marks_have(&m, reserved));
}
END_TEST

static struct send_counter as_read(const struct send_counter *s, int64_t now)
{
	struct buf text = { 0 };
	struct send_counter ret;

	send_counter_put(s, &text);
	send_counter_parse(buf_span(&text), now, &ret);
	buf_free(&text);
	return ret;
}

START_TEST(how_much_was_sent)
{
	enum { HOUR = 3600, NOON = 1000 * HOUR };
	struct send_counter s;

	send_counter_parse((struct span){ 0 }, NOON + HOUR - 1, &s);
	ck_assert(send_counter_take(&s, 100, (struct send_limits){ 0 }));
	ck_assert_uint_eq(send_counter_used(&s, SEND_HOUR), 100);
	s = as_read(&s, NOON + HOUR + HOUR / 2);
	ck_assert_uint_eq(send_counter_used(&s, SEND_HOUR), 50);
	ck_assert_uint_eq(send_counter_used(&s, SEND_DAY), 100);
	ck_assert(send_counter_take(&s, 10, (struct send_limits){ 0 }));
	send_counter_refund(&s, 30);
	ck_assert_uint_eq(send_counter_used(&s, SEND_DAY), 80);
	s = as_read(&s, NOON + 26 * HOUR);
	ck_assert_uint_eq(send_counter_used(&s, SEND_DAY), 0);
	send_counter_parse(span_str("4000000 1 2"), NOON, &s); /* not yet */
	ck_assert_uint_eq(send_counter_used(&s, SEND_DAY), 0);
	ck_assert(send_counter_take(&s, 7, (struct send_limits){ { 7, 0 } }));
	ck_assert(!send_counter_take(&s, 1, (struct send_limits){ { 0, 7 } }));
	s.own[SEND_DAY] = 9;
	s = as_read(&s, NOON - 1); /* on a node whose clock is behind */
	ck_assert_uint_eq(send_counter_used(&s, SEND_HOUR), 7);
	s = as_read(&s, NOON + 100 * HOUR);
	ck_assert_uint_eq(s.own[SEND_DAY], 9);
	send_counter_parse(span_str("10 3 4"), 16 * HOUR,
			   &s); /* without the fields of protocol 10 */
	ck_assert_uint_eq(send_counter_used(&s, SEND_DAY), 7);
	ck_assert_uint_eq(s.own[SEND_DAY], SEND_LIMIT_DEFAULT);
	send_counter_parse(span_str("hello"), NOON, &s);
	ck_assert_uint_eq(send_counter_used(&s, SEND_DAY), 0);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("marks");
	TCase *t = tcase_create("marks");

	tcase_add_test(t, as_it_was_written);
	tcase_add_test(t, lines_that_are_none);
	tcase_add_test(t, the_oldest_goes);
	tcase_add_test(t, what_lasts_longer_stays);
	tcase_add_test(t, what_is_reserved_stays);
	tcase_add_test(t, how_much_was_sent);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
