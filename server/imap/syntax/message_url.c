#include "server/imap/syntax/message_url.h"

#include "server/imap/syntax/grammar.h"
#include "server/imap/syntax/grammar_query.h"

#include <glib.h>

/* Where `word` stands in `in`, in any case; NULL: nowhere. */
static const char *find(struct span in, const char *word)
{
	size_t bytes = strlen(word);

	for (size_t i = 0; i + bytes <= in.bytes; i++)
		if (span_eq_nocase(span_of(in.at + i, bytes), span_str(word)))
			return in.at + i;
	return NULL;
}

/* Cut `in` before `word`; *ret is what stands behind it. False: it is not there. */
static bool cut(struct span *in, const char *word, struct span *ret)
{
	const char *at = find(*in, word);

	if (at == NULL)
		return false;
	const char *behind = at + strlen(word);

	*ret = span_of(behind, (size_t)(in->at + in->bytes - behind));
	in->bytes = (size_t)(at - in->at);
	return true;
}

/* "%41" is "A". False: a "%" without two digits, or a control character. */
static bool unescape(struct span in, struct arena *a, struct span *ret)
{
	char *out = arena_alloc(a, in.bytes + 1);
	size_t n = 0;

	for (size_t i = 0; i < in.bytes; i++) {
		unsigned char ch = (unsigned char)in.at[i];

		if (ch == '%') {
			int hi = i + 2 < in.bytes ? g_ascii_xdigit_value(in.at[i + 1]) : -1;
			int lo = i + 2 < in.bytes ? g_ascii_xdigit_value(in.at[i + 2]) : -1;

			if (hi < 0 || lo < 0)
				return false;
			ch = (unsigned char)(hi * 16 + lo);
			i += 2;
		}
		if (ch < ' ' || ch == 0x7f)
			return false;
		out[n++] = (char)ch;
	}
	*ret = span_of(out, n);
	return true;
}

static bool number(struct span text, uint32_t *ret)
{
	char digits[16];

	if (text.bytes == 0 || text.bytes >= sizeof(digits))
		return false;
	memcpy(digits, text.at, text.bytes);
	digits[text.bytes] = '\r'; /* at the very end it might go on */

	struct cursor c = cursor_of(span_of(digits, text.bytes + 1));

	return lex_nz_number(&c, ret) == PARSE_OK && c.at + 1 == c.end;
}

/* As FETCH has it: BODY.PEEK[section]<offset.length>. */
static bool take_part(struct span section, struct span partial, struct arena *a,
		      struct message_url *ret)
{
	struct span plain = { NULL, 0 }, length = { NULL, 0 };
	struct buf item = { 0 };

	if (!unescape(section, a, &plain) || memchr(partial.at, '%', partial.bytes) != NULL)
		return false;
	buf_puts(&item, "BODY.PEEK[");
	buf_put_span(&item, plain);
	buf_putc(&item, ']');
	if (partial.bytes > 0) {
		bool has_length = cut(&partial, ".", &length);

		buf_putc(&item, '<');
		buf_put_span(&item, partial);
		buf_putc(&item, '.');
		if (has_length)
			buf_put_span(&item, length);
		else
			buf_put_u64(&item, UINT32_MAX);
		buf_putc(&item, '>');
	}
	buf_putc(&item, '\r');

	struct cursor c = cursor_of(arena_copy(a, buf_span(&item)));

	buf_free(&item);
	return fetch_items_parse(&c, a, &ret->items) == PARSE_OK && c.at + 1 == c.end &&
	       ret->items.part_count == 1;
}

static bool take_mailbox_of(struct span path, unsigned names, struct arena *a,
			    struct message_url *ret)
{
	const struct cursor c = { .dialect = { .utf8 = true, .names = names } };
	struct span validity = { NULL, 0 }, name = { NULL, 0 };

	if (path.bytes > 0 && path.at[0] == '/')
		path = span_of(path.at + 1, path.bytes - 1);
	if (cut(&path, ";UIDVALIDITY=", &validity) && !number(validity, &ret->uidvalidity))
		return false;
	if (path.bytes == 0)
		return true;
	if (!unescape(path, a, &name))
		return false;
	take_name(&c, name, a, &ret->mailbox);
	return ret->mailbox.fault == MAILBOX_NAME_GOOD;
}

bool message_url_parse(struct span url, unsigned names, struct arena *a, struct message_url *ret)
{
	struct span uid = { NULL, 0 }, section = span_str(""), partial = span_str("");

	*ret = (struct message_url){ 0 };
	/* Another server, or another scheme: "imap://host/...", "//host/...". */
	if (find(url, "://") != NULL || (url.bytes > 1 && url.at[0] == '/' && url.at[1] == '/'))
		return false;
	if (!cut(&url, "/;UID=", &uid)) {
		if (!cut(&url, ";UID=", &uid) || url.bytes != 0)
			return false; /* without "/" only as the whole path */
	}
	(void)cut(&uid, "/;PARTIAL=", &partial);
	(void)cut(&uid, "/;SECTION=", &section);
	return number(uid, &ret->uid) && take_part(section, partial, a, ret) &&
	       take_mailbox_of(url, names, a, ret);
}
