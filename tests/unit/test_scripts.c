/* test_scripts.c: the Sieve scripts of an account: the list as text, and everything that is asked
 * of a whole node, also by two at the same moment. */
#include "front_fixture.h"

#include "server/sieve/scripts.h"

/* ---- the list ---- */

static const char *again(const char *text)
{
	static struct buf out;
	struct script_list l;

	buf_reset(&out);
	script_list_parse(span_str(text), &l);
	script_list_put(&l, &out);
	buf_putc(&out, '\0');
	return out.at;
}

START_TEST(a_list_is_what_it_was)
{
	ck_assert_str_eq(again(""), "");
	ck_assert_str_eq(again("3 1204 - Holidays\n1 310 * Lists and work\n"),
			 "3 1204 - Holidays\n1 310 * Lists and work\n");
	ck_assert_str_eq(again("100 0 - * Gr\xc3\xbc\xc3\x9f"
			       "e\n"),
			 "100 0 - * Gr\xc3\xbc\xc3\x9f"
			 "e\n");
}
END_TEST

START_TEST(a_list_says_when_each_was_made)
{
	ck_assert_str_eq(again("+ 5\n1 1 * a\n+ 77\n+ 8\n2 1 - b\n+ x\n1 1 - c\n+ 9\n"),
			 "1 1 * a\n+ 77\n2 1 - b\n");
}
END_TEST

START_TEST(what_people_write_into_it_breaks_nothing)
{
	static const char *const none[] = {
		"x",          "\n\n",
		"1",          "1 2",
		"1 2 3",      "0 1 - a",
		"101 1 - a",  "1 262145 - a",
		"1 1 -",      "1 1 - ",
		"1 1 -a",     "1 1 + a",
		" 1 1 - a",   "1 99999999999999999999 - a",
		"-1 1 - a",   "1 1 - a\tb",
		"1 1 - \xff", "1 1 - e\xcc\x81",
	};

	for (size_t i = 0; i < sizeof(none) / sizeof(none[0]); i++)
		ck_assert_msg(*again(none[i]) == '\0', "%s", none[i]);
	ck_assert_str_eq(again("1 1 * a\n1 2 - b\n2 1 - a\n3 1 * c\r\n4 1 * d"),
			 "1 1 * a\n4 1 - d\n");
}
END_TEST

START_TEST(names)
{
	struct buf name = { 0 };
	char longest[SCRIPT_NAME_MAX_BYTES + 1];

	ck_assert(script_name_put(span_str("e\xcc\x81 \"%*/\\"), &name));
	ck_assert(span_eq(buf_span(&name), span_str("\xc3\xa9 \"%*/\\")));
	memset(longest, 'x', sizeof(longest));
	ck_assert(script_name_put(span_of(longest, SCRIPT_NAME_MAX_BYTES), &name));
	ck_assert(!script_name_put(span_of(longest, sizeof(longest)), &name));
	ck_assert(!script_name_put(span_str(""), &name));
	ck_assert(!script_name_put(span_of("a\0b", 3), &name));
	ck_assert(!script_name_put(span_str("a\x7f"), &name));
	ck_assert(!script_name_put(span_str("a\xc2\x85"), &name));
	ck_assert(!script_name_put(span_str("a\xe2\x80\xa8"), &name));
	ck_assert(!script_name_put(span_str("\xe9"), &name));
	buf_free(&name);
}
END_TEST

/* ---- a node ---- */

/* What one call was answered. */
struct answer {
	bool there;
	enum scripts_answer answer;
	Tm__Outcome outcome;
	struct buf text; /* of a list: "name*,name," */
};

static void on_done(void *data, const struct scripts_result *r)
{
	struct answer *a = data;

	ck_assert(!a->there);
	a->there = true;
	a->answer = r->answer;
	a->outcome = r->outcome;
	buf_reset(&a->text);
	for (size_t i = 0; r->list != NULL && i < r->list->count; i++) {
		buf_put_span(&a->text, r->list->at[i].name);
		buf_puts(&a->text, r->list->at[i].active ? "*," : ",");
	}
	buf_put_span(&a->text, r->text);
	buf_putc(&a->text, '\0');
}

static struct scripts_wish wish(enum scripts_verb verb, const char *name, const char *text)
{
	return (struct scripts_wish){ .verb = verb,
				      .account = "ann",
				      .name = span_str(name),
				      .to = span_str(text),
				      .text = span_str(text) };
}

static struct answer last;

static enum scripts_answer ask(const struct scripts_wish *w)
{
	last.there = false;
	ck_assert_ptr_nonnull(scripts_ask(f.front, w, on_done, &last));
	ck_assert(!last.there);
	await(&last.there);
	return last.answer;
}

static enum scripts_answer say(enum scripts_verb verb, const char *name, const char *text)
{
	const struct scripts_wish w = wish(verb, name, text);

	return ask(&w);
}

static const char *listed(void)
{
	ck_assert_int_eq(say(SCRIPTS_LIST, "", ""), SCRIPTS_DONE);
	return last.text.at;
}

static struct {
	bool there;
	Tm__Outcome outcome;
	char name[64], text[64];
} active;

static void on_active(void *data, const struct scripts_result *r)
{
	(void)data;
	active.there = true;
	active.outcome = r->outcome;
	(void)snprintf(active.name, sizeof(active.name), "%.*s", (int)r->name.bytes, r->name.at);
	(void)snprintf(active.text, sizeof(active.text), "%.*s", (int)r->text.bytes,
		       r->text.at == NULL ? "none" : r->text.at);
	if (r->text.at == NULL)
		strcpy(active.text, "none");
}

static struct scripts_call *ask_active(const char *account)
{
	const struct scripts_wish w = { .verb = SCRIPTS_GET_ACTIVE, .account = account };

	return scripts_ask(f.front, &w, on_active, NULL);
}

static const char *active_text(const char *account)
{
	active.there = false;
	ck_assert_ptr_nonnull(ask_active(account));
	await(&active.there);
	return active.text;
}

static void setup(void)
{
	Tm__CreateAccount c = TM__CREATE_ACCOUNT__INIT;

	make_dir();
	start();
	send_op(TM__OP__WHAT_CREATE_ACCOUNT, &c);
}

static void teardown(void)
{
	stop();
	buf_free(&last.text);
	remove_dir();
}

START_TEST(the_life_of_scripts)
{
	ck_assert_str_eq(listed(), "");
	ck_assert_str_eq(active_text("ann"), "none");
	ck_assert_int_eq(active.outcome, TM__OUTCOME__DONE);
	ck_assert_int_eq(say(SCRIPTS_PUT, "a", "keep;"), SCRIPTS_DONE);
	ck_assert_int_eq(say(SCRIPTS_PUT, "A", "stop;"), SCRIPTS_DONE); /* names have cases */
	ck_assert_str_eq(active_text("ann"), "none");
	ck_assert_int_eq(say(SCRIPTS_ACTIVATE, "a", ""), SCRIPTS_DONE);
	ck_assert_str_eq(listed(), "a*,A,");
	ck_assert_int_eq(say(SCRIPTS_PUT, "a", "discard;"), SCRIPTS_DONE);
	ck_assert_int_eq(say(SCRIPTS_RENAME, "a", "b"), SCRIPTS_DONE);
	ck_assert_str_eq(active_text("ann"), "discard;");
	ck_assert_str_eq(active.name, "b");
	ck_assert_int_eq(say(SCRIPTS_ACTIVATE, "A", ""), SCRIPTS_DONE);
	stop();
	start();
	ck_assert_str_eq(listed(), "b,A*,");
	ck_assert_int_eq(say(SCRIPTS_GET, "b", ""), SCRIPTS_DONE);
	ck_assert_str_eq(last.text.at, "discard;");
	ck_assert_int_eq(say(SCRIPTS_DELETE, "b", ""), SCRIPTS_DONE);
	ck_assert_int_eq(say(SCRIPTS_ACTIVATE, "", ""), SCRIPTS_DONE);
	ck_assert_int_eq(say(SCRIPTS_DELETE, "A", ""), SCRIPTS_DONE);
	ck_assert_str_eq(listed(), "");
}
END_TEST

START_TEST(what_is_refused)
{
	ck_assert_int_eq(say(SCRIPTS_GET, "a", ""), SCRIPTS_MISSING);
	ck_assert_int_eq(say(SCRIPTS_ACTIVATE, "a", ""), SCRIPTS_MISSING);
	ck_assert_int_eq(say(SCRIPTS_DELETE, "a", ""), SCRIPTS_MISSING);
	ck_assert_int_eq(say(SCRIPTS_RENAME, "a", "b"), SCRIPTS_MISSING);
	ck_assert_int_eq(say(SCRIPTS_PUT, "a", "keep;"), SCRIPTS_DONE);
	ck_assert_int_eq(say(SCRIPTS_PUT, "b", "keep;"), SCRIPTS_DONE);
	ck_assert_int_eq(say(SCRIPTS_ACTIVATE, "a", ""), SCRIPTS_DONE);
	ck_assert_int_eq(say(SCRIPTS_DELETE, "a", ""), SCRIPTS_IN_USE);
	ck_assert_int_eq(say(SCRIPTS_RENAME, "a", "b"), SCRIPTS_EXISTS);
	ck_assert_str_eq(active_text("nobody"), "none");
	ck_assert_int_eq(active.outcome, TM__OUTCOME__NO_ACCOUNT);
}
END_TEST

START_TEST(size_and_number_are_bounded)
{
	static char most[SCRIPT_MAX_BYTES + 1];
	struct scripts_wish w = wish(SCRIPTS_PUT, "big", "");
	char name[16];

	for (size_t i = 0; i < sizeof(most); i++)
		most[i] = (char)('a' + i % 23);
	w.text = span_of(most, sizeof(most));
	ck_assert_int_eq(ask(&w), SCRIPTS_TOO_BIG);
	w.text.bytes--;
	ck_assert_int_eq(ask(&w), SCRIPTS_DONE);
	ck_assert_int_eq(say(SCRIPTS_GET, "big", ""), SCRIPTS_DONE);
	ck_assert_uint_eq(last.text.bytes, SCRIPT_MAX_BYTES + 1);
	ck_assert_mem_eq(last.text.at, most, SCRIPT_MAX_BYTES);
	ck_assert_int_eq(say(SCRIPTS_PUT, "big", "keep;"), SCRIPTS_DONE); /* no piece is left */
	ck_assert_int_eq(say(SCRIPTS_GET, "big", ""), SCRIPTS_DONE);
	ck_assert_str_eq(last.text.at, "keep;");

	for (unsigned i = 1; i < SCRIPTS_MAX; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		ck_assert_int_eq(say(SCRIPTS_PUT, name, "keep;"), SCRIPTS_DONE);
	}
	ck_assert_int_eq(say(SCRIPTS_PUT, "more", "keep;"), SCRIPTS_TOO_MANY);
	ck_assert_int_eq(say(SCRIPTS_HAVE_SPACE, "more", ""), SCRIPTS_TOO_MANY);
	ck_assert_int_eq(say(SCRIPTS_HAVE_SPACE, "big", ""), SCRIPTS_DONE);
	for (unsigned i = 1; i <= 3; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		w.name = span_str(name);
		ck_assert_int_eq(ask(&w), SCRIPTS_DONE);
	}
	w.name = span_str("4");
	ck_assert_int_eq(ask(&w), SCRIPTS_FULL);
	w.verb = SCRIPTS_HAVE_SPACE;
	w.bytes = SCRIPT_MAX_BYTES;
	ck_assert_int_eq(ask(&w), SCRIPTS_FULL);
}
END_TEST

/* Each is worked out from the same list, and only one can be as it was thought. */
START_TEST(changes_at_the_same_moment_are_all_done)
{
	enum { ASKERS = 8 };
	struct answer answers[ASKERS] = { 0 };
	char name[8] = "0";

	for (unsigned i = 0; i < ASKERS; i++) {
		name[0] = (char)('0' + i);
		const struct scripts_wish w = wish(SCRIPTS_PUT, name, name);
		ck_assert_ptr_nonnull(scripts_ask(f.front, &w, on_done, &answers[i]));
	}
	for (unsigned i = 0; i < ASKERS; i++) {
		await(&answers[i].there);
		ck_assert_int_eq(answers[i].answer, SCRIPTS_DONE);
		buf_free(&answers[i].text);
	}
	ck_assert_uint_eq(strlen(listed()), 2 * ASKERS);
	for (unsigned i = 0; i < ASKERS; i++) {
		name[0] = (char)('0' + i);
		ck_assert_int_eq(say(SCRIPTS_GET, name, ""), SCRIPTS_DONE);
		ck_assert_str_eq(last.text.at, name);
	}
}
END_TEST

START_TEST(who_goes_away_hears_nothing)
{
	const struct scripts_wish w = wish(SCRIPTS_PUT, "a", "keep;");
	struct answer a = { 0 };
	struct scripts_call *c = scripts_ask(f.front, &w, on_done, &a);
	struct scripts_call *r = ask_active("ann");

	active.there = false;
	scripts_drop(&c);
	scripts_drop(&r);
	ck_assert_ptr_null(c);
	ck_assert_ptr_null(r);
	scripts_drop(&c);
	scripts_drop(&r);
	ck_assert_str_eq(listed(), "");
	ck_assert(!a.there && !active.there);
}
END_TEST

/* As an IMAP client can by SETMETADATA. */
START_TEST(a_list_without_its_script)
{
	Tm__SetMetadata s = TM__SET_METADATA__INIT;
	Tm__SetMetadataEntry e = TM__SET_METADATA_ENTRY__INIT, *entries[] = { &e };
	static uint8_t text[] = "7 5 * a\nnonsense\n";

	e.name = (char *)(uintptr_t)SCRIPT_LIST_ENTRY;
	e.value = (ProtobufCBinaryData){ sizeof(text) - 1, text };
	s.mailbox = (char *)(uintptr_t) "";
	s.entries = entries;
	s.n_entries = 1;
	send_op(TM__OP__WHAT_SET_METADATA, &s);
	ck_assert_str_eq(active_text("ann"), "none");
	ck_assert_int_eq(say(SCRIPTS_GET, "a", ""), SCRIPTS_MISSING);
	ck_assert_int_eq(say(SCRIPTS_PUT, "a", "keep;"), SCRIPTS_DONE);
	ck_assert_str_eq(active_text("ann"), "keep;");
}
END_TEST

int main(void)
{
	Suite *s = suite_create("scripts");
	TCase *list = tcase_create("list");
	TCase *kept = tcase_create("node");

	tcase_add_test(list, a_list_is_what_it_was);
	tcase_add_test(list, a_list_says_when_each_was_made);
	tcase_add_test(list, what_people_write_into_it_breaks_nothing);
	tcase_add_test(list, names);
	suite_add_tcase(s, list);
	tcase_set_timeout(kept, 60);
	tcase_add_checked_fixture(kept, setup, teardown);
	tcase_add_test(kept, the_life_of_scripts);
	tcase_add_test(kept, what_is_refused);
	tcase_add_test(kept, size_and_number_are_bounded);
	tcase_add_test(kept, changes_at_the_same_moment_are_all_done);
	tcase_add_test(kept, who_goes_away_hears_nothing);
	tcase_add_test(kept, a_list_without_its_script);
	suite_add_tcase(s, kept);

	SRunner *r = srunner_create(s);
	srunner_run_all(r, CK_NORMAL);
	int failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
