#include "server/mta/mta_parse.h"

#include <arpa/inet.h>
#include <assert.h>
#include <glib.h>
#include <string.h>

enum { NUMBER_MAX_DIGITS = 18, LENGTH_MAX_DIGITS = 6 };

/* Returns the text before the first `separator`, or all of it, and removes both from *rest. */
static struct span next_field(struct span *rest, char separator)
{
	const char *end = rest->bytes == 0 ? NULL : memchr(rest->at, separator, rest->bytes);
	struct span field = span_of(rest->at, end == NULL ? rest->bytes : (size_t)(end - rest->at));
	size_t used = field.bytes + (end != NULL);

	assert(used <= rest->bytes);
	if (used > 0)
		*rest = span_of(rest->at + used, rest->bytes - used);
	return field;
}

static bool parse_decimal(struct span text, uint64_t *ret)
{
	uint64_t number = 0;

	if (text.bytes == 0 || text.bytes > NUMBER_MAX_DIGITS)
		return false;
	for (size_t i = 0; i < text.bytes; i++) {
		if (!g_ascii_isdigit(text.at[i]))
			return false;
		number = number * 10 + (unsigned)(text.at[i] - '0');
	}
	*ret = number;
	return true;
}

/* ---- SASL ---- */

/* resp= is the last parameter by definition: an SMTP client must not be able to append a rip= of
 * its own to it. Exim sends an empty resp= if the client has given no initial response. */
static void parse_auth_parameters(struct span rest, struct mta_sasl_request *r)
{
	while (rest.bytes > 0) {
		struct span value = next_field(&rest, '\t');
		struct span name = next_field(&value, '=');

		if (span_is(name, "rip"))
			r->address = value;
		if (!span_is(name, "resp"))
			continue;
		if (value.bytes > 0)
			r->response = value;
		return;
	}
}

bool mta_parse_sasl(struct span line, struct mta_sasl_request *ret)
{
	struct span verb = next_field(&line, '\t');
	struct mta_sasl_request r = { 0 };
	uint64_t number;

	if (!parse_decimal(next_field(&line, '\t'), &number) || number > UINT32_MAX)
		return false;
	r.id = (uint32_t)number;
	if (span_is(verb, "VERSION") && number == 1) {
		r.verb = MTA_SASL_VERSION;
	} else if (span_is(verb, "CPID")) {
		r.verb = MTA_SASL_CPID;
	} else if (span_is(verb, "AUTH") && line.bytes > 0) {
		r.verb = MTA_SASL_AUTH;
		r.mechanism = next_field(&line, '\t');
		parse_auth_parameters(line, &r);
	} else if (span_is(verb, "CONT")) {
		r.verb = MTA_SASL_CONT;
		r.response = next_field(&line, '\t');
	} else {
		return false;
	}
	*ret = r;
	return true;
}

/* ---- lookups ---- */

enum mta_parsed mta_parse_lookup(struct span in, struct mta_lookup_request *ret, size_t *ret_used)
{
	size_t digits = 0;
	uint64_t length;

	while (digits < in.bytes && digits <= LENGTH_MAX_DIGITS && g_ascii_isdigit(in.at[digits]))
		digits++;
	if (digits > LENGTH_MAX_DIGITS)
		return MTA_MALFORMED;
	if (digits == in.bytes)
		return MTA_INCOMPLETE;
	if (in.at[digits] != ':' || !parse_decimal(span_of(in.at, digits), &length) ||
	    length > MTA_LOOKUP_MAX_BYTES)
		return MTA_MALFORMED;
	size_t comma = digits + 1 + (size_t)length;

	if (in.bytes <= comma)
		return MTA_INCOMPLETE;
	if (in.at[comma] != ',')
		return MTA_MALFORMED;
	ret->key = span_of(in.at + digits + 1, (size_t)length);
	ret->map = next_field(&ret->key, ' ');
	*ret_used = comma + 1;
	return MTA_COMPLETE;
}

/* ---- policy ---- */

/* Postfix's instance begins with the process id of smtpd, in hexadecimal. */
static void take_instance(struct span value, struct mta_policy_request *r)
{
	r->instance = value;
	r->process = 0;
	for (size_t i = 0; i < value.bytes && g_ascii_isxdigit(value.at[i]); i++)
		r->process = r->process << 4 | (uint32_t)g_ascii_xdigit_value(value.at[i]);
}

static void take_policy_attribute(struct span value, struct mta_policy_request *r)
{
	struct span name = next_field(&value, '=');
	uint64_t number;

	if (span_is(name, "policy_context") && span_is(value, "destinations"))
		r->has_forward_addresses = true;
	else if (span_is(name, "policy_context"))
		r->context = value;
	else if (span_is(name, "sasl_username"))
		r->login = value;
	else if (span_is(name, "sender"))
		r->sender = value;
	else if (span_is(name, "recipient"))
		r->recipient = value;
	else if (span_is(name, "protocol_state"))
		r->state = value;
	else if (span_is(name, "client_address"))
		r->client_address = value;
	else if (span_is(name, "instance"))
		take_instance(value, r);
	else if (span_is(name, "process") && parse_decimal(value, &number))
		r->process = (uint32_t)number;
	else if (span_is(name, "recipient_count"))
		(void)parse_decimal(value, &r->recipient_count);
	else if (span_is(name, "size"))
		(void)parse_decimal(value, &r->size);
}

enum mta_parsed mta_parse_policy(struct span in, struct mta_policy_request *ret, size_t *ret_used)
{
	struct span rest = span_of(in.at, MIN(in.bytes, (size_t)MTA_POLICY_MAX_BYTES));
	struct mta_policy_request r = { 0 };

	while (rest.bytes > 0 && memchr(rest.at, '\n', rest.bytes) != NULL) {
		struct span line = next_field(&rest, '\n');

		if (line.bytes > 0 && line.at[line.bytes - 1] == '\r')
			line.bytes--;
		if (line.bytes == 0) {
			*ret = r;
			*ret_used = (size_t)(rest.at - in.at);
			return MTA_COMPLETE;
		}
		if (memchr(line.at, '=', line.bytes) == NULL ||
		    memchr(line.at, '\0', line.bytes) != NULL)
			return MTA_MALFORMED;
		take_policy_attribute(line, &r);
	}
	return in.bytes >= MTA_POLICY_MAX_BYTES ? MTA_MALFORMED : MTA_INCOMPLETE;
}

/* ---- addresses ---- */

void mta_parse_client_address(struct span given, char ret[static INET6_ADDRSTRLEN])
{
	char *text = g_strndup(given.bytes == 0 ? "" : given.at, given.bytes);
	int family = strchr(text, ':') == NULL ? AF_INET : AF_INET6;
	struct in6_addr binary;

	text[strcspn(text, "%")] = '\0'; /* an IPv6 zone */
	if (inet_pton(family, text, &binary) != 1 ||
	    inet_ntop(family, &binary, ret, INET6_ADDRSTRLEN) == NULL)
		g_strlcpy(ret, "unknown", INET6_ADDRSTRLEN);
	g_free(text);
}

struct span mta_split_address(struct span address, struct buf *local)
{
	const char *at = address.bytes == 0 ? NULL : memrchr(address.at, '@', address.bytes);
	size_t end = at == NULL ? address.bytes : (size_t)(at - address.at);

	if (end >= 2 && address.at[0] == '"' && address.at[end - 1] == '"') {
		for (size_t i = 1; i < end - 1; i++) {
			i += address.at[i] == '\\' && i + 2 < end;
			buf_putc(local, address.at[i]);
		}
	} else {
		buf_put(local, address.at, end);
	}
	return at == NULL ? span_str("") : span_of(at + 1, address.bytes - end - 1);
}
