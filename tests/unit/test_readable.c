/* test_readable.c: what a person reads of a page or of flowed text, however it is cut. */
#include "tests/unit/cpu_time.h"
#include "tests/unit/mail_util.h"
#include "tests/unit/random.h"

#include "storage/base/limits.h"
#include "storage/mail/decode.h"
#include "storage/mail/readable.h"

#include <time.h>

static void read_all(const struct shape_part *part, struct span body, size_t cut, bool extras,
		     struct buf *text, struct buf *links)
{
	struct readable *r = readable_new(part, extras);

	for (size_t at = 0; at < body.bytes; at += cut)
		readable_feed(r,
			      span_of(body.at + at, body.bytes - at < cut ? body.bytes - at : cut),
			      text);
	readable_finish(r, text);
	buf_put_span(links, readable_links(r));
	readable_free(&r);
	ck_assert_ptr_null(r);
	readable_free(&r);
}

static void expect(const char *type, const char *body, bool extras, const char *text,
		   const char *links)
{
	struct arena a;
	struct buf m = { 0 };

	arena_init(&a);
	buf_printf(&m, "Content-Type: %s\n\n%s", type, body);
	const struct shape *s = mime_scan_whole(&a, buf_span(&m));
	for (size_t cut = 1; cut < 12; cut++) {
		struct buf got = { 0 }, got_links = { 0 };

		read_all(s->root, span_str(body), cut, extras, &got, &got_links);
		ck_assert_msg(buf_is(&got, text), "%s by %zu -> %s", body, cut, buf_z(&got));
		ck_assert_msg(buf_is(&got_links, links), "%s by %zu -> %s", body, cut,
			      buf_z(&got_links));
		buf_free(&got);
		buf_free(&got_links);
	}
	buf_free(&m);
	arena_free(&a);
}

static const struct {
	const char *html, *text;
} pages[] = {
	{ "<p>Frau M&uuml;ller</p>", "Frau M\303\274ller" },
	{ "Rech<b>nung</b> f<span class=Rechnung>\303\274</span>r\n <i>a</i>",
	  "Rechnung f\303\274r a" },
	{ "<p>a</p><p>b<br>c<table><tr><td>d</td><td>e</td></tr></table>", "a\nb\nc\nd e" },
	{ "<html><head><title>t &amp; <b></title><style>p > a {x: y}</style></head><body>a", "a" },
	{ "a<script>if (a < b) '</p>'</script>b<style></styled></style >c", "a b c" },
	{ "<textarea>&lt;<b></textarea><xmp>&lt;<b></xmp>", "<<b> &lt;<b>" },
	{ "<xmp></Big></aVeryLongNameThatIsNoTagHereButTextLikeAllElse x></XMP >",
	  "</Big></aVeryLongNameThatIsNoTagHereButTextLikeAllElse x>" },
	/* Comments (13.2.5.43 and on). */
	{ "a<!-- > -- <b> ->b-->c<!---->d<!-->e<!--->f<!--g--!>h", "acdefh" },
	{ "a<!--!>b--!c--><!--->d<!---!>e--><!-- --!-->f", "adf" },
	{ "<!DOCTYPE html \"x\">a<!x>b<?xml y?>c</ d>e</>f<![CDATA[g]]>h", "abcefh" },
	{ "<![if !supportLists]>1.<![endif]>a<!--[if gte mso 9]><xml>b</xml><![endif]-->c",
	  "1.ac" },
	{ "a<!-- never ends", "a" },
	/* References (13.2.5.72 and on). */
	{ "&nbsp;a&nbsp &nbspb&amp;&amp&AMP;&#38;&#x26;&#X26&#38", "a b&&&&&&&" },
	{ "&notit; &notin; &copy2026 &euro;&euro &hellip;&nosuch; &x &; & &# &#x; &#;",
	  "\302\254it; \342\210\211 \302\2512026 \342\202\254&euro \342\200\246&nosuch; &x &; & &# "
	  "&#x; "
	  "&#;" },
	{ "&#128;&#x96;&#0;&#xD800;&#x110000;&#99999999999;&#10;z",
	  "\342\202\254\342\200\223\357\277\275\357\277\275\357\277\275\357\277\275 z" },
	{ "&CounterClockwiseContourIntegral;&NotEqualTilde;", "\342\210\263\342\211\202\314\270" },
	/* What is no tag is text. */
	{ "1 < 2 <3 a<b <", "1 < 2 <3 a" },
	{ "no markup < at > all <", "no markup < at > all <" },
	{ "a</", "a</" },
	{ "a<b title=\"x>y\" c='>' d=e>f<br/>g<a\nhref = x >h", "af\ngh" },
	{ "a<b =x>b<b a=\"b\"c>c<b a=>d<b/a/>e", "abcde" },
	{ "<o:p>a</o:p><p class=MsoNormal><u></u>b", "a\nb" },
};

START_TEST(pages_as_people_see_them)
{
	for (size_t i = 0; i < sizeof(pages) / sizeof(pages[0]); i++)
		expect("text/html; charset=utf-8", pages[i].html, false, pages[i].text, "");
}
END_TEST

START_TEST(pictures_and_links)
{
	const char *type = "text/html; charset=utf-8";
	const char *page = "See <a class=x HREF=\"http://a.b/?c=d&amp;copy=1&copy=2&lang=de\">this"
			   "</a><img src=s alt='M&uuml;ll'>er <a href=mailto:joe@x.y>joe</a>"
			   "<a name=n>!</a><link href=no>";

	expect(type, page, true, "See this M\303\274ll er joe!",
	       "\nhttp://a.b/?c=d&copy=1&copy=2&lang=de\nmailto:joe@x.y");
	expect(type, page, false, "See this er joe!", "");
	expect(type, "<a href='data:image/png;base64,AAAA'>x</a><img alt>", true, "x", "");
}
END_TEST

START_TEST(flowed_text)
{
	const char *type = "text/plain; format=flowed",
		   *joined = "text/plain; format=flowed; delsp=yes";

	expect(type, "I am \r\nthere.\r\nSo?\r\n", false, "I am there.\nSo?\n", "");
	expect(joined, "http://a.b/ \r\nc  \r\nd\r\n", false, "http://a.b/c d\n", "");
	expect(type, " From him\r\n  two\r\n", false, "From him\n two\n", "");
	expect(type, ">> a \r\n>> b \r\n> c\r\nd\r\n", false, ">> a b \n> c\nd\n", "");
	expect(type, "a\r\n-- \r\njoe\r\n", false, "a\n--\njoe\n", "");
	expect(type, "a \r\n\r\nb", false, "a \nb", "");
	expect("text/plain", "a \r\nb", false, "a \r\nb", "");
}
END_TEST

/* Time goes by the length alone. */
START_TEST(hostile_pages)
{
	static const char *const bits[] = {
		"<b>",         "<table><tr><td>",
		"<a href=\"",  "<!--",
		"&#x110000;",  "</b>",
		"<",           "&",
		"&amp",        "<a href=x>",
		"<img alt=x>", "<xmp></x",
		"<!--->",      "<b a=b ",
		"</",          "<style></st",
		"\302\240",    "&notit",
	};
	struct arena a;
	clock_t begun = clock();

	arena_init(&a);
	const struct shape *s = mime_scan_whole(&a, span_str("Content-Type: text/html\n\nx"));
	for (size_t i = 0; i < sizeof(bits) / sizeof(bits[0]); i++) {
		struct buf page = { 0 }, text = { 0 }, links = { 0 };

		while (page.bytes < 4 * 1024 * 1024)
			buf_puts(&page, bits[i]);
		read_all(s->root, buf_span(&page), 64 * 1024, true, &text, &links);
		ck_assert_uint_le(text.bytes, page.bytes);
		ck_assert_uint_le(links.bytes, HTML_LINKS_MAX_BYTES);
		buf_free(&page);
		buf_free(&text);
		buf_free(&links);
	}
	assert_cpu_seconds_below(begun, 30);
	arena_free(&a);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("readable");
	TCase *t = tcase_create("readable");

	mail_init();
	tcase_set_timeout(t, 120);
	tcase_add_test(t, pages_as_people_see_them);
	tcase_add_test(t, pictures_and_links);
	tcase_add_test(t, flowed_text);
	tcase_add_test(t, hostile_pages);
	suite_add_tcase(s, t);
	return mail_run(s);
}
