/* html_text.c: the tokenizer of the HTML standard, as far as texts depend on it. Each state takes
 * what it can of the bytes at hand, and a token that is cut waits in `word` or `value`. */
#include "storage/mail/html_text.h"

#include "storage/base/limits.h"
#include "storage/base/mem.h"
#include "storage/mail/html_reference.h"

#include <stdlib.h>

enum state {
	TEXT,
	REFERENCE,  /* behind "&" */
	OPEN,       /* behind "<" */
	CLOSE,      /* "</" */
	MARKUP,     /* "<!" */
	COMMENT,    /* "<!--" */
	BOGUS,      /* "<!DOCTYPE", "<?" and what else is no tag, up to ">" */
	TAG_NAME,   /* "<a" or "</a" */
	BEFORE_KEY, /* of an attribute */
	KEY,
	BEHIND_KEY,
	BEFORE_VALUE,
	VALUE, /* up to `quote`, or to a blank */
};

/* How much of its end has come. */
enum comment { NOTHING, DASH, DASHES, BEGUN, BEGUN_DASH, BANG };

/* What an element does to the text around it. */
enum effect {
	INLINE,
	BLANK, /* "a<td>b" are two words, */
	LINE,  /* ... and these two lines */
	/* Nothing in these is a tag but their own end: */
	HIDDEN,  /* and it is not shown, */
	FIELD,   /* ... or shown with its references, */
	AS_IT_IS /* ... or without */
};

struct element {
	const char *name;
	enum effect effect;
};

/* Sorted. Those that are missing are INLINE. */
static const struct element elements[] = {
	{ "address", LINE },    { "article", LINE },   { "aside", LINE },
	{ "blockquote", LINE }, { "body", LINE },      { "br", LINE },
	{ "button", BLANK },    { "caption", LINE },   { "center", LINE },
	{ "dd", LINE },         { "details", LINE },   { "dialog", LINE },
	{ "dir", LINE },        { "div", LINE },       { "dl", LINE },
	{ "dt", LINE },         { "fieldset", LINE },  { "figcaption", LINE },
	{ "figure", LINE },     { "footer", LINE },    { "form", LINE },
	{ "h1", LINE },         { "h2", LINE },        { "h3", LINE },
	{ "h4", LINE },         { "h5", LINE },        { "h6", LINE },
	{ "head", LINE },       { "header", LINE },    { "hgroup", LINE },
	{ "hr", LINE },         { "html", LINE },      { "iframe", HIDDEN },
	{ "img", BLANK },       { "input", BLANK },    { "legend", LINE },
	{ "li", LINE },         { "listing", LINE },   { "main", LINE },
	{ "menu", LINE },       { "nav", LINE },       { "noembed", HIDDEN },
	{ "noframes", HIDDEN }, { "ol", LINE },        { "optgroup", LINE },
	{ "option", LINE },     { "p", LINE },         { "plaintext", AS_IT_IS },
	{ "pre", LINE },        { "script", HIDDEN },  { "search", LINE },
	{ "section", LINE },    { "select", BLANK },   { "style", HIDDEN },
	{ "summary", LINE },    { "table", LINE },     { "tbody", LINE },
	{ "td", BLANK },        { "textarea", FIELD }, { "tfoot", LINE },
	{ "th", BLANK },        { "thead", LINE },     { "title", HIDDEN },
	{ "tr", LINE },         { "ul", LINE },        { "xmp", AS_IT_IS },
};

enum { WORD_MAX_BYTES = HTML_REFERENCE_MAX_BYTES };

struct html_text {
	enum state state;
	bool extras;
	bool begun;                   /* there is text */
	enum effect gap;              /* INLINE, BLANK or LINE, before the next character */
	const struct element *within; /* that has no markup; NULL: none */

	/* The token at hand. */
	char word[WORD_MAX_BYTES]; /* a reference, or a tag's name */
	size_t word_bytes;
	char key[8]; /* an attribute's name, if it is as short as those that count */
	size_t key_bytes;
	bool closing; /* "</" */
	char quote;   /* '\0': none */
	enum comment comment;
	struct buf *kept; /* where the value goes; NULL: nowhere */
	struct buf href, alt;

	struct buf links;
};

struct html_text *html_text_new(bool extras)
{
	struct html_text *h = mem_zalloc(1, sizeof(*h));

	h->extras = extras;
	return h;
}

void html_text_free(struct html_text **h)
{
	if (*h == NULL)
		return;
	buf_free(&(*h)->href);
	buf_free(&(*h)->alt);
	buf_free(&(*h)->links);
	free(*h);
	*h = NULL;
}

struct span html_text_links(const struct html_text *h)
{
	return buf_span(&h->links);
}

static bool is_space(char c)
{
	return c == ' ' || c == '\n' || c == '\r' || c == '\t' || c == '\f';
}

static bool is_letter(char c)
{
	char low = (char)(c | 0x20);

	return low >= 'a' && low <= 'z';
}

static bool ends_name(char c)
{
	return is_space(c) || c == '/' || c == '>';
}

/* ---- text ---- */

static void add_gap(struct html_text *h, enum effect gap)
{
	if (gap > h->gap)
		h->gap = gap;
}

/* A run of characters, up to white space; a blank that can't be broken is one, too. */
static const char *run_end(const char *at, const char *end)
{
	while (at < end && !is_space(*at) && !(at[0] == '\xc2' && at + 1 < end && at[1] == '\xa0'))
		at++;
	return at;
}

static void put_text(struct html_text *h, struct span text, struct buf *out)
{
	const char *at = text.at, *end = span_end(text);

	if (h->within != NULL && h->within->effect == HIDDEN)
		return;
	while (at < end) {
		const char *next = run_end(at, end);

		if (next == at) {
			add_gap(h, BLANK);
			at += *at == '\xc2' ? 2 : 1;
			continue;
		}
		if (h->gap != INLINE && h->begun)
			buf_putc(out, h->gap == LINE ? '\n' : ' ');
		buf_put(out, at, (size_t)(next - at));
		h->gap = INLINE;
		h->begun = true;
		at = next;
	}
}

static void put_reference(struct html_text *h, struct buf *out)
{
	struct span word = span_of(h->word, h->word_bytes);
	struct buf text = { 0 };
	size_t taken = html_reference(word, false, &text);

	put_text(h, buf_span(&text), out);
	put_text(h, span_of(word.at + taken, word.bytes - taken), out);
	buf_free(&text);
}

/* ---- tags ---- */

static int by_name(const void *key, const void *member)
{
	return strcmp(key, ((const struct element *)member)->name);
}

static const struct element *find_element(const struct html_text *h)
{
	char name[WORD_MAX_BYTES];

	for (size_t i = 0; i < h->word_bytes; i++)
		name[i] = is_letter(h->word[i]) ? (char)(h->word[i] | 0x20) : h->word[i];
	name[h->word_bytes] = '\0';
	return bsearch(name, elements, sizeof(elements) / sizeof(elements[0]), sizeof(elements[0]),
		       by_name);
}

static void add_link(struct html_text *h)
{
	static const char inside[] = "data:"; /* a file, and no address */
	size_t before = h->links.bytes;

	if (h->href.bytes > HTML_LINKS_MAX_BYTES ||
	    (h->href.bytes >= sizeof(inside) - 1 &&
	     span_is(span_of(h->href.at, sizeof(inside) - 1), inside)))
		return;
	buf_putc(&h->links, '\n');
	html_references_put(buf_span(&h->href), &h->links);
	if (h->links.bytes > HTML_LINKS_MAX_BYTES)
		h->links.bytes = before;
}

/* At the ">" of a tag. */
static void tag_ends(struct html_text *h, struct buf *out)
{
	const struct element *e = find_element(h);
	enum effect effect = e == NULL ? INLINE : e->effect;

	h->state = TEXT;
	h->within = NULL;
	add_gap(h, effect > LINE ? BLANK : effect);
	if (h->closing)
		return;
	if (effect > LINE)
		h->within = e;
	if (h->alt.bytes > 0 && h->alt.bytes <= HTML_LINKS_MAX_BYTES) {
		struct buf text = { 0 };

		html_references_put(buf_span(&h->alt), &text);
		put_text(h, buf_span(&text), out);
		add_gap(h, BLANK);
		buf_free(&text);
	}
	if (h->href.bytes > 0)
		add_link(h);
}

/* Within some elements only their own end is a tag; all else is text. */
static bool is_tag_here(const struct html_text *h)
{
	return h->within == NULL || (h->closing && find_element(h) == h->within);
}

static void tag_begins(struct html_text *h, bool closing)
{
	h->state = TAG_NAME;
	h->closing = closing;
	h->word_bytes = 0;
	buf_reset(&h->href);
	buf_reset(&h->alt);
}

/* Which attributes count. The first of a name is the one. */
static struct buf *kept_value(struct html_text *h)
{
	struct span tag = span_of(h->word, h->word_bytes), key = span_of(h->key, h->key_bytes);

	if (!h->extras || h->closing)
		return NULL;
	if (span_is(key, "alt") && h->alt.bytes == 0 &&
	    (span_is(tag, "img") || span_is(tag, "area") || span_is(tag, "input")))
		return &h->alt;
	if (span_is(key, "href") && h->href.bytes == 0 &&
	    (span_is(tag, "a") || span_is(tag, "area")))
		return &h->href;
	return NULL;
}

/* ---- states: each takes some bytes, or goes to another state ---- */

typedef const char *step_fn(struct html_text *h, const char *at, const char *end, struct buf *out);

static const char *in_text(struct html_text *h, const char *at, const char *end, struct buf *out)
{
	bool references = h->within == NULL || h->within->effect == FIELD;
	const char *next = at;

	while (next < end && *next != '<' && (*next != '&' || !references))
		next++;
	put_text(h, span_of(at, (size_t)(next - at)), out);
	if (next == end)
		return end;
	h->state = *next == '<' ? OPEN : REFERENCE;
	h->word[0] = '&';
	h->word_bytes = 1;
	return next + 1;
}

static const char *in_reference(struct html_text *h, const char *at, const char *end,
				struct buf *out)
{
	(void)end;
	bool goes_on =
		is_letter(*at) || (*at >= '0' && *at <= '9') || (*at == '#' && h->word_bytes == 1);

	if ((goes_on || *at == ';') && h->word_bytes < WORD_MAX_BYTES) {
		h->word[h->word_bytes++] = *at++;
		if (goes_on)
			return at;
	}
	h->state = TEXT;
	put_reference(h, out);
	return at;
}

static const char *in_open(struct html_text *h, const char *at, const char *end, struct buf *out)
{
	(void)end;
	if (*at == '/') {
		h->state = CLOSE;
	} else if (h->within == NULL && *at == '!') {
		h->state = MARKUP;
		h->word_bytes = 0;
	} else if (h->within == NULL && *at == '?') {
		h->state = BOGUS;
	} else if (h->within == NULL && is_letter(*at)) {
		tag_begins(h, false);
		return at;
	} else {
		h->state = TEXT;
		put_text(h, span_str("<"), out);
		return at;
	}
	return at + 1;
}

static const char *in_close(struct html_text *h, const char *at, const char *end, struct buf *out)
{
	(void)end;
	if (is_letter(*at)) {
		tag_begins(h, true);
		return at;
	}
	if (h->within != NULL) {
		h->state = TEXT;
		put_text(h, span_str("</"), out);
		return at;
	}
	h->state = *at == '>' ? TEXT : BOGUS;
	return at + 1;
}

static const char *in_markup(struct html_text *h, const char *at, const char *end, struct buf *out)
{
	(void)end;
	(void)out;
	if (*at != '-') {
		h->state = BOGUS;
		return at;
	}
	if (++h->word_bytes == 2) {
		h->state = COMMENT;
		h->comment = BEGUN;
	}
	return at + 1;
}

/* "-->" and "--!>" end it; so does ">" or "->" at its very beginning. */
static const char *in_comment(struct html_text *h, const char *at, const char *end, struct buf *out)
{
	static const enum comment behind_dash[] = {
		[NOTHING] = DASH,     [DASH] = DASHES,       [DASHES] = DASHES,
		[BEGUN] = BEGUN_DASH, [BEGUN_DASH] = DASHES, [BANG] = DASH,
	};
	char ch = *at;

	(void)out;
	if (h->comment == NOTHING && ch != '-') {
		const char *dash = memchr(at, '-', (size_t)(end - at));

		return dash == NULL ? end : dash;
	}
	if (ch == '>' && h->comment >= DASHES)
		h->state = TEXT;
	else if (ch == '-')
		h->comment = behind_dash[h->comment];
	else
		h->comment = ch == '!' && h->comment == DASHES ? BANG : NOTHING;
	return at + 1;
}

static const char *in_bogus(struct html_text *h, const char *at, const char *end, struct buf *out)
{
	const char *close = memchr(at, '>', (size_t)(end - at));

	(void)out;
	if (close == NULL)
		return end;
	h->state = TEXT;
	return close + 1;
}

static const char *in_tag_name(struct html_text *h, const char *at, const char *end,
			       struct buf *out)
{
	bool fits = true;

	for (; at < end && !ends_name(*at); at++) {
		fits = h->word_bytes < WORD_MAX_BYTES - 1;
		if (!fits && h->within != NULL)
			break;
		if (fits)
			h->word[h->word_bytes++] = *at;
	}
	if (at == end)
		return end;
	if (is_tag_here(h)) {
		h->state = BEFORE_KEY;
		return at;
	}
	h->state = TEXT;
	put_text(h, span_str("</"), out);
	put_text(h, span_of(h->word, h->word_bytes), out);
	return at;
}

static const char *before_key(struct html_text *h, const char *at, const char *end, struct buf *out)
{
	while (at < end && (is_space(*at) || *at == '/'))
		at++;
	if (at == end)
		return end;
	if (*at == '>') {
		tag_ends(h, out);
		return at + 1;
	}
	h->state = KEY;
	h->key[0] = (char)(*at | 0x20);
	h->key_bytes = 1;
	return at + 1;
}

static const char *in_key(struct html_text *h, const char *at, const char *end, struct buf *out)
{
	(void)out;
	for (; at < end && !ends_name(*at) && *at != '='; at++)
		if (h->key_bytes < sizeof(h->key))
			h->key[h->key_bytes++] = (char)(*at | 0x20);
	if (at < end)
		h->state = BEHIND_KEY;
	return at;
}

static const char *behind_key(struct html_text *h, const char *at, const char *end, struct buf *out)
{
	(void)out;
	while (at < end && is_space(*at))
		at++;
	if (at == end)
		return end;
	h->state = *at == '=' ? BEFORE_VALUE : BEFORE_KEY;
	return at + (*at == '=');
}

static const char *before_value(struct html_text *h, const char *at, const char *end,
				struct buf *out)
{
	(void)out;
	while (at < end && is_space(*at))
		at++;
	if (at == end)
		return end;
	h->state = *at == '>' ? BEFORE_KEY : VALUE;
	h->quote = *at == '"' || *at == '\'' ? *at : '\0';
	h->kept = kept_value(h);
	return at + (h->quote != '\0');
}

/* One byte more than is taken says that it is too long. */
static void keep(struct buf *value, struct span s)
{
	size_t room = HTML_LINKS_MAX_BYTES + 1 - value->bytes;

	buf_put(value, s.at, s.bytes < room ? s.bytes : room);
}

static const char *in_value(struct html_text *h, const char *at, const char *end, struct buf *out)
{
	const char *stop = at;

	(void)out;
	if (h->quote != '\0')
		stop = memchr(at, h->quote, (size_t)(end - at));
	else
		while (stop < end && !is_space(*stop) && *stop != '>')
			stop++;
	if (stop == NULL)
		stop = end;
	if (h->kept != NULL)
		keep(h->kept, span_of(at, (size_t)(stop - at)));
	if (stop == end)
		return end;
	h->state = BEFORE_KEY;
	return stop + (h->quote != '\0');
}

void html_text_feed(struct html_text *h, struct span utf8, struct buf *out)
{
	static step_fn *const steps[] = {
		[TEXT] = in_text,   [REFERENCE] = in_reference, [OPEN] = in_open,
		[CLOSE] = in_close, [MARKUP] = in_markup,       [COMMENT] = in_comment,
		[BOGUS] = in_bogus, [TAG_NAME] = in_tag_name,   [BEFORE_KEY] = before_key,
		[KEY] = in_key,     [BEHIND_KEY] = behind_key,  [BEFORE_VALUE] = before_value,
		[VALUE] = in_value,
	};
	const char *end = span_end(utf8);

	for (const char *at = utf8.at; at < end;)
		at = steps[h->state](h, at, end, out);
}

void html_text_finish(struct html_text *h, struct buf *out)
{
	if (h->state == REFERENCE)
		put_reference(h, out);
	else if (h->state == OPEN)
		put_text(h, span_str("<"), out);
	else if (h->state == CLOSE)
		put_text(h, span_str("</"), out);
	h->state = TEXT;
}
