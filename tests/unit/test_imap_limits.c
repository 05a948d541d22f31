/* test_imap_limits.c: how much a command may have of anything, and what sets of messages mean. */
#include "server/imap/syntax/command_table.h"
#include "server/imap/syntax/grammar_query.h"
#include "storage/base/limits.h"

#include <check.h>

static enum parse parse_line(struct buf *line, struct arena *a, struct imap_command *cmd,
			     const char **why)
{
	buf_puts(line, "\r\n");
	enum parse rc = command_parse(buf_span(line), (struct dialect){ 0 }, a, cmd, why);
	return rc;
}

/* `count` times `piece` between `from` and `to` is good up to `max` and then bad with `why`. */
static void check_bound(const char *from, const char *piece, const char *to, int max,
			const char *want_why)
{
	for (int more = 0; more < 2; more++) {
		struct buf line = { 0 };
		struct imap_command cmd;
		struct arena a;
		const char *why = "good";

		arena_init(&a);
		buf_puts(&line, from);
		for (int i = 0; i < max + more; i++)
			buf_puts(&line, piece);
		buf_puts(&line, to);
		enum parse rc = parse_line(&line, &a, &cmd, &why);
		ck_assert_msg((rc == PARSE_OK) == (more == 0), "%s %d: %s", from, max + more, why);
		if (more != 0)
			ck_assert_str_eq(why, want_why);
		arena_free(&a);
		buf_free(&line);
	}
}

START_TEST(bounds)
{
	check_bound("a FETCH 1", ",1", " FLAGS", UID_SET_MAX_RANGES - 1,
		    "Too many ranges in a message set");
	check_bound("a FETCH 1 (UID", " BODY[]", ")", FETCH_ITEMS_MAX, "Too many items");
	check_bound("a SEARCH ALL", " ALL", "", SEARCH_KEYS_MAX - 2, "Too many search keys");
	check_bound("a SEARCH ", "NOT ", "ALL", SEARCH_NESTING_MAX_LEVELS,
		    "Search nested too deeply");
	check_bound("a ID (\"a\" \"b\"", " \"c\" NIL", ")", ID_FIELDS_MAX - 1,
		    "Too many ID fields");
	check_bound("a STORE 1 FLAGS ", "x", "", KEYWORD_MAX_BYTES, "Keyword too long");
}
END_TEST

START_TEST(many_keywords)
{
	for (int more = 0; more < 2; more++) {
		struct buf line = { 0 };
		struct imap_command cmd;
		struct arena a;
		const char *why = "good";

		arena_init(&a);
		buf_puts(&line, "a STORE 1 FLAGS (\\Seen");
		for (int i = 0; i < FLAGS_PER_COMMAND_MAX + more; i++)
			buf_printf(&line, " k%d", i);
		buf_puts(&line, ")");
		ck_assert_int_eq(parse_line(&line, &a, &cmd, &why),
				 more == 0 ? PARSE_OK : PARSE_BAD);
		arena_free(&a);
		buf_free(&line);
	}
}
END_TEST

/* Who has enabled UTF-8 writes names in it, and nothing else in quotes. */
START_TEST(utf8)
{
	static const struct {
		const char *in, *name, *why;
		enum mailbox_name_fault fault;
	} cases[] = {
		{ "a SELECT \"Gr\xc3\xbc\xc3\x9f\"\r\n", "Gr\xc3\xbc\xc3\x9f", NULL, 0 },
		{ "a SELECT \"u\xcc\x88\"\r\n", "\xc3\xbc", NULL, 0 },
		{ "a SELECT A&B\r\n", "A&B", NULL, 0 },
		{ "a SELECT {2+}\r\n\xc3\xbc\r\n", "\xc3\xbc", NULL, 0 },
		{ "a SELECT {1+}\r\n\xfc\r\n", "", NULL, MAILBOX_NAME_NOT_UTF8 },
		{ "a SELECT \"\xfc\"\r\n", NULL, "Quoted string is not valid UTF-8", 0 },
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct imap_command cmd;
		struct arena a;
		const char *why = NULL;

		arena_init(&a);
		enum parse rc = command_parse(span_str(cases[i].in),
					      (struct dialect){ .utf8 = true }, &a, &cmd, &why);

		ck_assert_int_eq(rc, cases[i].why == NULL ? PARSE_OK : PARSE_BAD);
		ck_assert_pstr_eq(why, cases[i].why);
		if (rc == PARSE_OK) {
			ck_assert(span_eq(cmd.u.select.mailbox.utf8, span_str(cases[i].name)));
			ck_assert_int_eq(cmd.u.select.mailbox.fault, cases[i].fault);
		}
		arena_free(&a);
	}
}
END_TEST

/* Parentheses 50 deep are fine, 51 are not, 10,000 do not overflow anything. */
START_TEST(deep_parentheses)
{
	static const int depths[] = { 50, 51, 10000 };

	for (size_t i = 0; i < sizeof(depths) / sizeof(depths[0]); i++) {
		struct buf line = { 0 };
		struct imap_command cmd;
		struct arena a;
		const char *why = "good";

		arena_init(&a);
		buf_puts(&line, "a SEARCH ");
		for (int n = 0; n < depths[i]; n++)
			buf_putc(&line, '(');
		buf_puts(&line, "NEW");
		for (int n = 0; n < depths[i]; n++)
			buf_putc(&line, ')');
		ck_assert_int_eq(parse_line(&line, &a, &cmd, &why),
				 depths[i] <= 50 ? PARSE_OK : PARSE_BAD);
		arena_free(&a);
		buf_free(&line);
	}
}
END_TEST

/* A set of a whole line, in the worst order, costs no time and little memory. */
START_TEST(large_sets)
{
	struct buf line = { 0 };
	struct imap_command cmd;
	struct arena a;
	const char *why = "good";

	arena_init(&a);
	buf_puts(&line, "a FETCH 99999");
	for (uint32_t i = 0; i < 9000; i++)
		buf_printf(&line, ",%u", 30000 - 2 * i);
	buf_puts(&line, " FLAGS");
	ck_assert_int_eq(parse_line(&line, &a, &cmd, &why), PARSE_OK);
	ck_assert_uint_eq(cmd.u.fetch.set.count, 9001);
	ck_assert_uint_eq(cmd.u.fetch.set.at[0].lo, 30000 - 2 * 8999);
	ck_assert_uint_eq(seq_set_size(&cmd.u.fetch.set), 9001);
	arena_free(&a);
	buf_free(&line);
}
END_TEST

static void check_resolved(const char *text, uint32_t star, const char *want)
{
	struct seq_set set, back;
	struct uidset uids = { 0 };
	struct buf out = { 0 };
	struct arena a;
	struct cursor c = cursor_of(span_str(text));

	arena_init(&a);
	ck_assert_int_eq(seq_set_parse(&c, &a, &set), PARSE_OK);
	seq_set_resolve(&set, star, &uids);
	uidset_text(&uids, &out);
	ck_assert(span_eq(buf_span(&out), span_str(want)));
	seq_set_from_uids(&uids, &a, &back);
	buf_reset(&out);
	seq_set_text(&back, &out);
	ck_assert(span_eq(buf_span(&out), span_str(want)));
	uidset_free(&uids);
	buf_free(&out);
	arena_free(&a);
}

START_TEST(sets_resolve)
{
	check_resolved("1:3,7 ", 100, "1:3,7");
	check_resolved("* ", 100, "100");
	check_resolved("* ", 0, "");
	check_resolved("5:* ", 0, "");
	check_resolved("5:* ", 7, "5:7");
	check_resolved("5:* ", 3, "3");
	check_resolved("1,5:* ", 4, "1,4");
	check_resolved("9,2:* ", 4, "2:4,9");
	check_resolved("1:4294967295 ", 4, "1:4294967295");
}
END_TEST

START_TEST(names_of_kinds)
{
	ck_assert_str_eq(command_kind_name(CMD_NONE), "NONE");
	for (enum command_kind k = CMD_NONE + 1; k < CMD_COUNT; k++)
		ck_assert_ptr_nonnull(command_kind_name(k));
}
END_TEST

int main(void)
{
	Suite *s = suite_create("imap_limits");
	TCase *t = tcase_create("all");

	tcase_set_timeout(t, 60);
	tcase_add_test(t, bounds);
	tcase_add_test(t, many_keywords);
	tcase_add_test(t, deep_parentheses);
	tcase_add_test(t, utf8);
	tcase_add_test(t, large_sets);
	tcase_add_test(t, sets_resolve);
	tcase_add_test(t, names_of_kinds);
	suite_add_tcase(s, t);
	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
