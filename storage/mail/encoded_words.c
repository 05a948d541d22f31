/* encoded_words.c: "=?charset?encoding?text?=" to UTF-8.
 *
 * Words with only white space between them are one text (RFC 2047, 6.2). Programs cut that text
 * anywhere: in the middle of a character, or of a group of base64. So words that follow each other
 * in one charset are a run: their bytes are joined first, and converted then.
 *
 * Many words lack the padding of base64, and nothing tells whether such a word ends there or goes
 * on in the next one. So a run is decoded both ways at once, and what is valid in its charset wins.
 */
#include "storage/mail/encoded_words.h"

#include "storage/mail/base64_body.h"
#include "storage/mail/charset.h"

#include <glib.h>

struct word {
	struct span charset;
	char encoding; /* 'b' or 'q' */
	struct span text;
	const char *end; /* behind its "?=" */
};

struct run {
	struct span charset;
	struct buf apart;          /* each word's base64 by itself */
	struct buf through;        /* base64 goes on from word to word */
	struct base64_body groups; /* of `through` */
	bool goes_on;              /* a word ended where base64 can't */
};

static bool is_blank(char c)
{
	return c == ' ' || c == '\t';
}

static bool is_pair(const char *at, const char *end, char first, char second)
{
	return at + 1 < end && at[0] == first && at[1] == second;
}

/* A "?=" within quoted-printable text is a question mark and an escaped byte ("so?=3F?="), if that
 * is what follows, and the word's real end comes before anything that can't be in it. */
static bool is_escape(const char *at, const char *end)
{
	if (at + 3 >= end || !g_ascii_isxdigit(at[2]) || !g_ascii_isxdigit(at[3]))
		return false;
	for (at += 4; at < end && !is_blank(*at); at++) {
		if (is_pair(at, end, '?', '='))
			return true;
		if (is_pair(at, end, '=', '?') && !is_pair(at + 1, end, '?', '='))
			return false;
	}
	return false;
}

/* The "?=" that ends the text; NULL if another word begins before it. */
static const char *find_end(const char *at, const char *end, char encoding)
{
	for (; at + 1 < end; at++) {
		if (is_pair(at, end, '?', '=') && !(encoding == 'q' && is_escape(at, end)))
			return at;
		if (is_pair(at, end, '=', '?') && !is_pair(at + 1, end, '?', '='))
			return NULL;
	}
	return NULL;
}

/* At a "=?". */
static bool read_word(const char *at, const char *end, struct word *ret)
{
	const char *name = at + 2;
	const char *mark = name;

	while (mark < end && *mark != '?' && !is_blank(*mark))
		mark++;
	if (mark + 2 >= end || mark[0] != '?' || mark[2] != '?')
		return false;
	char encoding = g_ascii_tolower(mark[1]);
	const char *text = mark + 3;
	const char *close =
		encoding == 'b' || encoding == 'q' ? find_end(text, end, encoding) : NULL;

	if (close == NULL)
		return false;
	const char *star = memchr(name, '*', (size_t)(mark - name)); /* a language: RFC 2231, 5 */

	*ret = (struct word){
		.charset = span_of(name, (size_t)((star == NULL ? mark : star) - name)),
		.encoding = encoding,
		.text = span_of(text, (size_t)(close - text)),
		.end = close + 2,
	};
	return true;
}

static void put_quoted(struct span s, struct buf *out)
{
	for (size_t i = 0; i < s.bytes; i++) {
		if (s.at[i] == '=' && i + 2 < s.bytes && g_ascii_isxdigit(s.at[i + 1]) &&
		    g_ascii_isxdigit(s.at[i + 2])) {
			buf_putc(out, (char)(g_ascii_xdigit_value(s.at[i + 1]) * 16 +
					     g_ascii_xdigit_value(s.at[i + 2])));
			i += 2;
		} else {
			buf_putc(out, (char)(s.at[i] == '_' ? ' ' : s.at[i]));
		}
	}
}

/* Bits are left that no whole byte accounts for: the group must go on. */
static bool is_cut(const struct base64_body *groups)
{
	static const uint32_t left_bits[] = { 0, 0x3f, 0xf, 0x3 };

	return groups->count == 1 || (groups->bits & left_bits[groups->count]) != 0;
}

static void run_add(struct run *r, const struct word *w)
{
	struct base64_body alone = { 0 };

	r->charset = w->charset;
	if (w->encoding == 'q') {
		base64_body_finish(&r->groups, &r->through);
		put_quoted(w->text, &r->apart);
		put_quoted(w->text, &r->through);
		return;
	}
	base64_body_feed(&r->groups, w->text, &r->through);
	base64_body_feed(&alone, w->text, &r->apart);
	r->goes_on = r->goes_on || is_cut(&alone);
	base64_body_finish(&alone, &r->apart);
}

/* False: it could not be converted as its charset says. */
static bool run_end(struct run *r, struct buf *out)
{
	struct charset c = charset_open(r->charset);

	base64_body_finish(&r->groups, &r->through);
	const struct buf *first = r->goes_on ? &r->through : &r->apart;
	const struct buf *second = r->goes_on ? &r->apart : &r->through;

	if (charset_may_be_utf8(&c) && charset_is_surely_utf8(&c, buf_span(first), true)) {
		charset_close(&c);
		c = charset_open(span_str("utf-8"));
	}
	bool valid = charset_put_valid(&c, buf_span(first), out) ||
		     charset_put_valid(&c, buf_span(second), out);
	bool good = valid && !c.unknown;

	if (!valid) {
		charset_put(&c, buf_span(first), false, out);
		charset_finish(&c, out);
	}
	charset_close(&c);
	buf_reset(&r->apart);
	buf_reset(&r->through);
	r->goes_on = false;
	r->charset = (struct span){ NULL, 0 };
	return good;
}

static void put_plain(const char *from, const char *to, struct buf *out)
{
	struct charset lenient = { .cd = NULL };

	charset_put(&lenient, span_of(from, (size_t)(to - from)), false, out);
}

static bool is_all_blank(const char *from, const char *to)
{
	while (from < to && is_blank(*from))
		from++;
	return from == to;
}

bool encoded_words_decode(struct span text, struct buf *out)
{
	const char *end = span_end(text);
	const char *plain = text.at; /* where what is not yet written begins */
	struct run run = { .charset = { NULL, 0 } };
	bool good = true;
	struct word w;

	for (const char *at = text.at; at < end;) {
		if (!is_pair(at, end, '=', '?') || !read_word(at, end, &w)) {
			at++;
			continue;
		}
		bool follows = run.charset.at != NULL && is_all_blank(plain, at);

		if (run.charset.at != NULL && !(follows && span_eq_nocase(run.charset, w.charset)))
			good = run_end(&run, out) && good;
		if (!follows)
			put_plain(plain, at, out);
		run_add(&run, &w);
		at = plain = w.end;
	}
	if (run.charset.at != NULL)
		good = run_end(&run, out) && good;
	put_plain(plain, end, out);
	buf_free(&run.apart);
	buf_free(&run.through);
	return good;
}
