/* grammar_notes.c: annotations of messages, in all commands that name them. */
#include "server/imap/syntax/grammar_query.h"
#include "storage/base/limits.h"

/* ---- names of entries ---- */

static bool begins(struct span name, const char *with)
{
	size_t bytes = strlen(with);

	return name.bytes >= bytes && memcmp(name.at, with, bytes) == 0;
}

static bool is_digit(char ch)
{
	return ch >= '0' && ch <= '9';
}

/* nz-number *("." nz-number) */
static bool is_section_part(struct span s)
{
	bool begins_number = true;

	for (size_t i = 0; i < s.bytes; i++) {
		if (begins_number ? s.at[i] < '1' || s.at[i] > '9'
				  : !is_digit(s.at[i]) && s.at[i] != '.')
			return false;
		begins_number = s.at[i] == '.';
	}
	return s.bytes > 0 && !begins_number;
}

/* 3.2, 3.2.1. NULL: it is a name. */
static const char *name_flaw(struct span name)
{
	struct span section;

	if (name.bytes == 0 || name.at[0] != '/')
		return "Entry name must begin with /";
	if (name.bytes > NOTE_NAME_MAX_BYTES)
		return "Entry name too long";
	for (size_t i = 0; i < name.bytes; i++) {
		if (name.at[i] == '\0' || (unsigned char)name.at[i] >= 0x7f)
			return "Invalid character in an entry name";
		if (name.at[i] == '/' && (i + 1 == name.bytes || name.at[i + 1] == '/'))
			return "Empty component in an entry name";
	}
	if (begins(name, "/flags") && (name.bytes == 6 || name.at[6] == '/'))
		return "The entry /flags is reserved";
	if (!note_name_part(name, &section))
		return NULL;
	if (!is_section_part(section))
		return "Invalid part specifier in an entry name";
	return section.bytes + 1 == name.bytes ? "Entry name must continue after the part specifier"
					       : NULL;
}

enum parse note_name_parse(struct cursor *c, struct arena *a, struct span *ret)
{
	TRY(lex_astring(c, a, ret));
	if (note_name_is_pattern(*ret))
		return lex_bad(c, "Wildcards are not allowed in this entry name");
	const char *flaw = name_flaw(*ret);
	return flaw == NULL ? PARSE_OK : lex_bad(c, flaw);
}

/* A pattern may match anything, but what has no wildcard has to be a name. */
static enum parse entry_match(struct cursor *c, struct arena *a, struct span *ret)
{
	const char *flaw = NULL;

	TRY(lex_list_mailbox(c, a, ret));
	if (!note_name_is_pattern(*ret))
		flaw = name_flaw(*ret);
	else if (ret->bytes > NOTE_NAME_MAX_BYTES)
		flaw = "Entry name too long";
	return flaw == NULL ? PARSE_OK : lex_bad(c, flaw);
}

/* ---- attributes ---- */

static const struct attribute {
	const char *name;
	unsigned bits;
} attributes[] = {
	{ "value", NOTE_VALUE_BOTH },          { "value.priv", NOTE_VALUE_PRIV },
	{ "value.shared", NOTE_VALUE_SHARED }, { "size", NOTE_SIZE_PRIV | NOTE_SIZE_SHARED },
	{ "size.priv", NOTE_SIZE_PRIV },       { "size.shared", NOTE_SIZE_SHARED },
};

static enum parse attribute(struct cursor *c, struct arena *a, unsigned *ret)
{
	struct span name = { NULL, 0 };

	TRY(lex_astring(c, a, &name));
	for (size_t i = 0; i < sizeof(attributes) / sizeof(attributes[0]); i++)
		if (span_is(name, attributes[i].name)) {
			*ret = attributes[i].bits;
			return PARSE_OK;
		}
	return lex_bad(c, "Unknown annotation attribute");
}

/* ---- FETCH ---- */

static enum parse add_asked(struct cursor *c, struct arena *a, struct notes_asked *n)
{
	struct span name = { NULL, 0 };

	TRY(entry_match(c, a, &name));
	for (uint32_t i = 0; i < n->count; i++)
		if (span_eq(n->entries[i], name))
			return PARSE_OK;
	if (n->count == NOTES_MAX)
		return lex_bad(c, "Too many entries");
	n->entries[n->count++] = name;
	return PARSE_OK;
}

static enum parse entries(struct cursor *c, struct arena *a, struct notes_asked *n)
{
	bool more = false;
	char ch = '\0';

	TRY(lex_peek(c, &ch));
	if (ch != '(')
		return add_asked(c, a, n);
	TRY(lex_list_more(c, true, &more));
	if (!more)
		return lex_bad(c, "Expected an entry");
	while (more) {
		TRY(add_asked(c, a, n));
		TRY(lex_list_more(c, false, &more));
	}
	return PARSE_OK;
}

static enum parse attribs(struct cursor *c, struct arena *a, unsigned *ret)
{
	bool more = false;
	unsigned bits = 0;
	char ch = '\0';

	*ret = 0;
	TRY(lex_peek(c, &ch));
	if (ch != '(')
		return attribute(c, a, ret);
	TRY(lex_list_more(c, true, &more));
	if (!more)
		return lex_bad(c, "Expected an attribute");
	while (more) {
		TRY(attribute(c, a, &bits));
		*ret |= bits;
		TRY(lex_list_more(c, false, &more));
	}
	return PARSE_OK;
}

enum parse notes_asked_parse(struct cursor *c, struct arena *a, struct notes_asked *ret)
{
	*ret = (struct notes_asked){ .entries = arena_alloc(a, NOTES_MAX * sizeof(struct span)) };
	TRY(lex_char(c, '('));
	TRY(entries(c, a, ret));
	TRY(lex_space(c));
	TRY(attribs(c, a, &ret->attributes));
	return lex_char(c, ')');
}

/* ---- STORE and APPEND ---- */

/* "/1/flags/seen" and its like are "1", "0" or nothing (3.2.1). */
static bool is_flag_of_part(struct span name)
{
	static const char *const flags[] = { "/flags/seen", "/flags/answered", "/flags/flagged",
					     "/flags/forwarded" };
	struct span section;

	if (!note_name_part(name, &section))
		return false;
	struct span rest = span_of(section.at + section.bytes, name.bytes - section.bytes - 1);
	for (size_t i = 0; i < sizeof(flags) / sizeof(flags[0]); i++)
		if (span_eq(rest, span_str(flags[i])))
			return true;
	return false;
}

static void add_set(struct arena *a, struct note_list *l, struct note_set one)
{
	l->at = arena_more(a, l->at, l->count, sizeof(one));
	l->at[l->count++] = one;
}

/* attrib SP value */
static enum parse att_value(struct cursor *c, struct arena *a, struct span name,
			    struct note_list *l)
{
	struct note_set one = { .name = name };
	unsigned bits = 0;

	TRY(attribute(c, a, &bits));
	if ((bits & NOTE_VALUE_BOTH) == 0)
		return lex_bad(c, "The size of an annotation cannot be set");
	if (bits == NOTE_VALUE_BOTH)
		return lex_bad(c, "Expected value.priv or value.shared");
	one.shared = bits == NOTE_VALUE_SHARED;
	TRY(lex_space(c));
	TRY(lex_nstring8(c, a, &one.value));
	if (one.value.at != NULL && is_flag_of_part(name) &&
	    !(one.value.bytes == 1 && (one.value.at[0] == '0' || one.value.at[0] == '1')))
		return lex_bad(c, "The value of this entry must be 0, 1 or NIL");
	if (l->count == 2 * NOTES_MAX)
		return lex_bad(c, "Too many annotations in one command");
	add_set(a, l, one);
	return PARSE_OK;
}

/* entry SP "(" att-value *(SP att-value) ")" */
static enum parse entry_att(struct cursor *c, struct arena *a, struct note_list *l)
{
	struct span name = { NULL, 0 };
	bool more = false;

	TRY(note_name_parse(c, a, &name));
	TRY(lex_space(c));
	TRY(lex_list_more(c, true, &more));
	if (!more)
		return lex_bad(c, "Expected an attribute");
	while (more) {
		TRY(att_value(c, a, name, l));
		TRY(lex_list_more(c, false, &more));
	}
	return PARSE_OK;
}

enum parse note_list_parse(struct cursor *c, struct arena *a, struct note_list *ret)
{
	bool more = false;

	*ret = (struct note_list){ 0 };
	TRY(lex_list_more(c, true, &more));
	if (!more)
		return lex_bad(c, "Expected an entry");
	while (more) {
		TRY(entry_att(c, a, ret));
		TRY(lex_list_more(c, false, &more));
	}
	return PARSE_OK;
}

/* ---- SEARCH ---- */

enum parse note_search_parse(struct cursor *c, struct arena *a, struct span *entry, unsigned *bits)
{
	TRY(entry_match(c, a, entry));
	TRY(lex_space(c));
	TRY(attribute(c, a, bits));
	return (*bits & NOTE_VALUE_BOTH) != 0 ? PARSE_OK
					      : lex_bad(c, "Only values can be searched");
}

/* ---- SORT ---- */

enum parse note_sort_parse(struct cursor *c, struct arena *a, struct note_set *ret)
{
	unsigned bits = 0;

	*ret = (struct note_set){ 0 };
	TRY(note_name_parse(c, a, &ret->name));
	TRY(lex_space(c));
	TRY(attribute(c, a, &bits));
	ret->shared = bits == NOTE_VALUE_SHARED;
	return ret->shared || bits == NOTE_VALUE_PRIV
		       ? PARSE_OK
		       : lex_bad(c, "Expected value.priv or value.shared");
}
