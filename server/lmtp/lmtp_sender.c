/* lmtp_sender.c
 *
 *	lmtp_sender_check() -> on_assigned() -> on_rival(), once for each rival -> finish_check()
 *
 * The usual author is the address that received the message, which needs no read. */
#include "server/lmtp/lmtp_sender.h"

#include "server/auth/mail_name.h"
#include "server/auth/sender_rule.h"
#include "server/front/account_entry.h"
#include "server/front/ask.h"
#include "storage/base/entry_name.h"
#include "storage/base/logfmt.h"

#include <glib.h>
#include <string.h>

struct sender_check {
	struct lmtp_sender_options o;
	struct span from; /* the first From field in o.text; empty if there is none */
	char *author;     /* the address in that field; NULL if the field is malformed */
	char **rivals;    /* from sender_rivals() */
	size_t rivals_read;
};

/* ---- the header ---- */

/* Returns the offset after the line that starts at `at`. A single CR also ends a line, because the
 * SMTP client converts it to CR LF. */
static size_t line_end(struct span text, size_t at)
{
	while (at < text.bytes && text.at[at] != '\r' && text.at[at] != '\n')
		at++;
	if (at < text.bytes && text.at[at] == '\r')
		at++;
	return at < text.bytes && text.at[at] == '\n' ? at + 1 : at;
}

/* Removes the next field, with its continuation lines, from the start of `rest`. Returns false at
 * the end of the header. */
static bool next_field(struct span *rest, struct span *ret)
{
	if (rest->bytes == 0 || rest->at[0] == '\r' || rest->at[0] == '\n')
		return false;
	size_t end = line_end(*rest, 0);

	while (end < rest->bytes && (rest->at[end] == ' ' || rest->at[end] == '\t'))
		end = line_end(*rest, end);
	*ret = span_of(rest->at, end);
	*rest = span_of(rest->at + end, rest->bytes - end);
	return true;
}

static struct span field_name(struct span field)
{
	size_t bytes = 0;

	while (bytes < field.bytes && g_ascii_isgraph(field.at[bytes]) && field.at[bytes] != ':')
		bytes++;
	return span_of(field.at, bytes);
}

static bool names_an_author(struct span field)
{
	struct span name = field_name(field);

	return span_is(name, "From") || span_is(name, "Sender") || span_is(name, "Resent-From") ||
	       span_is(name, "Resent-Sender");
}

/* Appends the fields that name an author. Line endings are omitted, since they may be converted. */
static void put_authors(struct span message, struct buf *out)
{
	struct span field;

	while (next_field(&message, &field)) {
		if (!names_an_author(field))
			continue;
		for (size_t i = 0; i < field.bytes; i++)
			if (field.at[i] != '\r' && field.at[i] != '\n')
				buf_putc(out, field.at[i]);
		buf_putc(out, '\n');
	}
}

bool lmtp_same_authors(struct span a, struct span b)
{
	struct buf of_a = { 0 }, of_b = { 0 };

	put_authors(a, &of_a);
	put_authors(b, &of_b);
	bool are_same = span_eq(buf_span(&of_a), buf_span(&of_b));

	buf_free(&of_a);
	buf_free(&of_b);
	return are_same;
}

size_t lmtp_header_bytes(struct span message)
{
	struct span rest = message, field;

	while (next_field(&rest, &field))
		continue;
	return message.bytes - rest.bytes;
}

static void find_author(struct sender_check *c)
{
	static const char prefix[] = "From:";
	const size_t prefix_bytes = sizeof(prefix) - 1;
	struct span rest = buf_span(c->o.text), field;

	while (next_field(&rest, &field)) {
		if (field.bytes <= prefix_bytes || memcmp(field.at, prefix, prefix_bytes) != 0)
			continue;
		c->from = field;
		c->author = sender_of_field(
			span_of(field.at + prefix_bytes, field.bytes - prefix_bytes));
		return;
	}
}

/* Account names may contain characters that are special in a header field. */
static char *quote_if_needed(const char *address)
{
	const char *at = strrchr(address, '@');

	if (at == NULL || mail_address_is_plain(address))
		return g_strdup(address);
	GString *quoted = g_string_new("\"");

	for (; address < at; address++)
		g_string_append_printf(quoted, "%s%c", strchr("\"\\", *address) != NULL ? "\\" : "",
				       *address);
	g_string_append_printf(quoted, "\"%s", at);
	return g_string_free(quoted, FALSE);
}

/* ---- the decision ---- */

static void finish_check(struct sender_check *c, bool is_allowed)
{
	struct span rest = buf_span(c->o.text), field;
	struct buf text = { 0 };

	if (!is_allowed) {
		log_info("replaced the sender of a Sieve script's message",
			 LOG_STR("account", c->o.account),
			 LOG_STR("sender", c->author == NULL ? "" : c->author));
		g_free(c->author);
		c->author = quote_if_needed(c->o.own_address);
		buf_printf(&text, "From: <%s>\r\n", c->author);
	}
	while (next_field(&rest, &field))
		if (!names_an_author(field) || (is_allowed && field.at == c->from.at))
			buf_put_span(&text, field);
	buf_put_span(&text, rest);
	buf_free(c->o.text);
	*c->o.text = text;
	c->o.done(c->o.data, c->author);
	g_strfreev(c->rivals);
	g_free(c->author);
	g_free(c);
}

static void on_rival(void *data, struct ask *a, const Tm__ReadFrame *f);

static void read_next_rival(struct sender_check *c, struct ask *a)
{
	const char *rival = c->rivals[c->rivals_read++];

	if (rival == NULL) {
		finish_check(c, true);
		return;
	}
	(void)ask_read(a, rival, TM__READ__WHAT_ACCOUNT_ROW);
	ask_send_read(a, on_rival, c);
}

static void on_rival(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	if (f->outcome == TM__OUTCOME__NO_ACCOUNT)
		read_next_rival(data, a);
	else
		finish_check(data, false);
}

static void on_assigned(void *data, struct ask *a, const Tm__ReadFrame *f)
{
	struct sender_check *c = data;

	if (f->outcome == TM__OUTCOME__DONE && f->metadata != NULL) {
		char **assigned = mail_addresses_parse(account_entry(f->metadata, ENTRY_ADDRESSES));

		c->rivals =
			sender_rivals(front_config(c->o.front), c->o.account, assigned, c->author);
		g_strfreev(assigned);
	}
	if (c->rivals == NULL)
		finish_check(c, false);
	else
		read_next_rival(c, a);
}

static void read_assigned(struct sender_check *c)
{
	static char entry[] = ENTRY_ADDRESSES;
	static char *entries[] = { entry };
	struct ask *a = ask_new(front_loop(c->o.front));
	Tm__ReadMetadata *what = ask_read(a, c->o.account, TM__READ__WHAT_METADATA)->metadata;

	what->entries = entries;
	what->n_entries = 1;
	ask_needs(a, FEATURE_METADATA);
	ask_send_read(a, on_assigned, c);
}

void lmtp_sender_check(const struct lmtp_sender_options *o)
{
	struct sender_check *c = g_new0(struct sender_check, 1);

	c->o = *o;
	find_author(c);
	if (c->author == NULL)
		finish_check(c, false);
	else if (g_ascii_strcasecmp(c->author, o->own_address) == 0 ||
		 g_ascii_strcasecmp(c->author, o->recipient) == 0)
		finish_check(c, true);
	else
		read_assigned(c);
}
