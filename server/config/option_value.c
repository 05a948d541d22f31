/* option_value.c: between the text of one value and its place in struct config. */
#include "server/config/network.h"
#include "server/config/option.h"
#include "storage/base/err.h"
#include "storage/base/limits.h"

#include <arpa/inet.h>
#include <assert.h>

static int bad(struct buf *why, struct span text, const char *what)
{
	buf_putc(why, '"');
	buf_put_span(why, text);
	buf_puts(why, "\" ");
	buf_puts(why, what);
	return ERR_BAD_INPUT;
}

/* Leading digits; the rest is left in *text. False: none, or too many. */
static bool take_digits(struct span *text, uint64_t *ret)
{
	uint64_t v = 0;
	size_t n = 0;

	while (n < text->bytes && text->at[n] >= '0' && text->at[n] <= '9') {
		unsigned digit = (unsigned)(text->at[n] - '0');
		if (v > (UINT64_MAX - digit) / 10)
			return false;
		v = v * 10 + digit;
		n++;
	}
	*text = span_of(text->at + n, text->bytes - n);
	*ret = v;
	return n != 0;
}

static int take_quantity(const struct option *o, struct span text, uint64_t *to, struct buf *why)
{
	const char *fault = option_parse_quantity(o, text, to);

	return fault == NULL ? OK : bad(why, text, fault);
}

bool option_parse_bool(struct span text, bool *ret)
{
	if (span_is(text, "true") || span_is(text, "yes") || span_is(text, "on"))
		*ret = true;
	else if (span_is(text, "false") || span_is(text, "no") || span_is(text, "off"))
		*ret = false;
	else
		return false;
	return true;
}

static int take_bool(struct span text, bool plain, bool *to, struct buf *why)
{
	return plain && option_parse_bool(text, to) ? OK : bad(why, text, "is not true or false");
}

static int take_choice(const struct option *o, struct span text, uint64_t *to, struct buf *why)
{
	for (uint64_t i = 0; o->choices[i] != NULL; i++) {
		if (!span_is(text, o->choices[i]))
			continue;
		if (o->type == OPTION_CHOICE)
			*to = i;
		else
			*to |= (uint64_t)1 << i;
		return OK;
	}
	return bad(why, text, "is not one of the choices");
}

/* HOST:PORT, [HOST]:PORT, *:PORT */
static int parse_listen(struct span text, struct arena *a, struct config_listen *ret)
{
	const char *colon = text.bytes == 0 ? NULL : memrchr(text.at, ':', text.bytes);
	if (colon == NULL)
		return ERR_BAD_INPUT;

	struct span host = span_of(text.at, (size_t)(colon - text.at));
	struct span port = span_of(colon + 1, text.bytes - host.bytes - 1);
	uint64_t number;
	if (!take_digits(&port, &number) || port.bytes != 0 || number > UINT16_MAX)
		return ERR_BAD_INPUT;

	bool bracket = host.bytes > 2 && host.at[0] == '[' && host.at[host.bytes - 1] == ']';
	if (bracket)
		host = span_of(host.at + 1, host.bytes - 2);
	const char *address = span_is(host, "*") && !bracket ? "::" : arena_strdup(a, host);
	struct in6_addr parsed;
	int family = bracket || span_is(host, "*") ? AF_INET6 : AF_INET;
	if (inet_pton(family, address, &parsed) != 1)
		return ERR_BAD_INPUT;
	*ret = (struct config_listen){ address, (uint16_t)number };
	return OK;
}

static int take_listen(const struct option *o, struct span text, struct config *c, struct buf *why)
{
	struct config_listens *list = option_at(o, c);
	struct config_listen one;

	if (list->count >= o->max)
		return bad(why, text, "exceeds the maximum number of values");
	if (parse_listen(text, &c->arena, &one) < 0)
		return bad(why, text, "is not ADDRESS:PORT");
	if (list->at == NULL)
		list->at = arena_alloc(&c->arena, o->max * sizeof(*list->at));
	list->at[list->count++] = one;
	return OK;
}

static int check_string(const struct option *o, struct span text, struct buf *why)
{
	size_t prefix = o->prefix == NULL ? 0 : strlen(o->prefix);

	if (text.bytes <= prefix || (prefix > 0 && memcmp(text.at, o->prefix, prefix) != 0))
		return bad(why, text, "is not valid");
	for (size_t i = 0; o->characters != NULL && i < text.bytes; i++)
		if (strchr(o->characters, text.at[i]) == NULL)
			return bad(why, text, "has an invalid character");
	if (o->type == OPTION_STRING && o->max > 0 && text.bytes > o->max)
		return bad(why, text, "is too long");
	const char *flaw = o->flaw == NULL ? NULL : o->flaw(text);
	return flaw == NULL ? OK : bad(why, text, flaw);
}

static int take_string(const struct option *o, struct span text, bool plain, const char **to,
		       struct config *c, struct buf *why)
{
	if (text.bytes == 0 || (plain && (span_is(text, "~") || span_is(text, "null"))))
		return bad(why, text, "is empty");
	if (memchr(text.at, '\0', text.bytes) != NULL)
		return bad(why, span_str(""), "contains a NUL character");
	if (check_string(o, text, why) < 0)
		return ERR_BAD_INPUT;
	*to = arena_strdup(&c->arena, text);
	return OK;
}

static int take_strings(const struct option *o, struct span text, bool plain, struct config *c,
			struct buf *why)
{
	struct config_strings *list = option_at(o, c);
	struct network network;
	const char *one;

	if (o->type == OPTION_NETWORKS && network_parse(text, &network) < 0)
		return bad(why, text, "is not a network");
	if (list->count >= o->max)
		return bad(why, text, "exceeds the maximum number of values");
	if (take_string(o, text, plain, &one, c, why) < 0)
		return ERR_BAD_INPUT;
	if (list->at == NULL)
		list->at = arena_alloc(&c->arena, o->max * sizeof(*list->at));
	list->at[list->count++] = one;
	return OK;
}

int option_take(const struct option *o, struct span text, bool plain, struct config *c,
		struct buf *why)
{
	void *to = option_at(o, c);

	switch (o->type) {
	case OPTION_STRING: return take_string(o, text, plain, to, c, why);
	case OPTION_BOOL: return take_bool(text, plain, to, why);
	case OPTION_NUMBER:
		if (!plain)
			return bad(why, text, "is a quoted string, but must be a number");
		return take_quantity(o, text, to, why);
	case OPTION_SIZE:
	case OPTION_DURATION: return take_quantity(o, text, to, why);
	case OPTION_CHOICE:
	case OPTION_SET: return take_choice(o, text, to, why);
	case OPTION_NETWORKS:
	case OPTION_STRINGS: return take_strings(o, text, plain, c, why);
	case OPTION_LISTENS: return take_listen(o, text, c, why);
	case OPTION_CERTIFICATES: return bad(why, text, "is not a list of certificates");
	case OPTION_STORES: return bad(why, text, "is not a mapping of stores");
	}
	return ERR_BAD_INPUT;
}

/* ---- several values in one scalar ---- */

static bool is_separator(char c)
{
	return c == ',' || c == ';' || c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

/* Returns true if the separators `gap`, which `after` follows, end a value. */
static bool ends_value(const struct option *o, struct span gap, struct span after)
{
	if (!o->has_blanks || after.bytes == 0)
		return true;
	if (o->prefix != NULL)
		return after.bytes >= strlen(o->prefix) &&
		       memcmp(after.at, o->prefix, strlen(o->prefix)) == 0;
	for (size_t i = 0; i < gap.bytes; i++)
		if (gap.at[i] != ' ')
			return true;
	return false;
}

struct span option_next_value(const struct option *o, struct span *rest, bool is_item)
{
	const char *start = rest->at, *end = start + rest->bytes;
	bool is_literal = is_item && o->has_blanks;

	while (!is_literal && start < end && is_separator(*start))
		start++;
	const char *stop = is_literal ? end : start;

	while (stop < end) {
		const char *after = stop;

		while (after < end && is_separator(*after))
			after++;
		if (after > stop && ends_value(o, span_of(stop, (size_t)(after - stop)),
					       span_of(after, (size_t)(end - after))))
			break;
		stop = after > stop ? after : stop + 1;
	}
	*rest = span_of(stop, (size_t)(end - stop));
	return span_of(start, (size_t)(stop - start));
}

/* ---- printing ---- */

static void put_choices(const struct option *o, struct buf *out)
{
	for (size_t i = 0; o->choices[i] != NULL; i++) {
		if (i != 0)
			buf_puts(out, ", ");
		buf_puts(out, o->choices[i]);
	}
}

static void put_range(const struct option *o, const char *what, const char *units, struct buf *out)
{
	buf_printf(out, "a %s from ", what);
	option_put_quantity(o, o->min, out);
	buf_puts(out, " to ");
	option_put_quantity(o, o->max, out);
	buf_puts(out, units);
	if (o->zero_word != NULL)
		buf_printf(out, ", or %s", o->zero_word);
}

static void put_string_allowed(const struct option *o, struct buf *out)
{
	buf_puts(out, o->allowed != NULL      ? o->allowed
		      : o->characters == NULL ? "a string"
					      : "letters, digits and ");
	if (o->characters != NULL)
		buf_puts(out, o->characters + strspn(o->characters, LETTERS_AND_DIGITS));
	if (o->max > 0)
		buf_printf(out, ", at most %u bytes", (unsigned)o->max);
}

void option_put_allowed(const struct option *o, struct buf *out)
{
	switch (o->type) {
	case OPTION_STRING: put_string_allowed(o, out); return;
	case OPTION_STRINGS:
		buf_printf(out, "%s%s, or a list of at most %u",
			   o->allowed != NULL  ? o->allowed
			   : o->prefix == NULL ? "a string"
					       : o->prefix,
			   o->allowed != NULL ? "" : "...", (unsigned)o->max);
		return;
	case OPTION_NETWORKS:
		buf_printf(out, "ADDRESS/BITS or ADDRESS, or a list of at most %u",
			   (unsigned)o->max);
		return;
	case OPTION_BOOL: buf_puts(out, "true, false"); return;
	case OPTION_NUMBER: put_range(o, "number", "", out); return;
	case OPTION_SIZE: put_range(o, "size", " (units K, M, G, T)", out); return;
	case OPTION_DURATION: put_range(o, "duration", " (units ms, s, m, h, d)", out); return;
	case OPTION_CHOICE: put_choices(o, out); return;
	case OPTION_SET:
		buf_puts(out, "a list of ");
		put_choices(o, out);
		return;
	case OPTION_LISTENS:
		buf_puts(out, "ADDRESS:PORT, [IPV6]:PORT or *:PORT");
		buf_printf(out,
			   o->max == 1 ? ", or [] for none"
				       : ", or a list of at most %u; [] for none",
			   (unsigned)o->max);
		return;
	case OPTION_CERTIFICATES: buf_puts(out, "a list of {certificate: FILE, key: FILE}"); return;
	case OPTION_STORES:
		buf_puts(out, "a mapping of NAME: {url: URL, region: REGION, credentials: FILE, "
			      "ca: FILE, drain: false}");
		return;
	}
}

static void put_one_line(const char *text, struct buf *out)
{
	for (; *text != '\0'; text++)
		if (*text == '\n')
			buf_puts(out, "\\n");
		else
			buf_putc(out, *text);
}

static void put_set(const struct option *o, uint64_t bits, struct buf *out)
{
	const char *separator = "";

	buf_putc(out, '[');
	for (size_t i = 0; o->choices[i] != NULL; i++) {
		if ((bits >> i & 1) == 0)
			continue;
		buf_printf(out, "%s%s", separator, o->choices[i]);
		separator = ", ";
	}
	buf_putc(out, ']');
}

static void put_listens(const struct config_listens *list, struct buf *out)
{
	buf_putc(out, '[');
	for (size_t i = 0; i < list->count; i++) {
		bool v6 = strchr(list->at[i].address, ':') != NULL;
		buf_printf(out, v6 ? "%s\"[%s]:%u\"" : "%s\"%s:%u\"", i == 0 ? "" : ", ",
			   list->at[i].address, (unsigned)list->at[i].port);
	}
	buf_putc(out, ']');
}

static void put_strings(const struct config_strings *list, struct buf *out)
{
	buf_putc(out, '[');
	for (size_t i = 0; i < list->count; i++)
		buf_printf(out, "%s\"%s\"", i == 0 ? "" : ", ", list->at[i]);
	buf_putc(out, ']');
}

static void put_certificates(const struct config *c, struct buf *out)
{
	buf_putc(out, '[');
	for (size_t i = 0; i < c->tls.certificate_count; i++)
		buf_printf(out, "%s{certificate: \"%s\", key: \"%s\"}", i == 0 ? "" : ", ",
			   c->tls.certificates[i].certificate, c->tls.certificates[i].key);
	buf_putc(out, ']');
}

size_t option_bytes(const struct option *o)
{
	switch (o->type) {
	case OPTION_STRING: return sizeof(const char *);
	case OPTION_BOOL: return sizeof(bool);
	case OPTION_NUMBER:
	case OPTION_SIZE:
	case OPTION_DURATION:
	case OPTION_CHOICE:
	case OPTION_SET: return sizeof(uint64_t);
	case OPTION_NETWORKS:
	case OPTION_STRINGS: return sizeof(struct config_strings);
	case OPTION_LISTENS: return sizeof(struct config_listens);
	case OPTION_CERTIFICATES: return sizeof(((struct config *)0)->tls);
	case OPTION_STORES: return sizeof(struct config_store *) + sizeof(size_t);
	}
	return 0;
}

void option_put_value(const struct option *o, const struct config *c, struct buf *out)
{
	const void *at = option_at_const(o, c);

	switch (o->type) {
	case OPTION_STRING: {
		const char *text = *(const char *const *)at;
		put_one_line(text == NULL ? "" : text, out);
		return;
	}
	case OPTION_BOOL: buf_puts(out, *(const bool *)at ? "true" : "false"); return;
	case OPTION_NUMBER:
	case OPTION_SIZE:
	case OPTION_DURATION: option_put_quantity(o, *(const uint64_t *)at, out); return;
	case OPTION_CHOICE: buf_puts(out, o->choices[*(const uint64_t *)at]); return;
	case OPTION_SET: put_set(o, *(const uint64_t *)at, out); return;
	case OPTION_NETWORKS:
	case OPTION_STRINGS: put_strings(at, out); return;
	case OPTION_LISTENS: put_listens(at, out); return;
	case OPTION_CERTIFICATES: put_certificates(c, out); return;
	case OPTION_STORES: option_put_stores(c, out); return;
	}
}
