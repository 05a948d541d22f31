#include "storage/mail/collation.h"

#include <glib.h>

/* ASCII is examined in groups of eight bytes, each in one integer. */
#define EACH_BYTE(value) (UINT64_C(0x0101010101010101) * (value))
enum { GROUP_BYTES = sizeof(uint64_t) };

static uint64_t group_at(const char *at)
{
	uint64_t group;

	memcpy(&group, at, sizeof(group));
	return group;
}

/* Returns the highest bit of each byte that is at least `least`. All bytes must be ASCII. */
static uint64_t bytes_from(uint64_t group, unsigned least)
{
	return (group + EACH_BYTE(0x80 - least)) & EACH_BYTE(0x80);
}

static size_t ascii_run(const char *at, const char *end)
{
	const char *from = at;

	while (end - at >= GROUP_BYTES && (group_at(at) & EACH_BYTE(0x80)) == 0)
		at += GROUP_BYTES;
	while (at < end && (unsigned char)*at < 0x80)
		at++;
	return (size_t)(at - from);
}

static void put_ascii(const char *at, size_t bytes, struct buf *out)
{
	buf_reserve(out, bytes);
	char *to = out->at + out->bytes;

	for (size_t i = 0; i < bytes; i++)
		to[i] = (char)(at[i] >= 'a' && at[i] <= 'z' ? at[i] - 0x20 : at[i]);
	out->bytes += bytes;
}

/* Title case first: so a ligature decomposes into small letters, as the RFC has it. */
static gsize decompose(gunichar c, gunichar *parts)
{
	return g_unichar_fully_decompose(g_unichar_totitle(c), TRUE, parts,
					 G_UNICHAR_MAX_DECOMPOSITION_LENGTH);
}

static void put_character(gunichar c, struct buf *out)
{
	gunichar parts[G_UNICHAR_MAX_DECOMPOSITION_LENGTH];
	gsize count = decompose(c, parts);

	buf_reserve(out, count * 6);
	for (gsize i = 0; i < count; i++)
		out->bytes += (size_t)g_unichar_to_utf8(parts[i], out->at + out->bytes);
}

/* ---- as SEARCH compares ---- */

static bool is_white(gunichar c)
{
	return c == ' ' || (c >= '\t' && c <= '\r') || c == 0x85 || c == 0x2028 || c == 0x2029;
}

/* Soft hyphens, joiners, marks of direction, selectors of variants. */
static bool is_unseen(gunichar c)
{
	return c == 0xad || c == 0x34f || c == 0x61c || (c >= 0x180b && c <= 0x180e) ||
	       (c >= 0x200b && c <= 0x200f) || (c >= 0x202a && c <= 0x202e) ||
	       (c >= 0x2060 && c <= 0x206f) || (c >= 0xfe00 && c <= 0xfe0f) || c == 0xfeff;
}

static void put_bytes_search(const char *at, size_t bytes, bool *blank, struct buf *out)
{
	buf_reserve(out, bytes);
	char *to = out->at + out->bytes;
	unsigned before = *blank;

	for (size_t i = 0; i < bytes; i++) { /* without branches */
		unsigned c = (unsigned char)at[i];
		unsigned white = (c == ' ') | (c - '\t' < 5);
		unsigned small = c - 'a' < 26;

		*to = (char)(white ? ' ' : c - (small << 5));
		to += 1 - (white & before);
		before = white;
	}
	*blank = before != 0;
	out->bytes = (size_t)(to - out->at);
}

static void put_ascii_search(const char *at, size_t bytes, bool *blank, struct buf *out)
{
	for (; bytes >= GROUP_BYTES; at += GROUP_BYTES, bytes -= GROUP_BYTES) {
		uint64_t group = group_at(at);
		uint64_t controls = bytes_from(group, ' ') ^ EACH_BYTE(0x80);
		uint64_t spaces = bytes_from(group, ' ') ^ bytes_from(group, ' ' + 1);
		uint64_t lower_case = bytes_from(group, 'a') ^ bytes_from(group, 'z' + 1);

		if ((controls | (spaces & spaces >> 8) | (*blank & (at[0] == ' '))) != 0) {
			put_bytes_search(at, GROUP_BYTES, blank, out);
			continue;
		}
		group -= lower_case >> 2;
		buf_put(out, &group, sizeof(group));
		*blank = at[GROUP_BYTES - 1] == ' ';
	}
	if (bytes > 0)
		put_bytes_search(at, bytes, blank, out);
}

static void put_character_search(gunichar c, bool *blank, struct buf *out)
{
	gunichar parts[G_UNICHAR_MAX_DECOMPOSITION_LENGTH];
	gsize count = is_unseen(c) ? 0 : decompose(c, parts);

	buf_reserve(out, count * 6);
	for (gsize i = 0; i < count; i++) {
		bool white = is_white(parts[i]);

		if (!(white && *blank))
			out->bytes += (size_t)g_unichar_to_utf8(white ? ' ' : parts[i],
								out->at + out->bytes);
		*blank = white;
	}
}

/* ---- both ---- */

/* `blank` NULL: the plain form. */
static void put(struct span utf8, bool *blank, struct buf *out)
{
	const char *end = span_end(utf8);

	for (const char *at = utf8.at; at < end;) {
		size_t n = ascii_run(at, end);

		if (n > 0 && blank == NULL)
			put_ascii(at, n, out);
		else if (n > 0)
			put_ascii_search(at, n, blank, out);
		at += n;
		if (at == end)
			return;
		gunichar c = g_utf8_get_char_validated(at, end - at);

		if (c == (gunichar)-1 || c == (gunichar)-2) {
			buf_putc(out, *at++);
			if (blank != NULL)
				*blank = false;
			continue;
		}
		if (blank == NULL)
			put_character(c, out);
		else
			put_character_search(c, blank, out);
		at = g_utf8_next_char(at);
	}
}

void collation_put(struct span utf8, struct buf *out)
{
	put(utf8, NULL, out);
}

void collation_search_put(struct span utf8, bool *blank, struct buf *out)
{
	put(utf8, blank, out);
}
