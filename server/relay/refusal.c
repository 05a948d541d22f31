/* refusal.c: decides whether a refusal of RCPT is about the recipient.
 *
 * Postfix and Exim delay the refusal of a sender, a client or a relay attempt until RCPT. Postfix
 * uses the enhanced status code 5.7.1 (RFC 3463) for most of them, so the text must decide too. */
#include "server/relay/relay.h"

#include <glib.h>
#include <string.h>

static bool starts_with_any(const char *text, const char *const *prefixes)
{
	while (*prefixes != NULL && !g_str_has_prefix(text, *prefixes))
		prefixes++;
	return *prefixes != NULL;
}

/* Returns whether the words of a reply, except for addresses, name a cause other than the
 * recipient. */
static bool names_other_cause(const char *reply)
{
	static const char *const causes[] = {
		" sender",      " relay access", " relaying", " relay not",   " to relay",
		" client host", " helo",         " ehlo",     " authenticat", " starttls",
	};
	char **words = g_strsplit(reply, " ", -1);
	GString *text = g_string_new("");
	bool is_found = false;

	for (char **word = words; *word != NULL; word++)
		if (strpbrk(*word, "<>@") == NULL)
			g_string_append_printf(text, " %s", *word);
	(void)g_string_ascii_down(text);
	for (size_t i = 0; i < G_N_ELEMENTS(causes); i++)
		is_found = is_found || strstr(text->str, causes[i]) != NULL;
	(void)g_string_free(text, TRUE);
	g_strfreev(words);
	return is_found;
}

bool relay_refuses_recipient(const struct relay_answer *a, size_t count, size_t index)
{
	static const char *const of_recipient[] = { "5.1.1 ", "5.1.2 ",  "5.1.3 ", "5.1.4 ",
						    "5.1.6 ", "5.1.10 ", NULL };
	static const char *const of_transaction[] = { "5.1.7 ", "5.1.8 ", "5.3.4 ", "5.5.1 ",
						      NULL };
	static const char *const of_session[] = { "500", "502", "503", "521", "53", NULL };
	const char *reply = a->replies[index].text, *status = reply + MIN(strlen(reply), 4);

	if (reply[0] != '5' || starts_with_any(reply, of_session) ||
	    starts_with_any(status, of_transaction))
		return false;
	if (starts_with_any(status, of_recipient))
		return true;
	if (names_other_cause(reply))
		return false;
	if (!g_str_has_prefix(status, "5.7."))
		return true;
	/* A policy that refuses all recipients may well be about the sender. */
	for (size_t i = 0; i < count; i++)
		if (a->replies[i].text[0] == '2')
			return true;
	return false;
}
