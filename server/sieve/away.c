#include "server/sieve/away.h"

#include "server/auth/mail_name.h"
#include "server/front/account_entry.h"
#include "storage/base/entry_name.h"

#include <glib.h>

void away_put_head(struct buf *out, int64_t from, int64_t until, const char *subject)
{
	buf_printf(out, "%lld %lld\n", (long long)from, (long long)until);
	for (const char *p = subject; p != NULL && *p != '\0'; p++)
		buf_putc(out, g_ascii_iscntrl(*p) ? ' ' : *p);
	buf_putc(out, '\n');
}

void away_ask(struct arena *a, Tm__ReadMetadata *what)
{
	static char away[] = ENTRY_AWAY, addresses[] = ENTRY_ADDRESSES;
	char *entries[] = { away, addresses };

	for (size_t i = 0; i < G_N_ELEMENTS(entries); i++) {
		what->entries =
			arena_more(a, what->entries, what->n_entries, sizeof(*what->entries));
		what->entries[what->n_entries++] = entries[i];
	}
}

/* RFC 5228 2.4.2 */
static void put_string(struct buf *out, const char *before, const char *text)
{
	buf_printf(out, "%s\"", before);
	for (; *text != '\0'; text++) {
		if (*text == '"' || *text == '\\')
			buf_putc(out, '\\');
		buf_putc(out, *text);
	}
	buf_putc(out, '"');
}

/* Only mail that names the account in its header is answered (RFC 5230 4.5). */
static void put_addresses(struct buf *out, const Tm__MetadataList *read)
{
	char **all = mail_addresses_parse(account_entry(read, ENTRY_ADDRESSES));
	bool is_first = true;

	for (char **one = all; *one != NULL; one++) {
		if (g_str_has_prefix(*one, "*@"))
			continue;
		put_string(out, is_first ? " :addresses [" : ", ", *one);
		is_first = false;
	}
	buf_puts(out, is_first ? "" : "]");
	g_strfreev(all);
}

static bool is_now(const char *line, int64_t now)
{
	char *rest;
	int64_t from = g_ascii_strtoll(line, &rest, 10);

	return from <= now && now < g_ascii_strtoll(rest, NULL, 10);
}

void away_put_script(struct buf *out, const Tm__MetadataList *read, int64_t now)
{
	struct span value = account_entry(read, ENTRY_AWAY);

	if (value.bytes == 0)
		return;
	char *text = g_strndup(value.at, value.bytes), **lines = g_strsplit(text, "\n", 3);

	if (g_strv_length(lines) == 3 && is_now(lines[0], now)) {
		buf_puts(out, "require \"vacation\";\r\nvacation :days 7");
		if (lines[1][0] != '\0')
			put_string(out, " :subject ", lines[1]);
		put_addresses(out, read);
		put_string(out, " :mime ", lines[2]);
		buf_puts(out, ";\r\ndiscard;\r\n"); /* other scripts have said where it goes */
	}
	g_strfreev(lines);
	g_free(text);
}
