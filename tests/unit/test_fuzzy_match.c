/* FUZZY's texts: other forms of a letter, words in any order, and which match is better. */
#include "tests/unit/cpu_time.h"
#include "tests/unit/mail_util.h"

#include "storage/base/err.h"
#include "storage/mail/decode.h"
#include "storage/mail/fuzzy_match.h"

#include <time.h>

struct mail {
	struct buf bytes;
	struct arena arena;
	struct mail_source source;
};

static int read_mail(void *data, uint64_t offset, size_t bytes, struct buf *out)
{
	const struct mail *m = data;

	buf_put(out, m->bytes.at + offset, bytes);
	return OK;
}

static void mail_open(struct mail *m, const char *text)
{
	*m = (struct mail){ .bytes = mail_text(text) };
	arena_init(&m->arena);
	m->source = (struct mail_source){ mime_scan_whole(&m->arena, buf_span(&m->bytes)),
					  read_mail, m };
}

static void mail_close(struct mail *m)
{
	arena_free(&m->arena);
	buf_free(&m->bytes);
}

static struct fuzzy_needle *needle_of(const char *text)
{
	struct fuzzy_needle *n = NULL;

	ck_assert_int_eq(fuzzy_needle_new(span_str(text), &n), OK);
	return n;
}

static bool finds(const char *subject, const char *wanted)
{
	struct fuzzy_needle *n = needle_of(wanted);
	struct buf text = { 0 };
	struct mail m;
	bool found = false;

	buf_printf(&text, "Subject: %s\n\nbody\n", subject);
	mail_open(&m, buf_z(&text));
	ck_assert_int_eq(fuzzy_search(&m.source, FUZZY_IN_HEADER, span_str("Subject"), n, &found),
			 OK);
	mail_close(&m);
	buf_free(&text);
	fuzzy_needle_free(&n);
	return found;
}

static const struct {
	const char *text, *wanted;
	bool found;
} matches[] = {
	{ "Übersicht", "ubersicht", true },
	{ "Übersicht", "UEBERSICHT", true },
	{ "U\314\210bersicht", "uebersicht", true }, /* decomposed */
	{ "Uebersicht", "übersicht", true },
	{ "Jahresübersichten", "ubersicht", true },
	{ "Straße", "strasse", true },
	{ "Strasse", "straße", true },
	{ "Straße", "strase", false },
	{ "neue", "neü", true },
	{ "neu", "neue", false }, /* no letter is left out */
	{ "Århus", "aarhus", true },
	{ "Århus", "arhus", true },
	{ "Øre", "oere", true },
	{ "Łódź", "lodz", true },
	{ "Việt Nam", "viet nam", true },
	{ "ёлка", "елка", true },
	{ "שָׁלוֹם", "שלום", true },
	{ "don\342\200\231t", "don't", true },
	{ "\357\254\201nal", "final", true }, /* a ligature */
	{ "Rechnung für Mai", "mai, rechnung", true },
	{ "Rechnung für Mai", "\342\200\234rechnung\342\200\235", true },
	{ "Rechnung für Mai", "juni rechnung", false },
	{ "会議室の設定", "設定 会議室", true },
};

START_TEST(letters_and_words)
{
	for (size_t i = 0; i < sizeof(matches) / sizeof(matches[0]); i++)
		ck_assert_msg(finds(matches[i].text, matches[i].wanted) == matches[i].found,
			      "%s in %s", matches[i].wanted, matches[i].text);
}
END_TEST

START_TEST(what_has_no_word)
{
	struct fuzzy_needle *n = NULL;

	ck_assert_int_eq(fuzzy_needle_new(span_str(""), &n), ERR_NOT_FOUND);
	ck_assert_int_eq(fuzzy_needle_new(span_str(" ?! \342\200\246"), &n), ERR_NOT_FOUND);
	ck_assert_int_eq(fuzzy_needle_new(span_str("\377"), &n), ERR_BAD_INPUT);
	ck_assert_ptr_null(n);
}
END_TEST

static unsigned score(const char *text, const char *wanted)
{
	struct fuzzy_needle *n = needle_of(wanted);
	struct mail m;
	unsigned ret = 0;

	mail_open(&m, text);
	ck_assert_int_eq(fuzzy_score(&m.source, FUZZY_IN_TEXT, span_of(NULL, 0), n, &ret), OK);
	ck_assert(ret >= 1 && ret <= 100);
	mail_close(&m);
	fuzzy_needle_free(&n);
	return ret;
}

/* Each is better than the next. */
START_TEST(what_is_better)
{
	static const char *const mails[] = {
		"Subject: Neue Straße\n\nx\n",
		"Subject: Straße, neue\n\nx\n",
		"Subject: x\nFrom: Neue Straße <a@example.org>\n\n\n",
		"Subject: x\nContent-Type: text/plain; charset=utf-8\n\nneue Straße\n",
		"Subject: x\n\nneue Strasse\n",
		"Subject: x\n\nerneuert: Strassen\n",
		"Subject: x\nX-Odd: erneuert Strassen\n\n\n",
	};

	for (size_t i = 0; i + 1 < sizeof(mails) / sizeof(mails[0]); i++)
		ck_assert_msg(score(mails[i], "neue straße") > score(mails[i + 1], "neue straße"),
			      "%s: %u, then %u", mails[i], score(mails[i], "neue straße"),
			      score(mails[i + 1], "neue straße"));
	ck_assert_uint_eq(score(mails[0], "neue straße"), 100);
}
END_TEST

/* However long the text before it is, and where it is cut into slices. */
START_TEST(long_texts)
{
	struct buf text = { 0 };
	struct fuzzy_needle *n = needle_of("gross uebersicht");
	struct mail m;
	bool found = false;

	for (size_t pad = 0; pad < 12; pad++) {
		buf_reset(&text);
		buf_puts(&text, "Content-Type: text/plain; charset=utf-8\n\n");
		for (size_t i = 0; i < 65520 + pad; i++)
			buf_putc(&text, i % 70 == 69 ? '\n' : 'x');
		buf_puts(&text, " Übersicht, groß\n");
		mail_open(&m, buf_z(&text));
		ck_assert_int_eq(
			fuzzy_search(&m.source, FUZZY_IN_BODY, span_of(NULL, 0), n, &found), OK);
		ck_assert_msg(found, "%zu", pad);
		found = false;
		mail_close(&m);
	}
	buf_free(&text);
	fuzzy_needle_free(&n);
}
END_TEST

/* Each place of the text begins a match, and none is a whole word: that once took minutes. */
START_TEST(long_words_cost_no_more)
{
	enum { BODY_BYTES = 4 << 20, WORD_BYTES = 30000 };
	struct buf text = { 0 };
	struct mail m;
	unsigned how = 0;

	buf_puts(&text, "Subject: x\n\n");
	buf_reserve(&text, BODY_BYTES);
	memset(text.at + text.bytes, 'a', BODY_BYTES);
	text.bytes += BODY_BYTES;
	mail_open(&m, buf_z(&text));
	text.at[text.bytes - 1] = '\0';
	struct fuzzy_needle *n = needle_of(text.at + text.bytes - WORD_BYTES);

	clock_t began = clock();
	ck_assert_int_eq(fuzzy_score(&m.source, FUZZY_IN_BODY, span_of(NULL, 0), n, &how), OK);
	ck_assert_uint_gt(how, 1);
	assert_cpu_seconds_below(began, 30);
	mail_close(&m);
	buf_free(&text);
	fuzzy_needle_free(&n);
}
END_TEST

int main(void)
{
	Suite *s = suite_create("fuzzy_match");
	TCase *t = tcase_create("fuzzy_match");
	SRunner *r;
	int failed;

	mail_init();
	tcase_add_test(t, letters_and_words);
	tcase_add_test(t, what_has_no_word);
	tcase_add_test(t, what_is_better);
	tcase_add_test(t, long_texts);
	tcase_add_test(t, long_words_cost_no_more);
	tcase_set_timeout(t, 30);
	suite_add_tcase(s, t);
	r = srunner_create(s);
	srunner_run_all(r, CK_ENV);
	failed = srunner_ntests_failed(r);
	srunner_free(r);
	return failed == 0 ? 0 : 1;
}
