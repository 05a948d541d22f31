/* grammar_metadata.c: GETMETADATA and SETMETADATA (RFC 5464), and what LIST takes of them
 * (RFC 9590). */
#include "server/imap/syntax/grammar.h"
#include "storage/base/entry_name.h"
#include "storage/base/limits.h"

/* ---- names ---- */

static bool begins(const char *name, const char *with)
{
	return strncmp(name, with, strlen(with)) == 0;
}

static size_t levels_of(const char *name)
{
	size_t n = 0;

	for (; *name != '\0'; name++)
		n += *name == '/';
	return n;
}

static bool is_vendors(const char *name)
{
	return entry_name_is_within(name, "/private/vendor", UINT32_MAX) ||
	       entry_name_is_within(name, "/shared/vendor", UINT32_MAX);
}

/* What is wrong with a name in lower case (3.2); NULL: nothing. One that is asked for may be only
 * the beginning of others. */
static const char *name_flaw(struct span name, const char *key, bool asked)
{
	for (size_t i = 0; i < name.bytes; i++)
		if (key[i] <= 0x1f || key[i] == 0x7f || key[i] == '*' || key[i] == '%')
			return "Invalid character in an entry name";
	if (name.bytes > METADATA_NAME_MAX_BYTES)
		return "Entry name too long";
	if (!begins(key, "/private") && !begins(key, "/shared"))
		return "Entry name must begin with /private or /shared";
	if (strstr(key, "//") != NULL || key[name.bytes - 1] == '/')
		return "Empty component in an entry name";
	if (asked && (strcmp(key, "/private") == 0 || strcmp(key, "/shared") == 0))
		return NULL;
	if (!begins(key, "/private/") && !begins(key, "/shared/"))
		return "Entry name must begin with /private/ or /shared/";
	if (!asked && is_vendors(key) && levels_of(key) < 4)
		return "Vendor entry needs four components";
	return NULL;
}

static enum parse take_entry_name(struct cursor *c, struct arena *a, bool asked,
				  struct entry_word *ret)
{
	TRY(lex_astring(c, a, &ret->written));
	ret->key = arena_strdup(a, ret->written);
	for (size_t i = 0; i < ret->written.bytes; i++)
		ret->key[i] = (char)ascii_lower((unsigned char)ret->key[i]);
	const char *flaw = name_flaw(ret->written, ret->key, asked);
	return flaw == NULL ? PARSE_OK : lex_bad(c, flaw);
}

/* ---- what is asked for ---- */

static enum parse depth_option(struct cursor *c, struct entries_asked *args)
{
	struct span word = { NULL, 0 };

	TRY(lex_word(c, &word));
	if (span_is(word, "0"))
		args->depth = 0;
	else if (span_is(word, "1"))
		args->depth = 1;
	else if (span_is(word, "infinity"))
		args->depth = UINT32_MAX;
	else
		return lex_bad(c, "DEPTH must be 0, 1 or infinity");
	return PARSE_OK;
}

/* "(" getmetadata-option *(SP getmetadata-option) ")" */
static enum parse take_options(struct cursor *c, struct entries_asked *args)
{
	struct span word = { NULL, 0 };
	bool more = false;

	TRY(lex_list_more(c, true, &more));
	while (more) {
		TRY(lex_word(c, &word));
		TRY(lex_space(c));
		if (span_is(word, "MAXSIZE")) {
			TRY(lex_number(c, &args->maxsize));
			args->has_maxsize = true;
		} else if (span_is(word, "DEPTH")) {
			TRY(depth_option(c, args));
		} else {
			return lex_bad(c, "Unknown GETMETADATA option");
		}
		TRY(lex_list_more(c, false, &more));
	}
	return PARSE_OK;
}

/* Is it a list of options? Entries begin with "/". */
static enum parse comes_options(struct cursor *c, bool *ret)
{
	struct cursor in = *c;
	char ch = '\0';

	*ret = false;
	TRY(lex_peek(c, &ch));
	if (ch != '(')
		return PARSE_OK;
	in.at++;
	if (in.at == in.end)
		return PARSE_MORE;
	*ret = is_atom_char((unsigned char)*in.at) && *in.at != '/';
	return PARSE_OK;
}

/* What is asked for already, by itself or by DEPTH, is left out. */
static enum parse add_asked(struct cursor *c, struct arena *a, struct entries_asked *args)
{
	struct entry_word word = { { NULL, 0 }, NULL };

	if (args->entries == NULL)
		args->entries = arena_alloc(a, METADATA_ENTRIES_MAX * sizeof(*args->entries));
	if (args->count == METADATA_ENTRIES_MAX)
		return lex_bad(c, "Too many entries");
	TRY(take_entry_name(c, a, true, &word));
	for (uint32_t i = 0; i < args->count; i++)
		if (entry_name_is_within(word.key, args->entries[i].key, args->depth))
			return PARSE_OK;
	args->entries[args->count++] = word;
	return PARSE_OK;
}

/* entries; several without parentheses, as in the RFC's examples, are taken too. */
static enum parse take_entries(struct cursor *c, struct arena *a, struct entries_asked *args)
{
	bool more = true;
	char ch = '\0';

	TRY(lex_peek(c, &ch));
	if (ch == '(') {
		TRY(lex_list_more(c, true, &more));
		if (!more)
			return lex_bad(c, "Expected an entry");
		while (more) {
			TRY(add_asked(c, a, args));
			TRY(lex_list_more(c, false, &more));
		}
		return PARSE_OK;
	}
	while (more) {
		TRY(add_asked(c, a, args));
		TRY(lex_if_char(c, ' ', &more));
	}
	return PARSE_OK;
}

enum parse take_entries_asked(struct cursor *c, struct arena *a, struct entries_asked *ret)
{
	bool options = false;

	TRY(comes_options(c, &options));
	if (options) {
		TRY(take_options(c, ret));
		TRY(lex_space(c));
	}
	return take_entries(c, a, ret);
}

/* ---- commands ---- */

/* The empty name is the server. */
static enum parse take_place(struct cursor *c, struct arena *a, struct args_metadata *args)
{
	struct span raw = { NULL, 0 };

	TRY(lex_astring(c, a, &raw));
	args->of_server = raw.bytes == 0;
	if (!args->of_server)
		take_name(c, raw, a, &args->mailbox);
	return PARSE_OK;
}

/* The options stand before the mailbox in the grammar, and behind it in the RFC's examples. */
enum parse grammar_getmetadata(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	struct args_metadata *args = &cmd->u.metadata;
	char ch = '\0';

	TRY(lex_space(c));
	TRY(lex_peek(c, &ch));
	if (ch == '(') {
		TRY(take_options(c, &args->asked));
		TRY(lex_space(c));
	}
	TRY(take_place(c, a, args));
	TRY(lex_space(c));
	return take_entries_asked(c, a, &args->asked);
}

enum parse grammar_setmetadata(struct cursor *c, struct arena *a, struct imap_command *cmd)
{
	struct args_metadata *args = &cmd->u.metadata;
	bool more = false;

	TRY(lex_space(c));
	TRY(take_place(c, a, args));
	TRY(lex_space(c));
	TRY(lex_list_more(c, true, &more));
	if (!more)
		return lex_bad(c, "Expected an entry");
	args->values = arena_alloc(a, METADATA_ENTRIES_MAX * sizeof(*args->values));
	while (more) {
		if (args->value_count == METADATA_ENTRIES_MAX)
			return lex_bad(c, "Too many entries");
		struct entry_value *v = &args->values[args->value_count++];

		TRY(take_entry_name(c, a, false, &v->name));
		TRY(lex_space(c));
		TRY(lex_nstring8(c, a, &v->value));
		TRY(lex_list_more(c, false, &more));
	}
	return PARSE_OK;
}
