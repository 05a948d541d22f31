#include "storage/index/tokens.h"

#include <glib.h>

enum { UNFINISHED_MAX_BYTES = 64 * 1024 };

/* MARK: goes with the dense character before it. */
enum char_class { GAP, WORD, DENSE, MARK, BAD };

/* Where a class begins, of prepared characters from U+0080 on. */
static const struct {
	uint32_t from;
	enum char_class class;
} classes[] = {
	{ 0x80, GAP },     { 0xa2, DENSE },    { 0xa8, GAP },     { 0xc0, WORD },
	{ 0xd7, GAP },     { 0xd8, WORD },     { 0xf7, GAP },     { 0xf8, WORD },
	{ 0x5be, GAP },    { 0x5bf, WORD },    { 0x60c, GAP },    { 0x60d, WORD },
	{ 0x61b, GAP },    { 0x620, WORD },    { 0x66a, GAP },    { 0x66e, WORD },
	{ 0x6d4, GAP },    { 0x6d5, WORD },    { 0x964, GAP },    { 0x966, WORD },
	{ 0xe00, DENSE },  { 0xe31, MARK },    { 0xe32, DENSE },  { 0xe34, MARK },
	{ 0xe3b, DENSE },  { 0xe47, MARK },    { 0xe4f, DENSE },  { 0xeb1, MARK },
	{ 0xeb2, DENSE },  { 0xeb4, MARK },    { 0xebd, DENSE },  { 0xec8, MARK },
	{ 0xed0, DENSE },  { 0xf00, WORD },    { 0x1000, DENSE }, { 0x102b, MARK },
	{ 0x103f, DENSE }, { 0x10a0, WORD },   { 0x1780, DENSE }, { 0x17b4, MARK },
	{ 0x17d4, GAP },   { 0x17d7, DENSE },  { 0x1800, WORD },  { 0x2000, GAP },
	{ 0x20a0, DENSE }, { 0x20d0, GAP },    { 0x2600, DENSE }, { 0x27c0, GAP },
	{ 0x2c00, WORD },  { 0x2e00, GAP },    { 0x2e80, DENSE }, { 0x3000, GAP },
	{ 0x3005, DENSE }, { 0x3008, GAP },    { 0x3021, DENSE }, { 0x302a, MARK },
	{ 0x3030, GAP },   { 0x3031, DENSE },  { 0x3036, GAP },   { 0x3041, DENSE },
	{ 0x3099, MARK },  { 0x309b, DENSE },  { 0x30fb, GAP },   { 0x30fc, DENSE },
	{ 0xa000, WORD },  { 0xf900, DENSE },  { 0xfb00, WORD },  { 0xfe00, GAP },
	{ 0xfe70, WORD },  { 0xff00, GAP },    { 0x10000, WORD }, { 0x1f000, DENSE },
	{ 0x1fb00, GAP },  { 0x20000, DENSE }, { 0x40000, GAP },
};

static enum char_class class_of(uint32_t c)
{
	size_t from = 0, to = sizeof(classes) / sizeof(classes[0]);

	if (c >= 0x400 && c < 0x5be) /* Cyrillic */
		return WORD;
	if (c >= 0x3100 && c < 0xa000)
		return DENSE;
	while (to - from > 1) {
		size_t mid = from + (to - from) / 2;

		if (classes[mid].from <= c)
			from = mid;
		else
			to = mid;
	}
	return classes[from].class;
}

static bool is_word_byte(unsigned char c)
{
	return g_ascii_isalnum(c); /* a table lookup, without branches */
}

static enum char_class next_multibyte_class(const unsigned char **at, const unsigned char *end)
{
	static const unsigned char lengths[16] = { 1, 1, 1, 1, 1, 1, 1, 1, 0, 0, 0, 0, 2, 2, 3, 4 };
	const unsigned char *p = *at;
	unsigned n = lengths[*p >> 4];

	if (n == 0 || (size_t)(end - p) < n)
		return BAD;
	uint32_t c = *p & (0xffu >> (n + 1));
	for (unsigned i = 1; i < n; i++) {
		if ((p[i] & 0xc0) != 0x80)
			return BAD;
		c = c << 6 | (p[i] & 0x3fu);
	}
	*at += n;
	return class_of(c);
}

/* The class of the character at *at, which moves behind it. */
static inline enum char_class next_class(const unsigned char **at, const unsigned char *end)
{
	if (**at >= 0x80)
		return next_multibyte_class(at, end);
	return is_word_byte(*(*at)++) ? WORD : GAP;
}

static struct span between(const unsigned char *from, const unsigned char *to)
{
	return span_of(from, (size_t)(to - from));
}

/* One cut through a text. */
struct cut {
	const unsigned char *at, *end;
	bool more;
	token_fn *fn;
	void *data;
};

static void tell_word(const struct cut *c, struct span word)
{
	while (word.bytes > TOKEN_MAX_BYTES) {
		c->fn(c->data, TOKEN_WORD, span_of(word.at, TOKEN_MAX_BYTES));
		word = span_of(word.at + TOKEN_STEP_BYTES, word.bytes - TOKEN_STEP_BYTES);
	}
	c->fn(c->data, TOKEN_WORD, word);
}

/* These move c->at behind what is done with; false: it can't be cut. */
static bool cut_word(struct cut *c)
{
	const unsigned char *p = c->at, *behind = p;
	enum char_class class = WORD;

	while (class == WORD) {
		while (p < c->end && is_word_byte(*p))
			p++;
		behind = p;
		if (p == c->end)
			break;
		class = next_class(&p, c->end);
	}
	if (behind == c->end && c->more)
		return (size_t)(c->end - c->at) <= UNFINISHED_MAX_BYTES;
	tell_word(c, between(c->at, behind));
	c->at = behind;
	return class != BAD;
}

/* `before` and `last`: where the last two characters begin. */
static bool cut_dense(struct cut *c)
{
	const unsigned char *before = NULL, *last = c->at, *p = c->at, *behind;
	enum char_class class = next_class(&p, c->end);

	for (behind = p; p < c->end; behind = p) {
		class = next_class(&p, c->end);
		if (class != DENSE && class != MARK)
			break;
		if (class == MARK)
			continue;
		if (behind - last > TOKEN_MAX_BYTES / 2)
			return false;
		if (before != NULL)
			c->fn(c->data, TOKEN_DENSE, between(before, behind));
		before = last;
		last = behind;
	}
	if (class == BAD || behind - last > TOKEN_MAX_BYTES / 2)
		return false;
	if (behind == c->end && c->more) {
		c->at = before != NULL ? before : last;
		return true;
	}
	if (before != NULL)
		c->fn(c->data, TOKEN_DENSE, between(before, behind));
	c->fn(c->data, TOKEN_DENSE, between(last, behind));
	c->at = behind;
	return true;
}

bool tokens_take(struct buf *text, bool more, token_fn *fn, void *data)
{
	const unsigned char *begin = (const unsigned char *)text->at;
	struct cut c = { begin, begin, more, fn, data };
	bool good = true;

	if (text->bytes == 0)
		return true;
	c.end = begin + text->bytes;
	while (good && c.at < c.end) {
		const unsigned char *p = c.at;
		enum char_class class = next_class(&p, c.end);

		if (class == GAP) {
			c.at = p;
			continue;
		}
		good = class != BAD && (class == WORD ? cut_word(&c) : cut_dense(&c));
		if (p <= c.at)
			continue;
		break; /* it may go on */
	}
	buf_drop_front(text, (size_t)(c.at - begin));
	return good;
}

/* ---- needles ---- */

bool token_run_next(struct span needle, size_t *at, struct token_run *ret)
{
	const unsigned char *begin = (const unsigned char *)needle.at, *end = begin + needle.bytes;
	const unsigned char *p = begin + *at, *from = p, *behind;
	enum char_class class = GAP;

	while (p < end && class == GAP) {
		from = p;
		class = next_class(&p, end);
	}
	if (class == GAP || class == BAD)
		return false;
	for (behind = p; p < end; behind = p) {
		enum char_class next = next_class(&p, end);

		if (next == BAD || next == GAP || (next == WORD) != (class == WORD))
			break;
	}
	*ret = (struct token_run){ .class = class == WORD ? TOKEN_WORD : TOKEN_DENSE,
				   .text = between(from, behind),
				   .open_front = from == begin,
				   .open_back = behind == end };
	*at = (size_t)(behind - begin);
	return true;
}

struct span token_run_without_marks(struct span text)
{
	const unsigned char *at = (const unsigned char *)text.at, *end = at + text.bytes, *p = at;

	while (at < end && next_class(&p, end) == MARK)
		at = p;
	return between(at, end);
}
