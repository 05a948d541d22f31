/* What JMAP makes of headers, properties, filters and mailboxes (RFC 8621), without a server. */
#include "tests/unit/mail_util.h"

#include "server/jmap/form/header_form.h"
#include "server/jmap/form/highlight.h"
#include "server/jmap/form/ids.h"
#include "server/jmap/mail/email_filter.h"
#include "server/jmap/mail/email_wanted.h"
#include "server/jmap/mail/mailbox_tree.h"
#include "storage/base/flag_bits.h"
#include "storage/base/sort_key.h"
#include "storage/query/search_program.h"

#include <glib.h>

static char said[8192];

static const char *text_of(json_t *j)
{
	char *text = json_dumps(j, JSON_COMPACT | JSON_ENCODE_ANY | JSON_SORT_KEYS);

	ck_assert_ptr_nonnull(text);
	(void)snprintf(said, sizeof(said), "%s", text);
	free(text);
	json_decref(j);
	return said;
}

#define check_form(value, form, wanted) \
	ck_assert_str_eq(text_of(header_form_json(span_str(value), form)), wanted)

/* ---- header fields ---- */

START_TEST(fields_come_one_by_one)
{
	struct span h = span_str("Subject: a\r\n b\r\nnonsense\r\nX-Y :1\nTo:\r\n\r\n");
	struct header_field f;

	ck_assert(header_field_next(&h, &f));
	ck_assert(span_eq(f.name, span_str("Subject")) && span_eq(f.value, span_str(" a\r\n b")));
	ck_assert(header_field_next(&h, &f));
	ck_assert(span_eq(f.name, span_str("X-Y")) && span_eq(f.value, span_str("1")));
	ck_assert(header_field_next(&h, &f));
	ck_assert(span_eq(f.name, span_str("To")) && f.value.bytes == 0);
	ck_assert(!header_field_next(&h, &f));
}
END_TEST

START_TEST(raw_text_keeps_its_folds)
{
	check_form(" a\r\n b", HEADER_RAW, "\" a\\r\\n b\"");
	check_form(" \xfc", HEADER_RAW, "\" \xef\xbf\xbd\"");
}
END_TEST

START_TEST(text_is_unfolded_and_decoded)
{
	check_form(" =?utf-8?q?caf=C3=A9?=\r\n  to\tgo ", HEADER_TEXT, "\"caf\xc3\xa9 to go\"");
	check_form("", HEADER_TEXT, "\"\"");
	check_form(" u\xcc\x88", HEADER_TEXT, "\"\xc3\xbc\""); /* normal form C */
}
END_TEST

/* RFC 8621 4.1.2.3 and 4.1.2.4. */
static const char example[] = " \"  James Smythe\" <james@example.com>, Friends:\r\n"
			      "  jane@example.com, =?UTF-8?Q?John_Sm=C3=AEth?=\r\n"
			      "  <john@example.com>;";

START_TEST(addresses_without_their_groups)
{
	check_form(example, HEADER_ADDRESSES,
		   "[{\"email\":\"james@example.com\",\"name\":\"James Smythe\"},"
		   "{\"email\":\"jane@example.com\",\"name\":null},"
		   "{\"email\":\"john@example.com\",\"name\":\"John Sm\xc3\xaeth\"}]");
}
END_TEST

START_TEST(addresses_in_their_groups)
{
	check_form(example, HEADER_GROUPED_ADDRESSES,
		   "[{\"addresses\":[{\"email\":\"james@example.com\",\"name\":\"James Smythe\"}],"
		   "\"name\":null},{\"addresses\":[{\"email\":\"jane@example.com\",\"name\":null},"
		   "{\"email\":\"john@example.com\",\"name\":\"John Sm\xc3\xaeth\"}],"
		   "\"name\":\"Friends\"}]");
	check_form(" undisclosed-recipients:;", HEADER_GROUPED_ADDRESSES,
		   "[{\"addresses\":[],\"name\":\"undisclosed-recipients\"}]");
}
END_TEST

/* A draft's To: may have a name alone. */
START_TEST(half_an_address_is_told_as_it_is)
{
	check_form(" joe", HEADER_ADDRESSES, "[{\"email\":\"joe\",\"name\":null}]");
	check_form(" joe@a.example (Joe)", HEADER_ADDRESSES,
		   "[{\"email\":\"joe@a.example\",\"name\":\"Joe\"}]");
}
END_TEST

START_TEST(message_ids_lose_their_brackets)
{
	check_form(" <a@b>\r\n <c@d> (x)", HEADER_MESSAGE_IDS, "[\"a@b\",\"c@d\"]");
	check_form(" your mail of Monday", HEADER_MESSAGE_IDS, "null");
	check_form("", HEADER_MESSAGE_IDS, "null");
}
END_TEST

START_TEST(urls_stand_between_commas)
{
	check_form(" <mailto:a@b?subject=help> (by mail), <https://b/>", HEADER_URLS,
		   "[\"mailto:a@b?subject=help\",\"https://b/\"]");
	check_form(" NO", HEADER_URLS, "null");
}
END_TEST

START_TEST(dates_keep_their_zone)
{
	check_form(" Thu, 30 Oct 2014 14:12:00 +0800", HEADER_DATE,
		   "\"2014-10-30T14:12:00+08:00\"");
	check_form(" Thu, 30 Oct 2014 14:12:00 GMT", HEADER_DATE, "\"2014-10-30T14:12:00Z\"");
	check_form(" Thu, 30 Oct 2014 01:12:00 -0330", HEADER_DATE,
		   "\"2014-10-30T01:12:00-03:30\"");
	check_form(" soon", HEADER_DATE, "null");
}
END_TEST

/* ---- properties ---- */

static const char *wanted_of(const char *arguments, struct email_wanted *w)
{
	static struct arena a;
	static json_t *j;

	if (j != NULL) {
		json_decref(j);
		arena_free(&a);
	}
	arena_init(&a);
	j = json_loads(arguments, 0, NULL);
	ck_assert_ptr_nonnull(j);
	return email_wanted_read(j, false, &a, w);
}

static const struct header_wanted *header_named(const struct email_wanted *w, const char *field)
{
	size_t i = headers_wanted_find(&w->headers, span_str(field));

	ck_assert_uint_lt(i, w->headers.count);
	return &w->headers.at[i];
}

START_TEST(properties_of_header_fields)
{
	struct email_wanted w;

	ck_assert_ptr_null(wanted_of("{\"properties\":[\"subject\",\"header:X-A:asDate:all\","
				     "\"header:x-b:all\",\"header:x-c\"]}",
				     &w));
	ck_assert_uint_eq(w.headers.count, 4);
	ck_assert_uint_eq(header_named(&w, "Subject")->form, HEADER_TEXT);
	ck_assert(header_named(&w, "x-a")->all && header_named(&w, "x-a")->form == HEADER_DATE);
	ck_assert(span_eq(header_named(&w, "x-a")->field, span_str("X-A")));
	ck_assert(header_named(&w, "x-b")->all && header_named(&w, "x-b")->form == HEADER_RAW);
	ck_assert(!header_named(&w, "x-c")->all && email_wants_header(&w) &&
		  !email_wants_shape(&w));
}
END_TEST

START_TEST(what_is_no_property_is_named)
{
	static const char *const bad[] = { "header:From:asDate",
					   "header:X:asMagic",
					   "header::asText",
					   "header:X:all:asText",
					   "sent",
					   "header:List-Post:asText" };
	char arguments[100];
	struct email_wanted w;

	for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
		(void)snprintf(arguments, sizeof(arguments), "{\"properties\":[\"%s\"]}", bad[i]);
		ck_assert_str_eq(wanted_of(arguments, &w), bad[i]);
	}
}
END_TEST

START_TEST(without_a_list_the_usual_ones_count)
{
	struct email_wanted w;

	ck_assert_ptr_null(wanted_of("{}", &w));
	ck_assert_uint_eq(w.headers.count, 11);
	ck_assert((w.email & EMAIL_BODY_VALUES) != 0 && (w.email & EMAIL_BODY_STRUCTURE) == 0);
	ck_assert((w.part & PART_SIZE) != 0 && (w.part & PART_HEADERS) == 0);
}
END_TEST

/* ---- filters ---- */

/* As a line: kinds with their children and values. */
static const char *filter_of(const char *filter)
{
	Tm__QueryEmails q = TM__QUERY_EMAILS__INIT;
	struct buf why = { 0 }, line = { 0 };
	struct arena a;
	json_t *j = json_loads(filter, 0, NULL);

	ck_assert_ptr_nonnull(j);
	arena_init(&a);
	const char *error = email_filter_read(j, (partition_id){ 3 }, &a, &q, &why);
	for (size_t i = 0; error == NULL && i < q.n_filter; i++) {
		const Tm__EmailTerm *t = q.filter[i];

		buf_printf(&line, "%u", t->kind);
		if (t->children > 0)
			buf_printf(&line, "/%u", t->children);
		for (size_t k = 0; k < t->n_mailboxes; k++)
			buf_printf(&line, "=%u", (unsigned)t->mailboxes[k]);
		if (t->number != 0)
			buf_printf(&line, "=%lld", (long long)t->number);
		if (t->keyword != NULL)
			buf_printf(&line, "=%u%s%u", t->keyword->system, t->keyword->name,
				   t->keyword->whose);
		buf_putc(&line, ' ');
	}
	(void)snprintf(said, sizeof(said), "%s%.*s", error == NULL ? "" : error, (int)line.bytes,
		       line.at == NULL ? "" : line.at);
	json_decref(j);
	arena_free(&a);
	buf_free(&why);
	buf_free(&line);
	return said;
}

START_TEST(conditions_become_terms)
{
	ck_assert_str_eq(filter_of("{}"), "0 ");
	ck_assert_str_eq(filter_of("{\"inMailbox\":\"F3-7\"}"), "0/1 3=7 ");
	ck_assert_str_eq(filter_of("{\"inMailbox\":\"F4-7\"}"), "0/1 3 "); /* of no mailbox here */
	ck_assert_str_eq(filter_of("{\"inMailboxOtherThan\":[\"F3-7\",\"F3-8\"]}"), "0/1 4=7=8 ");
	ck_assert_str_eq(filter_of("{\"before\":\"1970-01-01T00:01:00Z\"}"), "0/1 6=60 ");
	ck_assert_str_eq(filter_of("{\"minSize\":5,\"maxSize\":9}"), "0/2 7=5 8=9 ");
	ck_assert_str_eq(filter_of("{\"notKeyword\":\"$seen\"}"), "0/1 2/1 9=10 ");
	ck_assert_str_eq(filter_of("{\"someInThreadHaveKeyword\":\"Work\"}"), "0/1 9=0Work2 ");
	ck_assert_str_eq(filter_of("{\"hasAttachment\":false}"), "0/1 2/1 10 ");
	ck_assert_str_eq(filter_of("{\"text\":\"a b\",\"from\":\"c\",\"minSize\":1}"),
			 "0/2 7=1 11 ");
	ck_assert_str_eq(filter_of("{\"text\":\"\"}"), "0 ");
}
END_TEST

START_TEST(operators_hold_conditions)
{
	ck_assert_str_eq(filter_of("{\"operator\":\"OR\",\"conditions\":[{\"minSize\":5},"
				   "{\"operator\":\"NOT\",\"conditions\":[{}]}]}"),
			 "1/2 0/1 7=5 2/1 0 ");
}
END_TEST

START_TEST(bad_filters_are_refused)
{
	ck_assert_str_eq(filter_of("{\"colour\":1}"), "unsupportedFilter");
	ck_assert_str_eq(filter_of("{\"minSize\":\"1\"}"), "invalidArguments");
	ck_assert_str_eq(filter_of("{\"before\":\"tomorrow\"}"), "invalidArguments");
	ck_assert_str_eq(filter_of("{\"header\":[]}"), "invalidArguments");
	ck_assert_str_eq(filter_of("{\"operator\":\"XOR\",\"conditions\":[]}"), "invalidArguments");
	ck_assert_str_eq(filter_of("{\"operator\":\"AND\"}"), "invalidArguments");
}
END_TEST

/* The texts of the one program, the last first. */
static const char *words_of(const char *text)
{
	Tm__QueryEmails q = TM__QUERY_EMAILS__INIT;
	struct search_program p;
	struct buf why = { 0 }, line = { 0 };
	struct arena a;
	json_t *j = json_pack("{s:s}", "text", text);

	arena_init(&a);
	ck_assert_ptr_null(email_filter_read(j, (partition_id){ 3 }, &a, &q, &why));
	ck_assert_uint_eq(q.n_filter, 2);
	const ProtobufCBinaryData *b = &q.filter[1]->program;

	ck_assert_int_eq(search_program_decode(span_of(b->data, b->len), &a, &p), 0);
	for (const struct search_node *n = p.root->child; n != NULL; n = n->next)
		buf_printf(&line, "[%.*s]", (int)n->text.bytes, n->text.at);
	(void)snprintf(said, sizeof(said), "%.*s", (int)line.bytes, line.at);
	json_decref(j);
	arena_free(&a);
	buf_free(&line);
	return said;
}

START_TEST(quotes_hold_words_together)
{
	ck_assert_str_eq(words_of("a  \"b c\" d"), "[d][b c][a]");
	ck_assert_str_eq(words_of("'b \\' c'"), "[b ' c]");
	ck_assert_str_eq(words_of("'tis so"), "[so]['tis]");
}
END_TEST

START_TEST(orders_have_keys)
{
	Tm__QueryEmails q = TM__QUERY_EMAILS__INIT;
	struct buf why = { 0 };
	struct arena a;
	json_t *j = json_loads("[{\"property\":\"hasKeyword\",\"keyword\":\"$flagged\"},"
			       "{\"property\":\"subject\",\"isAscending\":false}]",
			       0, NULL);

	arena_init(&a);
	ck_assert_ptr_null(email_sort_read(j, &a, &q, &why));
	ck_assert_uint_eq(q.n_sort, 2);
	ck_assert(q.sort[0]->key == 0 && q.sort[0]->keyword->system == FLAG_FLAGGED);
	ck_assert(q.sort[1]->key == SORT_SUBJECT && q.sort[1]->descending);
	ck_assert_ptr_null(email_sort_read(NULL, &a, &q, &why)); /* the newest first */
	ck_assert(q.n_sort == 1 && q.sort[0]->key == SORT_ARRIVAL && q.sort[0]->descending);
	json_decref(j);
	j = json_loads("[{\"property\":\"colour\"}]", 0, NULL);
	ck_assert_str_eq(email_sort_read(j, &a, &q, &why), "unsupportedSort");
	json_decref(j);
	arena_free(&a);
	buf_free(&why);
}
END_TEST

/* ---- mailboxes and ids ---- */

START_TEST(mailboxes_hang_below_those_that_exist)
{
	static const struct {
		const char *name;
		unsigned use;
	} rows[] = { { "INBOX", 0 },         { "Sent", USE_SENT }, { "Sent 2", USE_SENT },
		     { "work/2024/may", 0 }, { "x", 0 },           { "x/y/z", 0 } };
	enum { COUNT = sizeof(rows) / sizeof(rows[0]) };
	Tm__MailboxRow row[COUNT];
	Tm__ListedMailbox listed[COUNT], *at[COUNT];
	Tm__MailboxList l = TM__MAILBOX_LIST__INIT;
	char *subscribed[] = { (char *)(uintptr_t) "x" };
	struct arena a;

	for (size_t i = 0; i < COUNT; i++) {
		tm__mailbox_row__init(&row[i]);
		tm__listed_mailbox__init(&listed[i]);
		row[i].name = (char *)(uintptr_t)rows[i].name;
		row[i].special_use = rows[i].use;
		listed[i].row = &row[i];
		at[i] = &listed[i];
	}
	l.mailboxes = at;
	l.n_mailboxes = COUNT;
	l.subscriptions = subscribed;
	l.n_subscriptions = 1;
	arena_init(&a);
	struct mailbox_tree t = mailbox_tree_make(&l, &a);

	ck_assert_str_eq(t.at[0].role, "inbox");
	ck_assert_str_eq(t.at[1].role, "sent");
	ck_assert_ptr_null(t.at[2].role); /* no two have the same */
	ck_assert_str_eq(t.at[3].name, "work/2024/may");
	ck_assert_ptr_null(t.at[3].parent);
	ck_assert_str_eq(t.at[5].name, "y/z");
	ck_assert_ptr_eq(t.at[5].parent, &t.at[4]);
	ck_assert(t.at[4].subscribed && !t.at[5].subscribed);
	arena_free(&a);
}
END_TEST

START_TEST(ids_are_read_as_they_are_told)
{
	char text[JMAP_ID_BYTES];
	uint64_t n;
	guid g;

	ck_assert(jmap_read_mailbox_id((partition_id){ 3 }, "F3-12", &n) && n == 12);
	ck_assert(!jmap_read_mailbox_id((partition_id){ 3 }, "F3-012", &n));
	ck_assert(!jmap_read_mailbox_id((partition_id){ 3 }, "F2-12", &n));
	ck_assert(!jmap_read_mailbox_id((partition_id){ 3 }, "", &n));
	ck_assert(jmap_read_thread_id("T00000000000000ff", &n) && n == 255);
	ck_assert(!jmap_read_thread_id("Tff", &n));
	ck_assert(jmap_read_email_id("M000102030405060708090a0b0c0d0e0f", &g) && g.b[15] == 15);
	ck_assert_str_eq(jmap_email_id(g.b, text), "M000102030405060708090a0b0c0d0e0f");
	ck_assert(!jmap_read_email_id("M000102030405060708090A0B0C0D0E0F", &g));
}
END_TEST

/* ---- snippets ---- */

static const char *marked(const char *phrase, const char *text, size_t max_bytes)
{
	struct highlights h = { 0 };
	struct buf out = { 0 };
	struct arena a;

	arena_init(&a);
	highlight_add(&h, &a, span_str(phrase));
	bool found = highlight_put(&h, span_str(text), max_bytes, &out);

	(void)snprintf(said, sizeof(said), "%.*s", (int)out.bytes, out.at == NULL ? "" : out.at);
	ck_assert(found == (out.bytes > 0));
	arena_free(&a);
	buf_free(&out);
	return said;
}

START_TEST(hits_are_marked_and_text_stays_text)
{
	ck_assert_str_eq(marked("foo", "The Foosball <b>&", 255),
			 "The <mark>Foo</mark>sball &lt;b&gt;&amp;");
	ck_assert_str_eq(marked("cafe", "un caf\xc3\xa9, un cafe\xcc\x81", 255),
			 "un <mark>caf\xc3\xa9</mark>, un <mark>cafe\xcc\x81</mark>");
	ck_assert_str_eq(marked("a b", "x A\r\n  b", 255), "x <mark>A b</mark>");
	ck_assert_str_eq(marked("foo", "bar", 255), "");
}
END_TEST

START_TEST(a_long_text_is_cut_around_its_first_hit)
{
	char text[3000] = "";

	for (unsigned i = 0; i < 400; i++)
		(void)strcat(text, i == 200 ? "needle " : "<hay> ");
	const char *part = marked("needle", text, 255);

	ck_assert_uint_le(strlen(part), 255);
	ck_assert_uint_gt(strlen(part), 200);
	ck_assert(g_str_has_prefix(part, "&lt;hay&gt; "));
	ck_assert_ptr_nonnull(strstr(part, "<mark>needle</mark> &lt;hay&gt; "));
	ck_assert_uint_eq(strlen(marked("y", "yyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyy", 50)), 42);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("jmap_forms");
	TCase *t = tcase_create("jmap_forms");

	tcase_add_test(t, fields_come_one_by_one);
	tcase_add_test(t, raw_text_keeps_its_folds);
	tcase_add_test(t, text_is_unfolded_and_decoded);
	tcase_add_test(t, addresses_without_their_groups);
	tcase_add_test(t, addresses_in_their_groups);
	tcase_add_test(t, half_an_address_is_told_as_it_is);
	tcase_add_test(t, message_ids_lose_their_brackets);
	tcase_add_test(t, urls_stand_between_commas);
	tcase_add_test(t, dates_keep_their_zone);
	tcase_add_test(t, properties_of_header_fields);
	tcase_add_test(t, what_is_no_property_is_named);
	tcase_add_test(t, without_a_list_the_usual_ones_count);
	tcase_add_test(t, conditions_become_terms);
	tcase_add_test(t, operators_hold_conditions);
	tcase_add_test(t, bad_filters_are_refused);
	tcase_add_test(t, quotes_hold_words_together);
	tcase_add_test(t, orders_have_keys);
	tcase_add_test(t, mailboxes_hang_below_those_that_exist);
	tcase_add_test(t, ids_are_read_as_they_are_told);
	tcase_add_test(t, hits_are_marked_and_text_stays_text);
	tcase_add_test(t, a_long_text_is_cut_around_its_first_hit);
	suite_add_tcase(s, t);
	return mail_run(s);
}
