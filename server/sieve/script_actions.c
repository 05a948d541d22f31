#include "server/sieve/script_actions.h"

#include <glib.h>

enum sieve_token { SIEVE_OTHER, SIEVE_WORD, SIEVE_STRING, SIEVE_SEMICOLON };

static const struct action_command {
	const char *name;
	bool sends;
	bool has_target; /* as its last argument */
	bool removes;
} action_commands[] = {
	{ "redirect", true, true, false },   { "notify", true, true, false },
	{ "fileinto", false, true, false },  { "include", false, true, false },
	{ "vacation", false, false, false }, { "discard", false, false, true },
	{ "reject", false, false, true },    { "ereject", false, false, true },
};

static bool has_at(struct span s, size_t at, const char *text)
{
	return at + strlen(text) <= s.bytes &&
	       g_ascii_strncasecmp(s.at + at, text, strlen(text)) == 0;
}

/* Returns the offset of `text`, or the end. */
static size_t offset_of_text(struct span s, size_t from, const char *text)
{
	const char *found = memmem(s.at + from, s.bytes - from, text, strlen(text));

	return found == NULL ? s.bytes : (size_t)(found - s.at);
}

/* These two return the length of the string token at the start of `s`. */
static size_t scan_quoted(struct span s, struct span *value)
{
	size_t end = 1;

	while (end < s.bytes && s.at[end] != '"')
		end += s.at[end] == '\\' ? 2 : 1;
	*value = span_of(s.at + 1, MIN(end, s.bytes) - 1);
	return end + 1;
}

static size_t scan_multiline(struct span s, struct span *value)
{
	size_t start = offset_of_text(s, 0, "\n"), end = start;

	while (end < s.bytes && !has_at(s, end, "\n.\n") && !has_at(s, end, "\n.\r\n"))
		end = offset_of_text(s, end + 1, "\n");
	*value = span_of(s.at + start, end - start);
	return end + 2;
}

/* Takes one token from *rest, which is not empty. A tag is a word that begins with a colon. */
static enum sieve_token take_sieve_token(struct span *rest, struct span *value)
{
	const struct span s = *rest;
	enum sieve_token token = SIEVE_OTHER;
	size_t length = 1;

	if (s.at[0] == ';') {
		token = SIEVE_SEMICOLON;
	} else if (s.at[0] == '#') {
		length = offset_of_text(s, 0, "\n");
	} else if (has_at(s, 0, "/*")) {
		length = offset_of_text(s, 2, "*/") + 2;
	} else if (s.at[0] == '"' || has_at(s, 0, "text:")) {
		token = SIEVE_STRING;
		length = s.at[0] == '"' ? scan_quoted(s, value) : scan_multiline(s, value);
	} else if (g_ascii_isdigit(s.at[0])) {
		length += has_at(s, 1, "k") || has_at(s, 1, "m") || has_at(s, 1, "g");
	} else if (g_ascii_isalpha(s.at[0]) || s.at[0] == '_' || s.at[0] == ':') {
		while (length < s.bytes && (g_ascii_isalnum(s.at[length]) || s.at[length] == '_'))
			length++;
		token = SIEVE_WORD;
		*value = span_of(s.at, length);
	}
	length = MIN(length, s.bytes);
	*rest = span_of(s.at + length, s.bytes - length);
	return token;
}

static const struct action_command *action_named(struct span word)
{
	for (size_t i = 0; i < G_N_ELEMENTS(action_commands); i++)
		if (word.bytes == strlen(action_commands[i].name) &&
		    has_at(word, 0, action_commands[i].name))
			return &action_commands[i];
	return NULL;
}

bool script_next_action(struct span *rest, struct script_action *ret)
{
	const struct action_command *command = NULL;
	enum sieve_token token = SIEVE_OTHER;
	struct span value = { 0 };

	while (command == NULL && rest->bytes > 0)
		if (take_sieve_token(rest, &value) == SIEVE_WORD)
			command = action_named(value);
	if (command == NULL)
		return false;
	*ret = (struct script_action){ command->name, command->sends, command->removes,
				       span_str("") };
	while (token != SIEVE_SEMICOLON && rest->bytes > 0) {
		token = take_sieve_token(rest, &value);
		if (token == SIEVE_STRING && command->has_target)
			ret->target = value;
	}
	return true;
}
