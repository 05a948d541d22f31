/* Requests of JMAP: their calls, references and errors. */
#include "tests/unit/jmap_play.h"

#include "server/jmap/form/jmap_limits.h"
#include "server/jmap/parse.h"

START_TEST(what_is_said_comes_back)
{
	jmap_talk("[\"Core/echo\",{\"hello\":true,\"high\":[5,null]},\"b3ff\"]",
		  "[[\"Core/echo\",{\"hello\":true,\"high\":[5,null]},\"b3ff\"]]");
	jmap_talk("", "[]");
}
END_TEST

START_TEST(each_call_has_its_answer_in_order)
{
	jmap_talk("[\"Core/echo\",{},\"a\"],[\"Foo/bar\",{},\"b\"],[\"Core/echo\",{\"x\":1},\"a\"]",
		  "[[\"Core/echo\",{},\"a\"],"
		  "[\"error\",{\"type\":\"unknownMethod\",\"description\":"
		  "\"Method 'Foo/bar' is unknown, or its capability is not listed in "
		  "'using'\"},\"b\"],"
		  "[\"Core/echo\",{\"x\":1},\"a\"]]");
}
END_TEST

#define LIST            "[\"Core/echo\",{\"list\":[{\"t\":\"1\",\"e\":[1,2]},{\"t\":\"2\",\"e\":[3]}]},\"0\"]"
#define REFERENCE(path) "{\"resultOf\":\"0\",\"name\":\"Core/echo\",\"path\":\"" path "\"}"

static void refers(const char *reference, const char *value)
{
	char *call = g_strdup_printf(LIST ",[\"Core/echo\",{\"#x\":%s},\"1\"]", reference);
	char *want = g_strdup_printf("[" LIST ",[\"Core/echo\",{\"x\":%s},\"1\"]]", value);

	jmap_talk(call, want);
	g_free(call);
	g_free(want);
}

/* The beginning of the error, behind `before`. */
static void is_refused(const char *calls, const char *type)
{
	char *want = g_strdup_printf("[\"error\",{\"type\":\"%s\",\"description\":", type);

	jmap_talk_part(calls, want);
	g_free(want);
}

START_TEST(arguments_may_come_from_responses)
{
	refers(REFERENCE("/list/*/t"), "[\"1\",\"2\"]");
	refers(REFERENCE("/list/*/e"), "[1,2,3]");
	refers(REFERENCE("/list/1/e/0"), "3");
	refers(REFERENCE("/list/1"), "{\"t\":\"2\",\"e\":[3]}");
	jmap_talk("[\"Core/echo\",{\"a/b\":1,\"m~n\":2,\"*\":3},\"0\"],"
		  "[\"Core/echo\",{\"#x\":" REFERENCE("/a~1b") ",\"#y\":" REFERENCE(
			  "/m~0n") ",\"#z\":" REFERENCE("/*") "},\"1\"]",
		  "[[\"Core/echo\",{\"a/b\":1,\"m~n\":2,\"*\":3},\"0\"],"
		  "[\"Core/echo\",{\"x\":1,\"y\":2,\"z\":3},\"1\"]]");
}
END_TEST

START_TEST(references_that_lead_nowhere)
{
	const char *const bad[] = {
		REFERENCE("/lost"),
		REFERENCE("/list/2"),
		REFERENCE("/list/01"),
		REFERENCE("/list/-"),
		REFERENCE("/list/*/lost"),
		REFERENCE("list"),
		"{\"resultOf\":\"9\",\"name\":\"Core/echo\",\"path\":\"/list\"}",
		"{\"resultOf\":\"0\",\"name\":\"Foo/get\",\"path\":\"/list\"}",
		"{\"resultOf\":\"0\",\"name\":\"Core/echo\"}",
		"5",
	};

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		char *call = g_strdup_printf(LIST ",[\"Core/echo\",{\"#x\":%s},\"1\"]", bad[i]);

		is_refused(call, "invalidResultReference");
		g_free(call);
	}
	is_refused(LIST ",[\"Core/echo\",{\"x\":1,\"#x\":" REFERENCE("/list") "},\"1\"]",
		   "invalidArguments");
}
END_TEST

/* Each call says the response before twice: 60 of them would be 2^60 times the first. */
START_TEST(references_cannot_grow_without_end)
{
	GString *calls = g_string_new("[\"Core/echo\",{\"a\":\"0123456789\"},\"0\"]");

	for (int i = 0; i < 60; i++)
		g_string_append_printf(
			calls,
			",[\"Core/echo\",{\"#a\":{\"resultOf\":\"%d\",\"name\":\"Core/echo\","
			"\"path\":\"\"},\"#b\":{\"resultOf\":\"%d\",\"name\":\"Core/echo\","
			"\"path\":\"\"}},\"%d\"]",
			i, i, i + 1);
	is_refused(calls->str, "invalidResultReference");
	g_string_free(calls, TRUE);
}
END_TEST

/* ---- whole requests ---- */

static void is_bad(const char *text, const char *type)
{
	struct jmap_problem p;
	unsigned using = 0;

	ck_assert_msg(jmap_parse(span_str(text), &using, &p) == NULL, "%s", text);
	ck_assert_str_eq(p.type, type);
	buf_free(&p.why);
}

START_TEST(what_is_no_request)
{
	is_bad("", "notJSON");
	is_bad("{", "notJSON");
	is_bad("{} {}", "notJSON");
	is_bad("{\"using\":[],\"using\":[],\"methodCalls\":[]}", "notJSON");
	is_bad("{\"using\":[\"\xff\"],\"methodCalls\":[]}", "notJSON");
	is_bad("{\"using\":[\"\\ud800\"],\"methodCalls\":[]}", "notJSON");
	is_bad("5", "notRequest");
	is_bad("[]", "notRequest");
	is_bad("{}", "notRequest");
	is_bad("{\"using\":[]}", "notRequest");
	is_bad("{\"using\":[5],\"methodCalls\":[]}", "notRequest");
	is_bad("{\"using\":{},\"methodCalls\":[]}", "notRequest");
	is_bad("{\"using\":[],\"methodCalls\":{}}", "notRequest");
	is_bad("{\"using\":[],\"methodCalls\":[[\"Core/echo\",{}]]}", "notRequest");
	is_bad("{\"using\":[],\"methodCalls\":[[\"Core/echo\",[],\"0\"]]}", "notRequest");
	is_bad("{\"using\":[],\"methodCalls\":[],\"createdIds\":{\"a\":1}}", "notRequest");
	is_bad("{\"using\":[\"urn:foo\"],\"methodCalls\":[]}", "unknownCapability");
}
END_TEST

/* `count` times `one`, in a request. */
static void is_too_much(const char *one, int count, const char *limit)
{
	GString *text = g_string_new("{\"using\":[],\"methodCalls\":[");
	struct jmap_problem p;
	unsigned using = 0;

	for (int i = 0; i < count; i++)
		g_string_append(text, one);
	ck_assert(jmap_parse(span_of(text->str, text->len), &using, &p) == NULL);
	ck_assert_str_eq(p.type, "limit");
	ck_assert_str_eq(p.limit, limit);
	buf_free(&p.why);
	g_string_free(text, TRUE);
}

START_TEST(what_is_too_much)
{
	is_too_much("{},", JMAP_REQUEST_MAX_VALUES / 2 + 1, "maxSizeRequest");
	is_too_much("[", JMAP_REQUEST_MAX_LEVELS, "maxSizeRequest");
	is_too_much("          ", JMAP_REQUEST_MAX_BYTES / 10, "maxSizeRequest");
}
END_TEST

START_TEST(texts_are_no_values)
{
	GString *text = g_string_new("[\"Core/echo\",{\"a\":\"\\\"");

	for (int i = 0; i < 1000; i++)
		g_string_append(text, "[{,");
	g_string_append(text, "\\\\\"},\"0\"]");
	char *want = g_strdup_printf("[%s]", text->str);

	jmap_talk(text->str, want);
	g_free(want);
	g_string_free(text, TRUE);
}
END_TEST

int main(void)
{
	Suite *suite = suite_create("jmap_request");
	TCase *t = tcase_create("calls");

	tcase_add_checked_fixture(t, jmap_play_begin, jmap_play_end);
	tcase_add_test(t, what_is_said_comes_back);
	tcase_add_test(t, each_call_has_its_answer_in_order);
	tcase_add_test(t, arguments_may_come_from_responses);
	tcase_add_test(t, references_that_lead_nowhere);
	tcase_add_test(t, references_cannot_grow_without_end);
	tcase_add_test(t, what_is_no_request);
	tcase_add_test(t, what_is_too_much);
	tcase_add_test(t, texts_are_no_values);
	suite_add_tcase(suite, t);
	return play_run(suite);
}
