#include "server/jmap/form/highlight.h"

#include <glib.h>

struct marked_word {
	gunichar *at; /* folded */
	size_t count;
};

/* Without case and accents; 0: it is an accent. */
static gunichar folded(gunichar c)
{
	gunichar parts[G_UNICHAR_MAX_DECOMPOSITION_LENGTH];

	if (c < 0x80)
		return g_ascii_isspace((char)c) ? ' ' : (gunichar)g_ascii_tolower((char)c);
	if (g_unichar_combining_class(c) != 0)
		return 0;
	(void)g_unichar_fully_decompose(c, FALSE, parts, G_N_ELEMENTS(parts));
	return g_unichar_isspace(parts[0]) ? ' ' : g_unichar_tolower(parts[0]);
}

void highlight_add(struct highlights *m, struct arena *a, struct span phrase)
{
	char *text = g_utf8_make_valid(phrase.at, (gssize)phrase.bytes);
	struct marked_word w = { arena_alloc(a, (strlen(text) + 1) * sizeof(*w.at)), 0 };

	for (const char *at = text; *at != '\0'; at = g_utf8_next_char(at)) {
		gunichar c = folded(g_utf8_get_char(at));

		if (c != 0)
			w.at[w.count++] = c;
	}
	g_free(text);
	if (w.count == 0)
		return;
	m->at = arena_more(a, m->at, m->count, sizeof(*m->at));
	m->at[m->count++] = w;
}

/* The work on one text is linear in its length: each byte adds this many steps. Trying a word costs
 * one step, and folding a character costs more. No word is found after the steps are used up. */
enum { STEPS_PER_BYTE = 32, STEPS_PER_TEXT = 20 * 1000, FOLD_STEPS = 16 };

struct word_search {
	const struct highlights *words;
	int64_t steps_left;
};

/* Where the word ends that begins at `at`; NULL: it does not. */
static const char *word_end(struct word_search *s, const struct marked_word *w, const char *at)
{
	for (size_t i = 0; i < w->count; at = g_utf8_next_char(at)) {
		gunichar c = *at == '\0' ? 0 : folded(g_utf8_get_char(at));

		s->steps_left -= (unsigned char)*at < 0x80 ? 2 : FOLD_STEPS;
		if (*at == '\0' || (c != 0 && c != w->at[i]))
			return NULL;
		i += c != 0;
	}
	for (; *at != '\0' && folded(g_utf8_get_char(at)) == 0; at = g_utf8_next_char(at))
		s->steps_left -= FOLD_STEPS;
	return at;
}

/* The longest one. */
static const char *hit_end(struct word_search *s, const char *at)
{
	const struct highlights *m = s->words;
	const char *longest = NULL;
	gunichar first = *at == '\0' ? 0 : folded(g_utf8_get_char(at));

	for (size_t i = 0; i < m->count && s->steps_left-- > 0; i++) {
		const char *end = first == m->at[i].at[0] ? word_end(s, &m->at[i], at) : NULL;

		if (end > longest)
			longest = end;
	}
	return longest;
}

/* White space in a row is one blank. */
static char *one_line(struct span utf8)
{
	char *text = g_utf8_make_valid(utf8.at == NULL ? "" : utf8.at, (gssize)utf8.bytes);
	char *to = text;

	for (const char *at = text; *at != '\0';) {
		const char *next = g_utf8_next_char(at);
		bool blank = g_unichar_isspace(g_utf8_get_char(at));

		if (blank && to > text && to[-1] != ' ')
			*to++ = ' ';
		while (!blank && at < next)
			*to++ = *at++;
		at = next;
	}
	*to = '\0';
	return text;
}

static void put_html(struct buf *out, const char *at, const char *end)
{
	for (; at < end; at++) {
		if (*at == '&')
			buf_puts(out, "&amp;");
		else if (*at == '<')
			buf_puts(out, "&lt;");
		else if (*at == '>')
			buf_puts(out, "&gt;");
		else
			buf_putc(out, *at);
	}
}

/* From `at` on, as much as there is room for. */
static void put_marked(struct word_search *s, const char *at, size_t max_bytes, struct buf *out)
{
	size_t whole = out->bytes, begun = out->bytes;

	while (*at != '\0' && whole - begun <= max_bytes) {
		const char *hit = hit_end(s, at);
		const char *end = hit == NULL ? g_utf8_next_char(at) : hit;

		buf_puts(out, hit == NULL ? "" : "<mark>");
		put_html(out, at, end);
		buf_puts(out, hit == NULL ? "" : "</mark>");
		if (out->bytes - begun > max_bytes)
			break;
		whole = out->bytes;
		at = end;
	}
	out->bytes = whole;
}

/* Some words before it, so that it can be understood. */
static const char *begin_before(const char *text, const char *hit)
{
	enum { BEFORE_CHARACTERS = 40 };
	const char *at = hit, *word = hit;

	for (unsigned i = 0; at > text && i < BEFORE_CHARACTERS; i++) {
		at = g_utf8_prev_char(at);
		if (*at == ' ')
			word = at + 1;
	}
	return at == text ? text : word;
}

bool highlight_put(const struct highlights *m, struct span utf8, size_t max_bytes, struct buf *out)
{
	char *text = one_line(utf8);
	const char *hit = text;
	const int64_t steps = STEPS_PER_TEXT + STEPS_PER_BYTE * (int64_t)strlen(text);
	struct word_search s = { m, steps };

	while (*hit != '\0' && hit_end(&s, hit) == NULL)
		hit = g_utf8_next_char(hit);
	bool found = *hit != '\0';

	s.steps_left = steps;
	if (found)
		put_marked(&s, strlen(text) <= max_bytes ? text : begin_before(text, hit),
			   max_bytes, out);
	g_free(text);
	return found;
}
