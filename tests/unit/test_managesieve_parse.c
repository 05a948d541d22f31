/* test_managesieve_parse.c: how far a command reaches, what it says, and strings for clients. */
#include "server/managesieve/managesieve_parse.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

static struct arena arena;

/* "verb|first|second|number", or what is wrong. */
static const char *understood(const char *text)
{
	static struct buf out;
	struct managesieve_command c;

	buf_reset(&out);
	managesieve_parse(span_str(text), &arena, &c);
	if (c.fault != NULL) {
		buf_printf(&out, "%s: %s", managesieve_verb_name(c.verb), c.fault);
	} else {
		buf_puts(&out, managesieve_verb_name(c.verb));
		for (int i = 0; i < 2; i++) {
			buf_putc(&out, '|');
			buf_put_span(&out, c.args[i].at == NULL ? span_str("-") : c.args[i]);
		}
		buf_printf(&out, "|%u", c.number);
	}
	buf_putc(&out, '\0');
	arena_reset(&arena);
	return out.at;
}

START_TEST(commands)
{
	static const char *const cases[][2] = {
		{ "CAPABILITY\r\n", "CAPABILITY|-|-|0" },
		{ "  logout \r\n", "LOGOUT|-|-|0" },
		{ "NOOP\n", "NOOP|-|-|0" },
		{ "NOOP \"\"\r\n", "NOOP||-|0" },
		{ "noop {3+}\r\na\"b\r\n", "NOOP|a\"b|-|0" },
		{ "AUTHENTICATE \"PLAIN\"\r\n", "AUTHENTICATE|PLAIN|-|0" },
		{ "AUTHENTICATE \"PLAIN\" {2}\r\nab\r\n", "AUTHENTICATE|PLAIN|ab|0" },
		{ "HAVESPACE \"a b\" 4294967295\r\n", "HAVESPACE|a b|-|4294967295" },
		{ "HAVESPACE a \"7\"\r\n", "HAVESPACE|a|-|7" },
		{ "PUTSCRIPT \"\\\"\\\\x\" {7+}\r\nkeep;\r\n\r\n", "PUTSCRIPT|\"\\x|keep;\r\n|0" },
		{ "PUTSCRIPT {1+}\r\na {0+}\r\n\r\n", "PUTSCRIPT|a||0" },
		{ "SETACTIVE main\r\n", "SETACTIVE|main|-|0" },
		{ "RENAMESCRIPT \"a\" \"b\"\r\n", "RENAMESCRIPT|a|b|0" },
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		ck_assert_str_eq(understood(cases[i][0]), cases[i][1]);
}
END_TEST

START_TEST(what_is_none)
{
	static const char *const cases[][2] = {
		{ "FOO\r\n", "unknown: unknown command" },
		{ "\"NOOP\"\r\n", "unknown: a string is malformed" },
		{ "GETSCRIPT\r\n", "GETSCRIPT: an argument is missing" },
		{ "GETSCRIPT \"a\r\n", "GETSCRIPT: a quoted string is not terminated" },
		{ "GETSCRIPT \"a\\\r\n", "GETSCRIPT: a quoted string is not terminated" },
		{ "GETSCRIPT {x+}\r\n", "GETSCRIPT: a literal is malformed" },
		{ "GETSCRIPT {1+} {2+}\r\nab\r\n", "GETSCRIPT: a literal is malformed" },
		{ "GETSCRIPT \"a\" \"b\"\r\n", "GETSCRIPT: too many arguments" },
		{ "LOGOUT now\r\n", "LOGOUT: too many arguments" },
		{ "HAVESPACE \"a\" 4294967296\r\n", "HAVESPACE: a number is malformed" },
		{ "HAVESPACE \"a\" -1\r\n", "HAVESPACE: a number is malformed" },
		{ "HAVESPACE \"a\" \"\"\r\n", "HAVESPACE: a number is malformed" },
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
		ck_assert_str_eq(understood(cases[i][0]), cases[i][1]);
}
END_TEST

static int measure(const char *text, size_t most, size_t *bytes)
{
	uint64_t literal = 0;

	*bytes = 0;
	return (int)managesieve_measure(span_str(text), most, bytes, &literal);
}

START_TEST(how_far_a_command_reaches)
{
	static const char text[] = "PUTSCRIPT {1+}\r\na {5+}\r\nkeep;\r\nNOOP\r\n";
	size_t whole = strlen(text) - strlen("NOOP\r\n"), n = 0;
	uint64_t literal = 0;

	ck_assert_int_eq(measure(text, 100, &n), MANAGESIEVE_WHOLE);
	ck_assert_uint_eq(n, whole);
	for (size_t i = 0; i < whole; i++)
		ck_assert_int_eq(managesieve_measure(span_of(text, i), 100, &n, &literal),
				 MANAGESIEVE_MORE);
	ck_assert_int_eq(measure("NOOP {x}\r\n", 100, &n), MANAGESIEVE_WHOLE);
	ck_assert_int_eq(measure("NOOP {}\r\n", 100, &n), MANAGESIEVE_WHOLE);
	ck_assert_int_eq(measure("NOOP 5}\r\n", 100, &n), MANAGESIEVE_WHOLE);
	ck_assert_int_eq(measure("}\r\n", 100, &n), MANAGESIEVE_WHOLE);
}
END_TEST

START_TEST(what_is_too_big)
{
	static char line[MANAGESIEVE_LINE_MAX_BYTES];
	uint64_t literal = 0;
	size_t n = 0;

	ck_assert_int_eq(managesieve_measure(span_str("A {90+}\r\nxx"), 99, &n, &literal),
			 MANAGESIEVE_MORE);
	ck_assert_int_eq(managesieve_measure(span_str("A {91+}\r\nxx"), 99, &n, &literal),
			 MANAGESIEVE_TOO_BIG);
	ck_assert_uint_eq(n, 9);
	ck_assert_uint_eq(literal, 91);
	ck_assert_int_eq(measure("A {18446744073709551617}\r\n", 99, &n), MANAGESIEVE_TOO_BIG);
	ck_assert_int_eq(measure("A {99999999999999999999999999999999999}\r\n", 99, &n),
			 MANAGESIEVE_TOO_BIG);
	memset(line, 'x', sizeof(line));
	ck_assert_int_eq(managesieve_measure(span_of(line, sizeof(line) - 1), 99, &n, &literal),
			 MANAGESIEVE_MORE);
	ck_assert_int_eq(managesieve_measure(span_of(line, sizeof(line)), 99, &n, &literal),
			 MANAGESIEVE_ENDLESS);
}
END_TEST

START_TEST(responses)
{
	struct span r = { 0 };

	ck_assert(managesieve_parse_response(span_str("\"YQ==\"\r\n"), &arena, &r));
	ck_assert(span_eq(r, span_str("YQ==")));
	ck_assert(managesieve_parse_response(span_str("{0+}\r\n\r\n"), &arena, &r));
	ck_assert_uint_eq(r.bytes, 0);
	ck_assert(managesieve_parse_response(span_str("\"*\"\r\n"), &arena, &r));
	ck_assert(!managesieve_parse_response(span_str("\r\n"), &arena, &r));
	ck_assert(!managesieve_parse_response(span_str("\"a\" \"b\"\r\n"), &arena, &r));
}
END_TEST

static const char *string(struct span s)
{
	static struct buf out;

	buf_reset(&out);
	managesieve_put_string(&out, s);
	buf_putc(&out, '\0');
	return out.at;
}

START_TEST(strings_for_clients)
{
	char large[1025];

	memset(large, 'x', sizeof(large));
	ck_assert_str_eq(string(span_str("")), "\"\"");
	ck_assert_str_eq(string(span_str("a\"b\\c")), "\"a\\\"b\\\\c\"");
	ck_assert_str_eq(string(span_str("a\r\nb")), "{4}\r\na\r\nb");
	ck_assert_int_eq(string(span_of(large, 1024))[0], '"');
	ck_assert_int_eq(string(span_of(large, 1025))[0], '{');
}
END_TEST

int main(void)
{
	Suite *s = suite_create("managesieve_parse");
	TCase *t = tcase_create("all");

	arena_init(&arena);
	tcase_add_test(t, commands);
	tcase_add_test(t, what_is_none);
	tcase_add_test(t, how_far_a_command_reaches);
	tcase_add_test(t, what_is_too_big);
	tcase_add_test(t, responses);
	tcase_add_test(t, strings_for_clients);
	suite_add_tcase(s, t);

	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	arena_free(&arena);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
