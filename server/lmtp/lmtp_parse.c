#include "server/lmtp/lmtp_parse.h"

#include "storage/base/limits.h"

#include <glib.h>

/* ---- words ---- */

static struct span rest_of(struct span s, size_t n)
{
	return span_of(s.at + n, s.bytes - n);
}

/* Up to the next blank; the blanks behind it go, too. */
static struct span take_word(struct span *s)
{
	size_t n = 0;

	while (n < s->bytes && s->at[n] != ' ')
		n++;
	struct span word = span_of(s->at, n);
	while (n < s->bytes && s->at[n] == ' ')
		n++;
	*s = rest_of(*s, n);
	return word;
}

static bool take_number(struct span s, uint64_t *ret)
{
	uint64_t v = 0;

	if (s.bytes == 0 || s.bytes > 19)
		return false;
	for (size_t i = 0; i < s.bytes; i++) {
		if (s.at[i] < '0' || s.at[i] > '9')
			return false;
		v = v * 10 + (unsigned)(s.at[i] - '0');
	}
	*ret = v;
	return true;
}

static bool is_control(char c)
{
	return (unsigned char)c < 0x20 || c == 0x7f;
}

/* ---- addresses ---- */

static bool is_atom_char(char c, const char *specials)
{
	unsigned char u = (unsigned char)c;

	return u > ' ' && u != 0x7f && strchr(specials, c) == NULL;
}

/* A quoted string at the beginning of `s`, both quotes included; 0: it has no end. */
static size_t quoted_length(struct span s)
{
	size_t i = 1;

	while (i < s.bytes && s.at[i] != '"') {
		if (s.at[i] == '\\')
			i++;
		if (i >= s.bytes || is_control(s.at[i]))
			return 0;
		i++;
	}
	return i < s.bytes ? i + 1 : 0;
}

/* How long the local part at the beginning of `s` is; 0: there is none. */
static size_t local_length(struct span s)
{
	size_t i = 0;

	if (s.bytes > 0 && s.at[0] == '"')
		return quoted_length(s);
	while (i < s.bytes && is_atom_char(s.at[i], "()<>[]:;@\\,\""))
		i++;
	return i;
}

static size_t domain_length(struct span s)
{
	size_t i = 0;

	while (i < s.bytes && is_atom_char(s.at[i], "()<>;@\\,\""))
		i++;
	return i;
}

/* "@a,@b:" in front of an address: obsolete, taken and ignored (RFC 5321, appendix C). */
static bool skip_route(struct span *s)
{
	while (s->bytes > 0 && s->at[0] == '@') {
		size_t n = 1;
		while (n < s->bytes && s->at[n] != ',' && s->at[n] != ':' && s->at[n] != '>' &&
		       !is_control(s->at[n]))
			n++;
		if (n >= s->bytes || s->at[n] == '>' || is_control(s->at[n]))
			return false;
		bool end = s->at[n] == ':';
		*s = rest_of(*s, n + 1);
		if (end)
			return true;
	}
	return true;
}

/* "<" address ">"; what follows is left in *s. */
static bool take_path(struct span *s, struct lmtp_address *ret)
{
	struct span in;

	if (s->bytes == 0 || s->at[0] != '<')
		return false;
	in = rest_of(*s, 1);
	if (!skip_route(&in))
		return false;
	const char *begin = in.at;
	size_t n = local_length(in);
	ret->local = span_of(begin, n);
	ret->domain = span_of(begin, 0);
	in = rest_of(in, n);
	if (n != 0 && in.bytes > 0 && in.at[0] == '@') {
		size_t d = domain_length(rest_of(in, 1));
		if (d == 0)
			return false;
		ret->domain = span_of(in.at + 1, d);
		in = rest_of(in, d + 1);
	}
	if (in.bytes == 0 || in.at[0] != '>')
		return false;
	ret->whole = span_of(begin, (size_t)(in.at - begin));
	*s = rest_of(in, 1);
	return ret->whole.bytes <= LMTP_ADDRESS_MAX_BYTES;
}

void lmtp_put_local(struct buf *out, const struct lmtp_address *a)
{
	struct span s = a->local;
	bool quoted = s.bytes >= 2 && s.at[0] == '"';

	for (size_t i = quoted ? 1 : 0; i < s.bytes - (quoted ? 1 : 0); i++) {
		if (quoted && s.at[i] == '\\' && i + 2 < s.bytes)
			i++;
		buf_putc(out, s.at[i]);
	}
}

/* ---- commands ---- */

static void parse_name(struct span args, struct lmtp_command *c)
{
	c->name = take_word(&args);
	if (c->name.bytes == 0 || c->name.bytes > 255 || args.bytes != 0)
		c->fault = LMTP_BAD_SYNTAX;
	for (size_t i = 0; i < c->name.bytes; i++)
		if (is_control(c->name.at[i]) || strchr("()<>\"\\,;@", c->name.at[i]) != NULL)
			c->fault = LMTP_BAD_SYNTAX;
}

static bool take_size(struct span value, struct lmtp_command *c)
{
	c->has_size = take_number(value, &c->size);
	return c->has_size;
}

/* BINARYMIME is not offered. */
static bool take_body_type(struct span value, struct lmtp_command *c)
{
	(void)c;
	return span_is(value, "7BIT") || span_is(value, "8BITMIME");
}

static bool take_smtputf8(struct span value, struct lmtp_command *c)
{
	c->utf8 = true;
	return value.at == NULL;
}

/* Tidemark sends no notifications, so the values do not matter. */
static bool take_dsn_request(struct span value, struct lmtp_command *c)
{
	c->needs_dsn = true;
	return value.bytes > 0;
}

/* The value comes from the remote sender. An unusable one is ignored later instead of being refused
 * here, because the MTA would bounce a message that it has already accepted. */
static bool take_orcpt(struct span value, struct lmtp_command *c)
{
	c->original = value;
	return value.bytes > 0;
}

/* take() returns false for an invalid value. Without "=", value.at is NULL. */
static const struct {
	enum lmtp_verb verb;
	const char *key;
	bool (*take)(struct span value, struct lmtp_command *c);
} parameters[] = {
	{ LMTP_MAIL, "SIZE", take_size },         { LMTP_MAIL, "BODY", take_body_type },
	{ LMTP_MAIL, "SMTPUTF8", take_smtputf8 }, { LMTP_MAIL, "RET", take_dsn_request },
	{ LMTP_MAIL, "ENVID", take_dsn_request }, { LMTP_RCPT, "NOTIFY", take_dsn_request },
	{ LMTP_RCPT, "ORCPT", take_orcpt },
};

/* One KEY or KEY=VALUE of MAIL or RCPT; `seen` has a bit for each that came. */
static enum lmtp_fault take_parameter(struct span word, unsigned *seen, struct lmtp_command *c)
{
	const char *eq = memchr(word.at, '=', word.bytes);
	struct span key = span_of(word.at, eq == NULL ? word.bytes : (size_t)(eq - word.at));
	struct span value = eq == NULL ? (struct span){ 0 } : rest_of(word, key.bytes + 1);

	for (unsigned i = 0; i < sizeof(parameters) / sizeof(parameters[0]); i++) {
		if (parameters[i].verb != c->verb || !span_is(key, parameters[i].key))
			continue;
		if ((*seen & (1u << i)) != 0)
			return LMTP_BAD_PARAMETER;
		*seen |= 1u << i;
		return parameters[i].take(value, c) ? LMTP_FINE : LMTP_BAD_PARAMETER;
	}
	return LMTP_UNKNOWN_PARAMETER;
}

/* FROM:<address> SP parameters, TO:<address>. A blank after the colon is common and harmless. */
static void parse_path(struct span args, const char *word, struct lmtp_command *c)
{
	size_t n = strlen(word);
	unsigned seen = 0;

	if (args.bytes < n || !span_is(span_of(args.at, n), word)) {
		c->fault = LMTP_BAD_SYNTAX;
		return;
	}
	args = rest_of(args, n);
	while (args.bytes > 0 && args.at[0] == ' ')
		args = rest_of(args, 1);
	if (!take_path(&args, &c->address) || (args.bytes > 0 && args.at[0] != ' ')) {
		c->address = (struct lmtp_address){ 0 };
		c->fault = LMTP_BAD_ADDRESS;
		return;
	}
	while (args.bytes > 0 && args.at[0] == ' ')
		args = rest_of(args, 1);
	while (args.bytes > 0 && c->fault == LMTP_FINE)
		c->fault = take_parameter(take_word(&args), &seen, c);
	if (c->fault == LMTP_FINE && c->verb == LMTP_RCPT && c->address.whole.bytes == 0)
		c->fault = LMTP_BAD_ADDRESS;
}

static void parse_bdat(struct span args, struct lmtp_command *c)
{
	struct span count = take_word(&args);
	struct span last = take_word(&args);

	c->last = span_is(last, "LAST");
	if (!take_number(count, &c->size) || (last.bytes != 0 && !c->last) || args.bytes != 0)
		c->fault = LMTP_BAD_SYNTAX;
}

static void take_attribute(struct span word, struct lmtp_command *c)
{
	static const char *const others[] = { "PORT", "PROTO", "HELO", "IDENT", "SOURCE" };
	const char *eq = memchr(word.at, '=', word.bytes);
	struct span key = span_of(word.at, eq == NULL ? 0 : (size_t)(eq - word.at));
	struct span value = eq == NULL ? key : rest_of(word, key.bytes + 1);
	bool known = span_is(key, "NAME") || span_is(key, "ADDR");

	for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
		known |= span_is(key, others[i]);
	if (!known)
		c->fault = LMTP_BAD_PARAMETER;
	if (span_is(value, "[UNAVAILABLE]") || span_is(value, "[TEMPUNAVAIL]"))
		value = span_of(value.at, 0);
	if (span_is(key, "NAME"))
		c->client_name = value;
	else if (span_is(key, "ADDR"))
		c->client_address = value;
	else if (span_is(key, "IDENT"))
		c->ident = value;
}

static void parse_xforward(struct span args, struct lmtp_command *c)
{
	if (args.bytes == 0)
		c->fault = LMTP_BAD_SYNTAX;
	while (args.bytes > 0 && c->fault == LMTP_FINE)
		take_attribute(take_word(&args), c);
}

/* Small letters are none: what a client has not encoded may have them behind a "+". */
static int xtext_digit(char c)
{
	return c >= '0' && c <= '9' ? c - '0' : c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

void lmtp_put_xtext(struct buf *out, struct span s)
{
	for (size_t i = 0; i < s.bytes; i++) {
		int high = s.at[i] == '+' && i + 2 < s.bytes ? xtext_digit(s.at[i + 1]) : -1;
		int low = high < 0 ? -1 : xtext_digit(s.at[i + 2]);

		buf_putc(out, low < 0 ? s.at[i] : (char)(high * 16 + low));
		i += low < 0 ? 0 : 2;
	}
}

static const struct {
	const char *word;
	enum lmtp_verb verb;
	bool arguments; /* may have them */
} verbs[] = {
	{ "LHLO", LMTP_LHLO, true },         { "MAIL", LMTP_MAIL, true },
	{ "RCPT", LMTP_RCPT, true },         { "DATA", LMTP_DATA, false },
	{ "BDAT", LMTP_BDAT, true },         { "RSET", LMTP_RSET, false },
	{ "NOOP", LMTP_NOOP, true },         { "VRFY", LMTP_VRFY, true },
	{ "QUIT", LMTP_QUIT, false },        { "STARTTLS", LMTP_STARTTLS, false },
	{ "HELO", LMTP_HELO, true },         { "EHLO", LMTP_HELO, true },
	{ "XFORWARD", LMTP_XFORWARD, true },
};

static bool has_control(struct span s)
{
	for (size_t i = 0; i < s.bytes; i++)
		if (is_control(s.at[i]) && s.at[i] != '\t')
			return true;
	return false;
}

/* Appends `s` with each "\x{HEX}" replaced by its character. */
static void put_unitext(struct buf *out, struct span s)
{
	while (s.bytes > 0) {
		bool is_escape = s.bytes > 3 && memcmp(s.at, "\\x{", 3) == 0;
		gunichar point = 0;
		size_t n = 3;
		char utf8[6];

		while (is_escape && n < s.bytes && n < 9 && g_ascii_isxdigit(s.at[n]))
			point = point * 16 + (gunichar)g_ascii_xdigit_value(s.at[n++]);
		is_escape = is_escape && n < s.bytes && s.at[n] == '}';
		if (is_escape)
			buf_put(out, utf8, (size_t)g_unichar_to_utf8(point, utf8));
		else
			buf_putc(out, s.at[0]);
		s = rest_of(s, is_escape ? n + 1 : 1);
	}
}

void lmtp_put_original(struct buf *out, struct span value)
{
	const char *end = value.bytes == 0 ? NULL : memchr(value.at, ';', value.bytes);
	struct buf text = { 0 };

	if (end == NULL)
		return;
	struct span type = span_of(value.at, (size_t)(end - value.at));

	if (span_is(type, "rfc822"))
		lmtp_put_xtext(&text, rest_of(value, type.bytes + 1));
	else if (span_is(type, "utf-8"))
		put_unitext(&text, rest_of(value, type.bytes + 1));
	if (text.bytes > 0 && text.bytes <= LMTP_ADDRESS_MAX_BYTES &&
	    !has_control(buf_span(&text)) && g_utf8_validate(text.at, (gssize)text.bytes, NULL))
		buf_put_span(out, buf_span(&text));
	buf_free(&text);
}

void lmtp_parse_command(struct span line, struct lmtp_command *ret)
{
	struct lmtp_command c = { .verb = LMTP_UNKNOWN };
	struct span args = line;
	struct span word = take_word(&args);

	while (args.bytes > 0 && args.at[args.bytes - 1] == ' ')
		args.bytes--;
	for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
		if (!span_is(word, verbs[i].word))
			continue;
		c.verb = verbs[i].verb;
		if (args.bytes != 0 && !verbs[i].arguments)
			c.fault = LMTP_BAD_SYNTAX;
	}
	if (has_control(line))
		c.fault = LMTP_BAD_SYNTAX;
	else if (c.verb == LMTP_LHLO)
		parse_name(args, &c);
	else if (c.verb == LMTP_MAIL)
		parse_path(args, "FROM:", &c);
	else if (c.verb == LMTP_RCPT)
		parse_path(args, "TO:", &c);
	else if (c.verb == LMTP_BDAT)
		parse_bdat(args, &c);
	else if (c.verb == LMTP_XFORWARD)
		parse_xforward(args, &c);
	*ret = c;
}

/* ---- the message behind DATA ---- */

void lmtp_put_text(struct buf *out, struct span in)
{
	size_t before = out->bytes;

	buf_put_span(out, in);
	char *at = out->at == NULL ? NULL : out->at + before;
	char *end = at == NULL ? NULL : out->at + out->bytes;
	while (at != NULL && (at = memchr(at, '\0', (size_t)(end - at))) != NULL)
		*at++ = (char)0x80;
}

/* Everything up to the next CR is text. Returns how much that is. */
static size_t feed_text(struct span in, struct buf *out)
{
	const char *cr = memchr(in.at, '\r', in.bytes);
	size_t n = cr == NULL ? in.bytes : (size_t)(cr - in.at);

	lmtp_put_text(out, span_of(in.at, n));
	return n;
}

size_t lmtp_data_feed(struct lmtp_data *d, struct span in, struct buf *out, bool *end)
{
	size_t i = 0;

	*end = false;
	while (i < in.bytes) {
		char c = in.at[i];
		switch (d->state) {
		case LMTP_AT_LINE:
			d->state = c == '.' ? LMTP_AT_DOT : LMTP_IN_TEXT;
			i += c == '.' ? 1 : 0;
			break;
		case LMTP_AT_DOT: /* the dot is dropped, or the end */
			d->state = c == '\r' ? LMTP_AT_DOT_CR : LMTP_IN_TEXT;
			i += c == '\r' ? 1 : 0;
			break;
		case LMTP_AT_DOT_CR:
			if (c == '\n') {
				*end = true;
				return i + 1;
			}
			buf_putc(out, '\r');
			d->state = c == '\r' ? LMTP_AT_CR : LMTP_IN_TEXT;
			i += c == '\r' ? 1 : 0;
			break;
		case LMTP_IN_TEXT:
			i += feed_text(rest_of(in, i), out);
			if (i < in.bytes) {
				d->state = LMTP_AT_CR;
				i++;
			}
			break;
		case LMTP_AT_CR:
			buf_putc(out, '\r');
			if (c == '\n') {
				buf_putc(out, '\n');
				d->state = LMTP_AT_LINE;
			} else {
				d->state = c == '\r' ? LMTP_AT_CR : LMTP_IN_TEXT;
			}
			i += c == '\n' || c == '\r' ? 1 : 0;
			break;
		}
	}
	return i;
}
