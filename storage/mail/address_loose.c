#include "storage/mail/address_loose.h"

static bool is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* What can stand in an address without quotes. */
static bool is_address_char(char c)
{
	unsigned char u = (unsigned char)c;

	return u > ' ' && u != 0x7f && strchr("()<>[]:;@\\,\"", c) == NULL;
}

/* At a '"' or '(': behind what closes it; NULL if nothing does. Comments nest. */
static const char *skip_enclosed(const char *at, const char *end)
{
	char open = *at, close = (char)(open == '(' ? ')' : open);
	size_t level = 1;

	for (at++; at < end; at++) {
		if (*at == '\\')
			at++;
		else if (*at == close && --level == 0)
			return at + 1;
		else if (*at == open)
			level++;
	}
	return NULL;
}

static bool opens(char c)
{
	return c == '"' || c == '(';
}

bool address_is_closed(struct span text, struct buf *out)
{
	const char *end = span_end(text);
	const char *from = text.at;
	bool closes[] = { true, true }; /* quotes, comments: those that follow may be closed */

	for (const char *at = text.at; at < end; at++) {
		bool *may = &closes[*at == '('];
		const char *behind = opens(*at) && *may ? skip_enclosed(at, end) : NULL;

		if (behind != NULL) {
			at = behind - 1;
		} else if (opens(*at)) {
			*may = false;
			buf_put(out, from, (size_t)(at - from));
			buf_putc(out, ' ');
			from = at + 1;
		}
	}
	if (from == text.at)
		return true;
	buf_put(out, from, (size_t)(end - from));
	return false;
}

struct span address_item(const char *at, const char *end)
{
	const char *start = at;

	while (at < end && *at != ',' && *at != ';') {
		const char *behind = opens(*at) ? skip_enclosed(at, end) : NULL;

		at = behind != NULL ? behind : at + 1;
	}
	return span_of(start, (size_t)(at - start));
}

void address_strip(struct span *mailbox, struct span *host)
{
	if (mailbox->bytes < 2 || host->bytes < 2 || *mailbox->at != '\'' ||
	    host->at[host->bytes - 1] != '\'')
		return;
	*mailbox = span_of(mailbox->at + 1, mailbox->bytes - 1);
	host->bytes--;
}

/* An '@' with something at both sides. */
static bool read_around(const char *sign, struct span item, struct loose_address *ret)
{
	const char *from = sign, *to = sign + 1, *end = span_end(item);

	while (from > item.at && is_address_char(from[-1]))
		from--;
	while (to < end && is_address_char(*to))
		to++;
	if (from == sign || to <= sign + 1)
		return false;
	ret->mailbox = span_of(from, (size_t)(sign - from));
	ret->host = span_of(sign + 1, (size_t)(to - sign - 1));
	address_strip(&ret->mailbox, &ret->host);
	ret->end = to;
	return true;
}

/* What stands before the address or its brackets, without the white space around it and without the
 * "mailto:" of a link. */
static struct span name_before(struct span item, const char *at)
{
	static const char link[] = "mailto:";
	size_t link_bytes = sizeof(link) - 1;
	struct span s = span_of(item.at, (size_t)(at - item.at));

	if (s.bytes >= link_bytes && span_is(span_of(at - link_bytes, link_bytes), link))
		s.bytes -= link_bytes;
	while (s.bytes != 0 && strchr(" \t\r\n<:[", s.at[s.bytes - 1]) != NULL)
		s.bytes--;
	while (s.bytes != 0 && (is_blank(*s.at) || *s.at == '>'))
		s = span_of(s.at + 1, s.bytes - 1);
	return s;
}

/* Behind the '>' that closes the brackets, if it comes before anything else of interest. */
static const char *close_angle(const char *at, const char *end)
{
	const char *from = at;

	while (at < end && strchr("<>@", *at) == NULL)
		at++;
	return at < end && *at == '>' ? at + 1 : from;
}

bool address_find(struct span item, bool angle, struct loose_address *ret)
{
	const char *end = span_end(item);
	const char *open = NULL; /* the '<' that is not closed yet */

	for (const char *at = item.at; at < end; at++) {
		const char *behind = *at == '(' && !ret->open ? skip_enclosed(at, end) : NULL;

		if (behind != NULL) {
			at = behind - 1;
		} else if (*at == '(') {
			ret->open = true; /* quotes can hold a '(' */
		} else if (*at == '<' || *at == '>') {
			open = *at == '<' ? at : NULL;
		} else if (*at == '@' && (open != NULL || !angle) && read_around(at, item, ret)) {
			ret->name = name_before(item, open != NULL ? open : ret->mailbox.at);
			if (open != NULL)
				ret->end = close_angle(ret->end, end);
			return true;
		}
	}
	return false;
}

bool address_has_angle(struct span item)
{
	struct loose_address unused = { .open = false };

	return address_find(item, true, &unused);
}
