#include "storage/mail/ascii_domains.h"

#include "storage/base/idna.h"
#include "storage/mail/decode.h"

#include <glib.h>
#include <string.h>

enum { DOMAIN_MAX_BYTES = 1024 }; /* in UTF-8; no longer one has an ASCII spelling */

static bool has_domains(struct span field)
{
	static const char *const names[] = {
		"From",
		"Sender",
		"Reply-To",
		"To",
		"Cc",
		"Bcc",
		"Message-ID",
		"In-Reply-To",
		"References",
		"Return-Path",
		"Errors-To",
		"Mail-Followup-To",
		"Mail-Reply-To",
		"Return-Receipt-To",
		"Disposition-Notification-To",
	};
	static const char resent[] = "Resent-";
	const char *colon = memchr(field.at, ':', field.bytes);
	struct span name = span_of(field.at, colon == NULL ? 0 : (size_t)(colon - field.at));

	while (name.bytes > 0 && g_ascii_isspace(name.at[name.bytes - 1]))
		name.bytes--;
	if (name.bytes > strlen(resent) && span_is(span_of(name.at, strlen(resent)), resent))
		name = span_of(name.at + strlen(resent), name.bytes - strlen(resent));
	for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
		if (span_is(name, names[i]))
			return true;
	return false;
}

/* Appends the domain that starts at `at`, and returns its end. */
static const char *put_domain(struct buf *out, const char *at, const char *end)
{
	const char *stop = at;

	while (stop < end && ((unsigned char)*stop >= 0x80 || g_ascii_isalnum(*stop) ||
			      *stop == '-' || *stop == '_' || *stop == '.'))
		stop++;
	struct span domain = span_of(at, (size_t)(stop - at));
	char *text = domain.bytes > DOMAIN_MAX_BYTES ? NULL : g_strndup(at, domain.bytes);
	char *ascii = text == NULL ? NULL : idna_to_ascii(text);

	buf_put_span(out, ascii == NULL ? domain : span_str(ascii));
	g_free(ascii);
	g_free(text);
	return stop;
}

/* An "@" in a quoted string or in a comment does not start a domain. */
static void put_field(struct buf *out, struct span field)
{
	const char *at = field.at, *end = span_end(field);
	size_t open_comments = 0;
	bool is_quoted = false;

	while (at < end) {
		char c = *at++;

		buf_putc(out, c);
		if (c == '\\' && at < end)
			buf_putc(out, *at++);
		else if (c == '"' && open_comments == 0)
			is_quoted = !is_quoted;
		else if (c == '(' && !is_quoted)
			open_comments++;
		else if (c == ')' && open_comments > 0)
			open_comments--;
		else if (c == '@' && !is_quoted && open_comments == 0)
			at = put_domain(out, at, end);
	}
}

/* Pigeonhole writes the recipients of a notification as encoded words if a domain is international,
 * which makes them invalid. Appends such a field in ASCII, or returns false. */
static bool put_encoded_recipients(struct buf *out, struct span field)
{
	enum { NAME_BYTES = 3, VALUE_MAX_BYTES = 900 }; /* the result is one line */
	struct span name = span_of(field.at, MIN(field.bytes, NAME_BYTES));
	struct buf decoded = { 0 }, ascii = { 0 };

	if ((!span_is(name, "To:") && !span_is(name, "Cc:")) ||
	    memmem(field.at, field.bytes, "=?", 2) == NULL)
		return false;
	decode_header(span_of(field.at + name.bytes, field.bytes - name.bytes), &decoded);
	if (decoded.bytes > 0)
		put_field(&ascii, buf_span(&decoded));
	bool is_converted =
		ascii.bytes <= VALUE_MAX_BYTES && !span_eq(buf_span(&ascii), buf_span(&decoded));

	buf_putc(&ascii, '\0');
	const char *list = g_strstrip(ascii.at);

	for (const char *c = list; *c != '\0'; c++) /* only a list of bare addresses */
		is_converted = is_converted && g_ascii_isprint(*c) && strchr("<\"(:", *c) == NULL;
	if (is_converted)
		buf_printf(out, "%.*s %s\r\n", (int)name.bytes, name.at, list);
	buf_free(&decoded);
	buf_free(&ascii);
	return is_converted;
}

void mail_put_ascii_domains(struct buf *out, struct span message)
{
	const char *at = message.at, *end = span_end(message);

	while (at < end && *at != '\r' && *at != '\n') {
		const char *next = at;

		do {
			const char *feed = memchr(next, '\n', (size_t)(end - next));

			next = feed == NULL ? end : feed + 1;
		} while (next < end && (*next == ' ' || *next == '\t'));
		struct span field = span_of(at, (size_t)(next - at));

		if (!has_domains(field))
			buf_put_span(out, field);
		else if (!put_encoded_recipients(out, field))
			put_field(out, field);
		at = next;
	}
	buf_put_span(out, span_of(at, (size_t)(end - at)));
}
