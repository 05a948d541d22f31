/* charset.c: see charset.h. What a name means is looked up in three steps: as iconv knows it, as
 * one of the spellings of Windows' and ISO's numbered charsets, and in a table of other spellings.
 * Some charsets are read as the larger ones that programs mean by their names. */
#include "storage/mail/charset.h"

#include "storage/mail/western.h"

#include <errno.h>
#include <glib.h>

enum {
	NAME_MAX_BYTES = 64,
	UTF8_MAX_BYTES = 4,
};

/* ---- names ---- */

/* The name as iconv takes it; false if it cannot be one ("//" would be an option of iconv's). A
 * language may follow (RFC 2231, 5), or another parameter, where a quote is missing. */
static bool clean_name(struct span name, char *ret)
{
	size_t bytes = 0;

	while (bytes < name.bytes && name.at[bytes] != '*' && name.at[bytes] != ';')
		bytes++;
	name.bytes = bytes;
	while (name.bytes != 0 && strchr(" \t\"'", *name.at) != NULL)
		name = span_of(name.at + 1, name.bytes - 1);
	while (name.bytes != 0 && strchr(" \t\"'", name.at[name.bytes - 1]) != NULL)
		name.bytes--;
	if (name.bytes == 0 || name.bytes >= NAME_MAX_BYTES)
		return false;
	for (size_t i = 0; i < name.bytes; i++)
		if (!g_ascii_isgraph(name.at[i]) || strchr("/,\"'", name.at[i]) != NULL)
			return false;
	memcpy(ret, name.at, name.bytes);
	ret[name.bytes] = '\0';
	return true;
}

/* Letters and digits in lower case, without the "x-" of private names. */
static void simplify_name(const char *name, char *ret)
{
	size_t n = 0;

	if (g_ascii_strncasecmp(name, "x-", 2) == 0)
		name += 2;
	for (; *name != '\0'; name++)
		if (g_ascii_isalnum(*name))
			ret[n++] = g_ascii_tolower(*name);
	ret[n] = '\0';
}

/* "windows-cp1252", "ms-1252", "ISO_8859-15", "iso-8859-8-i": a family and a number. */
static const char *numbered_name(const char *simple, char *ret)
{
	static const struct {
		const char *prefix;
		const char *iconv;
	} families[] = {
		{ "iso8859", "ISO-8859-" },
		{ "8859", "ISO-8859-" },
		{ "windowscp", "CP" },
		{ "windows", "CP" },
		{ "microsoftcp", "CP" },
		{ "microsoft", "CP" },
		{ "win", "CP" },
		{ "ms", "CP" },
		{ "ibm", "CP" },
		{ "cp", "CP" },
	};

	for (size_t i = 0; i < sizeof(families) / sizeof(families[0]); i++) {
		size_t prefix = strlen(families[i].prefix);
		const char *digits = simple + prefix;
		int count = 0;

		if (strncmp(simple, families[i].prefix, prefix) != 0)
			continue;
		while (g_ascii_isdigit(digits[count]))
			count++;
		if (count == 0 || count > 5)
			continue;
		(void)g_snprintf(ret, NAME_MAX_BYTES, "%s%.*s", families[i].iconv, count, digits);
		return ret;
	}
	return NULL;
}

/* Names whose meaning is larger than the standard's charset, and those that iconv spells in another
 * way. */
static const char *meant_name(const char *simple)
{
	static const struct {
		const char *simple;
		const char *iconv;
	} names[] = {
		{ "shiftjis", "CP932" },
		{ "sjis", "CP932" },
		{ "mskanji", "CP932" },
		{ "gb2312", "GB18030" },
		{ "gb231280", "GB18030" },
		{ "gbk", "GB18030" },
		{ "euccn", "GB18030" },
		{ "euckr", "CP949" },
		{ "ksc5601", "CP949" },
		{ "ksc56011987", "CP949" },
		{ "ksc56011989", "CP949" },
		{ "eucjp", "EUC-JP" },
		{ "iso2022jp", "ISO-2022-JP" },
		{ "big5", "BIG5" },
		{ "iso88599", "CP1254" },
		{ "latin5", "CP1254" },
		{ "iso885911", "CP874" },
		{ "tis620", "CP874" },
		{ "latin2", "ISO-8859-2" },
		{ "latin9", "ISO-8859-15" },
		{ "utf16", "UTF-16" },
		{ "unicode11utf7", "UTF-7" },
		{ "macroman", "MACINTOSH" },
		{ "koi8r", "KOI8-R" },
		{ "maccyrillic", "MAC-CYRILLIC" },
		{ "koi8u", "KOI8-U" },
	};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (strcmp(simple, names[i].simple) == 0)
			return names[i].iconv;
	return NULL;
}

/* NULL if nobody knows the charset. */
static void *open_iconv(struct span charset)
{
	char name[NAME_MAX_BYTES], simple[NAME_MAX_BYTES], numbered[NAME_MAX_BYTES];

	if (!clean_name(charset, name))
		return NULL;
	simplify_name(name, simple);
	const char *tries[] = { meant_name(simple), name, numbered_name(simple, numbered) };
	for (size_t i = 0; i < sizeof(tries) / sizeof(tries[0]); i++) {
		GIConv cd = tries[i] == NULL ? (GIConv)-1 : g_iconv_open("UTF-8", tries[i]);

		if (cd != (GIConv)-1)
			return cd;
	}
	return NULL;
}

static bool is_one_of(struct span charset, const char *const *simple_names)
{
	char name[NAME_MAX_BYTES], simple[NAME_MAX_BYTES];

	if (!clean_name(charset, name))
		return false;
	simplify_name(name, simple);
	for (; *simple_names != NULL; simple_names++)
		if (strcmp(simple, *simple_names) == 0)
			return true;
	return false;
}

static bool is_lenient_name(struct span charset)
{
	static const char *const names[] = { "usascii", "ascii", "utf8", "unknown8bit", NULL };
	char name[NAME_MAX_BYTES];

	return !clean_name(charset, name) || is_one_of(charset, names);
}

static bool is_western_name(struct span charset)
{
	static const char *const names[] = { "iso88591",    "latin1", "l1",      "88591",
					     "windows1252", "cp1252", "win1252", "windowscp1252",
					     "ms1252",      NULL };

	return is_one_of(charset, names);
}

struct charset charset_open(struct span name)
{
	bool western = is_western_name(name), lenient = is_lenient_name(name);
	void *cd = western || lenient ? NULL : open_iconv(name);

	return (struct charset){ .cd = cd,
				 .western = western,
				 .unknown = !western && !lenient && cd == NULL };
}

bool charset_open_known(struct span name, struct charset *ret)
{
	bool western = is_western_name(name);
	void *cd = western ? NULL : open_iconv(name);

	if (!western && cd == NULL)
		return false;
	*ret = (struct charset){ .cd = cd, .western = western };
	return true;
}

void charset_close(struct charset *c)
{
	if (c->cd != NULL)
		g_iconv_close(c->cd);
	c->cd = NULL;
}

/* ---- bytes ---- */

static size_t put_lenient(struct span s, bool more, struct buf *out)
{
	size_t i = 0;

	while (i < s.bytes) {
		size_t from = i;
		while (i < s.bytes && (unsigned char)s.at[i] < 0x80)
			i++;
		buf_put(out, s.at + from, i - from);
		if (i == s.bytes)
			break;

		gunichar c = g_utf8_get_char_validated(s.at + i, (gssize)(s.bytes - i));
		if (c == (gunichar)-2 && more && s.bytes - i < UTF8_MAX_BYTES)
			break; /* GLib says so of a NUL, too */
		if (c == (gunichar)-1 || c == (gunichar)-2) {
			western_put((unsigned char)s.at[i++], out);
			continue;
		}
		size_t n = (size_t)g_unichar_to_utf8(c, NULL);
		buf_put(out, s.at + i, n);
		i += n;
	}
	return i;
}

static void put_western(struct span s, struct buf *out)
{
	for (size_t i = 0; i < s.bytes; i++) {
		size_t from = i;

		while (i < s.bytes && (unsigned char)s.at[i] < 0x80)
			i++;
		buf_put(out, s.at + from, i - from);
		if (i < s.bytes)
			western_put((unsigned char)s.at[i], out);
	}
}

static size_t put_converted(GIConv cd, struct span s, struct buf *out)
{
	char *in = (char *)(uintptr_t)s.at; /* iconv does not write to it */
	gsize left = s.bytes;

	while (left != 0) {
		buf_reserve(out, left + 64);
		char *to = out->at + out->bytes;
		gsize room = out->capacity - out->bytes;
		gsize rc = g_iconv(cd, &in, &left, &to, &room);

		out->bytes = (size_t)(to - out->at);
		if (rc != (gsize)-1 || errno == EINVAL)
			break;
		if (errno == EILSEQ) {
			buf_puts(out, "\xef\xbf\xbd");
			in++;
			left--;
		} else if (errno != E2BIG) {
			break;
		}
	}
	return s.bytes - left;
}

size_t charset_put(struct charset *c, struct span s, bool more, struct buf *out)
{
	if (s.bytes == 0)
		return 0;
	if (c->western) {
		put_western(s, out);
		return s.bytes;
	}
	if (c->cd == NULL)
		return put_lenient(s, more, out);
	size_t n = put_converted(c->cd, s, out);

	if (n < s.bytes && !more) {
		buf_puts(out, "\xef\xbf\xbd");
		n = s.bytes;
	}
	return n;
}

/* Some converters hold a character back until they know that no accent follows. */
void charset_finish(struct charset *c, struct buf *out)
{
	if (c->cd == NULL)
		return;
	buf_reserve(out, 64);
	char *to = out->at + out->bytes;
	gsize room = out->capacity - out->bytes;

	(void)g_iconv(c->cd, NULL, NULL, &to, &room);
	out->bytes = (size_t)(to - out->at);
}

bool charset_put_valid(struct charset *c, struct span s, struct buf *out)
{
	const char *at = s.at == NULL ? "" : s.at;
	gsize n = 0;

	if (c->western) {
		put_western(s, out);
		return true;
	}
	if (c->cd == NULL) {
		if (!g_utf8_validate_len(at, s.bytes, NULL))
			return false;
		buf_put(out, at, s.bytes);
		return true;
	}
	(void)g_iconv(c->cd, NULL, NULL, NULL, NULL); /* an earlier try may have left it shifted */
	char *utf8 = g_convert_with_iconv(at, (gssize)s.bytes, c->cd, NULL, &n, NULL);
	if (utf8 == NULL)
		return false;
	buf_put(out, utf8, n);
	g_free(utf8);
	return true;
}

/* ---- what a text is in spite of its charset's name ---- */

/* What the converter makes of these bytes; NULL: they are no text, or only the beginning of one. */
static char *try_converter(const struct charset *c, const char *bytes)
{
	(void)g_iconv(c->cd, NULL, NULL, NULL, NULL);
	char *utf8 = g_convert_with_iconv(bytes, -1, c->cd, NULL, NULL, NULL);

	(void)g_iconv(c->cd, NULL, NULL, NULL, NULL);
	return utf8;
}

bool charset_may_be_utf8(const struct charset *c)
{
	static const char ascii[] = "Az09 +AC-&AC-~{<\x1b$B"; /* UTF-7, HZ, ISO-2022 */

	if (c->cd == NULL)
		return c->western;
	char *utf8 = try_converter(c, ascii);
	bool same = utf8 != NULL && strcmp(utf8, ascii) == 0;

	g_free(utf8);
	return same;
}

/* A lead byte of the charsets of China, Japan and Korea, and a letter of all others. */
static bool has_pairs(const struct charset *c)
{
	char *utf8 = c->cd == NULL ? NULL : try_converter(c, "\xe3");
	bool pairs = c->cd != NULL && utf8 == NULL;

	g_free(utf8);
	return pairs;
}

static bool is_valid(const struct charset *c, struct span s)
{
	struct charset same = *c;
	struct buf utf8 = { 0 };
	bool valid = charset_put_valid(&same, s, &utf8);

	buf_free(&utf8);
	return valid;
}

bool charset_is_surely_utf8(const struct charset *c, struct span s, bool is_whole)
{
	const char *at = s.at, *end = span_end(s);
	unsigned characters = 0, latin = 0, longer = 0;

	while (at < end) {
		unsigned char lead = (unsigned char)*at;
		gunichar ch = lead < 0x80 ? lead : g_utf8_get_char_validated(at, end - at);

		if (ch == (gunichar)-2 && !is_whole)
			break; /* cut */
		if (ch == (gunichar)-1 || ch == (gunichar)-2)
			return false;
		characters += lead >= 0x80;
		latin += lead == 0xc2 || lead == 0xc3;
		longer += lead >= 0xe0;
		at += lead < 0x80 ? 1 : g_unichar_to_utf8(ch, NULL);
	}
	if (characters > 0 && has_pairs(c))
		return longer >= 4 || (is_whole && !is_valid(c, s));
	return latin > 0 || longer > 0 || characters > 1;
}
