/* account_name_new.c: what only new accounts are asked: can people tell this name from another, and
 * can they type it? */
#include "server/auth/account_name.h"

#include <glib.h>
#include <string.h>

/* ---- characters ---- */

struct range {
	gunichar first, last;
};

static bool is_in(gunichar c, const struct range *ranges, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (c >= ranges[i].first && c <= ranges[i].last)
			return true;
	return false;
}

/* Letters and marks by their category, but nothing is seen of them (Default_Ignorable), or they
 * are pieces of a letter (old Hangul), or a mere stretching of the line: RFC 8264 9.6, 9.9, 9.13.
 */
static bool is_hidden(gunichar c)
{
	static const struct range hidden[] = {
		{ 0x34f, 0x34f },   { 0x640, 0x640 },   { 0x7fa, 0x7fa },     { 0x1100, 0x11ff },
		{ 0x17b4, 0x17b5 }, { 0x180b, 0x180f }, { 0x302e, 0x302f },   { 0x3031, 0x3035 },
		{ 0x303b, 0x303b }, { 0x3164, 0x3164 }, { 0xa960, 0xa97c },   { 0xd7b0, 0xd7fb },
		{ 0xfe00, 0xfe0f }, { 0xffa0, 0xffa0 }, { 0xe0000, 0xe0fff },
	};

	return is_in(c, hidden, G_N_ELEMENTS(hidden));
}

/* RFC 8264 9.1: letters and digits. */
static bool is_letter_or_digit(gunichar c)
{
	switch ((int)g_unichar_type(c)) {
	case G_UNICODE_LOWERCASE_LETTER:
	case G_UNICODE_OTHER_LETTER:
	case G_UNICODE_MODIFIER_LETTER:
	case G_UNICODE_DECIMAL_NUMBER:
	case G_UNICODE_NON_SPACING_MARK:
	case G_UNICODE_SPACING_MARK: return true;
	default: return false;
	}
}

/* RFC 8264 9.17: it is another way to write something else, as a wide or a ligature. */
static bool has_compatible(gunichar c)
{
	char text[7] = { 0 };

	(void)g_unichar_to_utf8(c, text);
	char *plain = g_utf8_normalize(text, -1, G_NORMALIZE_NFKC);
	bool other = strcmp(plain, text) != 0;

	g_free(plain);
	return other;
}

static bool is_allowed(gunichar c)
{
	return c < 0x80 || (is_letter_or_digit(c) && !is_hidden(c) && !has_compatible(c));
}

/* ---- scripts ---- */

enum script_bits {
	SCRIPT_LATIN = 1,
	SCRIPT_HAN = 2,
	SCRIPT_KANA = 4,
	SCRIPT_BOPOMOFO = 8,
	SCRIPT_HANGUL = 16,
	SCRIPT_OTHER = 32,
};

static unsigned bit_of(GUnicodeScript s)
{
	switch ((int)s) {
	case G_UNICODE_SCRIPT_COMMON:
	case G_UNICODE_SCRIPT_INHERITED: return 0;
	case G_UNICODE_SCRIPT_LATIN: return SCRIPT_LATIN;
	case G_UNICODE_SCRIPT_HAN: return SCRIPT_HAN;
	case G_UNICODE_SCRIPT_HIRAGANA:
	case G_UNICODE_SCRIPT_KATAKANA: return SCRIPT_KANA;
	case G_UNICODE_SCRIPT_BOPOMOFO: return SCRIPT_BOPOMOFO;
	case G_UNICODE_SCRIPT_HANGUL: return SCRIPT_HANGUL;
	default: return SCRIPT_OTHER;
	}
}

/* UTS 39, 5.2: one script, or what is written together in East Asia. */
static bool go_together(unsigned bits)
{
	static const unsigned together[] = { SCRIPT_LATIN | SCRIPT_HAN | SCRIPT_KANA,
					     SCRIPT_LATIN | SCRIPT_HAN | SCRIPT_BOPOMOFO,
					     SCRIPT_LATIN | SCRIPT_HAN | SCRIPT_HANGUL,
					     SCRIPT_OTHER };

	for (size_t i = 0; i < G_N_ELEMENTS(together); i++)
		if ((bits & ~together[i]) == 0)
			return true;
	return false;
}

/* Letters of Cyrillic and Greek that nobody can tell from Latin ones. */
static bool looks_latin(gunichar c)
{
	static const gunichar alike[] = {
		0x430, 0x435, 0x43e, 0x440, 0x441, 0x443, 0x445, 0x455, 0x456, 0x458, 0x475, 0x4af,
		0x4bb, 0x4cf, 0x501, 0x51b, 0x51d, 0x3b1, 0x3b9, 0x3bd, 0x3bf, 0x3c1, 0x3c5,
	};

	for (size_t i = 0; i < G_N_ELEMENTS(alike); i++)
		if (alike[i] == c)
			return true;
	return false;
}

/* The scripts of one word; `other` is the one behind SCRIPT_OTHER. */
struct word {
	unsigned scripts;
	GUnicodeScript other;
	unsigned letters, alike; /* of `other`; and of these, that look like Latin ones */
};

static bool is_disguised(const struct word *w)
{
	return w->letters > 0 && w->alike == w->letters;
}

/* False: it does not go with what came before. */
static bool word_add(struct word *w, gunichar c)
{
	GUnicodeScript s = g_unichar_get_script(c);
	unsigned bit = bit_of(s);

	if (bit == SCRIPT_OTHER && (w->scripts & SCRIPT_OTHER) != 0 && w->other != s)
		return false;
	if (bit == SCRIPT_OTHER)
		w->other = s;
	w->scripts |= bit;
	w->letters += bit == SCRIPT_OTHER;
	w->alike += bit == SCRIPT_OTHER && looks_latin(c);
	return go_together(w->scripts);
}

/* ---- the whole ---- */

/* A shell, or a program with options, takes it for something else. */
static bool is_for_programs(struct span name)
{
	return name.at[0] == '-' || span_is(name, ".") || span_is(name, "..");
}

const char *account_name_fault(struct span name)
{
	struct word word = { 0 };
	const char *end = span_end(name);

	if (is_for_programs(name))
		return "invalid account name: it must not begin with a hyphen, nor be . or ..";
	if (name.at[0] == '$' || span_is(name, "anyone"))
		return "invalid account name: 'anyone' and names that begin with $ are reserved "
		       "for mailbox access rights";
	for (const char *p = name.at; p < end; p = g_utf8_next_char(p)) {
		gunichar c = g_utf8_get_char(p);

		if (!is_allowed(c))
			return "invalid account name: it contains an invisible or disallowed "
			       "character";
		bool ends = c == '.' || c == '@';
		if (ends && is_disguised(&word))
			break;
		if (ends)
			word = (struct word){ 0 };
		else if (!word_add(&word, c))
			return "invalid account name: it mixes letters of different scripts in one "
			       "word";
	}
	return is_disguised(&word) ? "invalid account name: it contains a word in a non-Latin "
				     "script that looks like Latin letters"
				   : NULL;
}
