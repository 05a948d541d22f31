#include "storage/mail/html_reference.h"

#include "storage/mail/western.h"

#include <stdlib.h>

struct name {
	const char *name; /* with its ";", if it has one */
	const char *utf8;
};

static const struct name names[] = {
#include <html_names.inc>
};

enum { BARE_NAME_MAX_BYTES = 6 }; /* of those without ";" */

static bool is_digit(char c)
{
	return c >= '0' && c <= '9';
}

static bool is_alnum(char c)
{
	char low = (char)(c | 0x20);

	return is_digit(c) || (low >= 'a' && low <= 'z');
}

/* ---- by number ---- */

static int digit_value(char c, unsigned base)
{
	char low = (char)(c | 0x20);

	if (is_digit(c))
		return c - '0';
	return base == 16 && low >= 'a' && low <= 'f' ? low - 'a' + 10 : -1;
}

static size_t by_number(struct span s, struct buf *out)
{
	bool hex = s.bytes > 2 && (s.at[2] | 0x20) == 'x';
	size_t first = hex ? 3 : 2, at = first;
	uint32_t c = 0;

	for (int v; at < s.bytes && (v = digit_value(s.at[at], hex ? 16 : 10)) >= 0; at++)
		c = c > 0x10ffff ? c : c * (hex ? 16 : 10) + (uint32_t)v;
	if (at == first)
		return 0;
	if (c == 0 || c > 0x10ffff || (c >= 0xd800 && c <= 0xdfff))
		c = 0xfffd;
	if (c < 0x100)
		western_put((unsigned char)c, out);
	else
		utf8_put(c, out);
	return at + (at < s.bytes && s.at[at] == ';');
}

/* ---- by name ---- */

static int by_text(const void *key, const void *member)
{
	const struct span *wanted = key;

	return span_compare(*wanted, span_str(((const struct name *)member)->name));
}

static const struct name *find(struct span name)
{
	return bsearch(&name, names, sizeof(names) / sizeof(names[0]), sizeof(names[0]), by_text);
}

/* Names without ";" may go on in what is text: "&notin" is one, "&notit" begins with one. */
static const struct name *find_bare(struct span word)
{
	const struct name *n = NULL;

	if (word.bytes > BARE_NAME_MAX_BYTES)
		word.bytes = BARE_NAME_MAX_BYTES;
	for (; n == NULL && word.bytes >= 2; word.bytes--)
		n = find(word);
	return n;
}

size_t html_reference(struct span s, bool in_attribute, struct buf *out)
{
	const struct name *n = NULL;
	size_t end = 1;

	if (s.bytes > 1 && s.at[1] == '#')
		return by_number(s, out);
	while (end < s.bytes && end < HTML_REFERENCE_MAX_BYTES && is_alnum(s.at[end]))
		end++;
	if (end < s.bytes && s.at[end] == ';')
		n = find(span_of(s.at + 1, end));
	if (n == NULL)
		n = find_bare(span_of(s.at + 1, end - 1));
	if (n == NULL)
		return 0;
	end = 1 + strlen(n->name);
	if (in_attribute && s.at[end - 1] != ';' && end < s.bytes &&
	    (s.at[end] == '=' || is_alnum(s.at[end])))
		return 0;
	buf_puts(out, n->utf8);
	return end;
}

void html_references_put(struct span value, struct buf *out)
{
	const char *at = value.at, *end = span_end(value);

	while (at < end) {
		const char *next = memchr(at, '&', (size_t)(end - at));

		if (next == NULL)
			next = end;
		buf_put(out, at, (size_t)(next - at));
		if (next == end)
			return;
		size_t taken = html_reference(span_of(next, (size_t)(end - next)), true, out);

		if (taken == 0)
			buf_putc(out, '&');
		at = next + (taken == 0 ? 1 : taken);
	}
}
