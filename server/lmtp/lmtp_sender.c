/* lmtp_sender.c
 *
 *	lmtp_sender_check() -> on_verdict() -> finish_check()
 *
 * The usual author is the address that received the message, which needs no read. */
#include "server/lmtp/lmtp_sender.h"

#include "server/addresses/sender_check.h"
#include "server/addresses/sender_rule.h"
#include "server/auth/account_name.h"
#include "server/auth/mail_name.h"
#include "storage/base/logfmt.h"

#include <glib.h>
#include <string.h>

struct author_check {
	struct lmtp_sender_options o;
	struct span from; /* the first From field in o.text; empty if there is none */
	char *author;     /* the address in that field; NULL if the field is malformed */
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

static char *find_author(struct span rest, struct span *ret_field)
{
	static const char prefix[] = "From:";
	const size_t prefix_bytes = sizeof(prefix) - 1;
	struct span field;

	while (next_field(&rest, &field)) {
		if (field.bytes <= prefix_bytes || memcmp(field.at, prefix, prefix_bytes) != 0)
			continue;
		*ret_field = field;
		return sender_of_field(
			span_of(field.at + prefix_bytes, field.bytes - prefix_bytes));
	}
	return NULL;
}

char *lmtp_author_of(struct span message)
{
	struct span field;

	return find_author(message, &field);
}

char *lmtp_quote_address(const char *address)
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

static void finish_check(struct author_check *c, bool is_allowed)
{
	struct span rest = buf_span(c->o.text), field;
	struct buf text = { 0 };

	if (!is_allowed) {
		log_info("replaced the sender of a Sieve script's message",
			 LOG_STR("account", c->o.account),
			 LOG_STR("sender", c->author == NULL ? "" : c->author));
		g_free(c->author);
		c->author = lmtp_quote_address(c->o.own_address);
		buf_printf(&text, "From: <%s>\r\n", c->author);
	}
	while (next_field(&rest, &field))
		if (!names_an_author(field) || (is_allowed && field.at == c->from.at))
			buf_put_span(&text, field);
	buf_put_span(&text, rest);
	buf_free(c->o.text);
	*c->o.text = text;
	c->o.done(c->o.data, c->author);
	g_free(c->author);
	g_free(c);
}

static void on_verdict(void *data, enum sender_verdict verdict)
{
	finish_check(data, verdict == SENDER_ALLOWED);
}

/* Pigeonhole may respell an address that is not plain, so the comparison would prove nothing. */
static bool is_operators_choice(const struct author_check *c)
{
	return c->o.only_author != NULL && mail_address_is_plain(c->o.only_author) &&
	       !account_name_same(c->author, c->o.only_author);
}

void lmtp_sender_check(const struct lmtp_sender_options *o)
{
	struct author_check *c = g_new0(struct author_check, 1);

	c->o = *o;
	c->author = find_author(buf_span(o->text), &c->from);
	if (c->author == NULL)
		finish_check(c, false);
	else if (is_operators_choice(c) || g_ascii_strcasecmp(c->author, o->own_address) == 0 ||
		 (o->recipient != NULL && g_ascii_strcasecmp(c->author, o->recipient) == 0))
		finish_check(c, true);
	else
		(void)sender_check_start_key(o->front, o->account, c->author, on_verdict, c);
}
