#include "server/auth/mail_name.h"

#include "server/config/config.h"
#include "storage/base/idna.h"

#include <glib.h>
#include <string.h>

enum { ADDRESS_MAX_BYTES = 254, LABEL_MAX_BYTES = 63 }; /* RFC 5321 4.5.3.1 */

bool mail_domains_has(const struct mail_domains *d, struct span domain)
{
	bool has = d->count == 0;
	char *text = has ? NULL : g_strndup(domain.at, domain.bytes);

	for (size_t i = 0; !has && text != NULL && i < d->count; i++)
		has = idna_same(text, d->at[i]);
	g_free(text);
	return has && !d->none;
}

bool mail_domains_are_open(const struct config *c)
{
	return c != NULL && c->delivery.domains.count == 0;
}

const char *mail_delimiters(const struct config *c)
{
	if (c == NULL || c->delivery.delimiter == NULL)
		return "+";
	return strcmp(c->delivery.delimiter, "none") == 0 ? "" : c->delivery.delimiter;
}

size_t mail_local_base(const char *delimiters, struct span local)
{
	size_t n = 0;

	while (n < local.bytes && (local.at[n] == '\0' || strchr(delimiters, local.at[n]) == NULL))
		n++;
	return n;
}

struct span mail_name_short(const struct config *c, struct span name)
{
	const char *at = name.bytes == 0 ? NULL : memrchr(name.at, '@', name.bytes);

	if (c == NULL || at == NULL)
		return (struct span){ 0 };
	const struct mail_domains ours = {
		.none = c->delivery.recipients == CONFIG_RECIPIENTS_WHOLE_ADDRESS,
		.at = c->delivery.domains.at,
		.count = c->delivery.domains.count,
	};
	struct span local = span_of(name.at, (size_t)(at - name.at));
	struct span domain = span_of(at + 1, name.bytes - local.bytes - 1);

	/* Other delimiters are common in names: mary-jane@example.org must not log in as mary. */
	if (strchr(mail_delimiters(c), '+') != NULL)
		local.bytes = mail_local_base("+", local);
	if (local.bytes == 0 || domain.bytes == 0 || !mail_domains_has(&ours, domain))
		return (struct span){ 0 };
	return local;
}

/* ---- addresses ---- */

/* Words of letters, digits and `more`, with one dot between two. */
static bool is_dotted(const char *at, const char *end, const char *more, size_t word_max_bytes)
{
	const char *word = at;

	for (; at < end; at = g_utf8_next_char(at)) {
		gunichar c = g_utf8_get_char(at);

		if (c == '.' && at > word)
			word = at + 1;
		else if (c < 0x80 ? !g_ascii_isalnum(*at) && strchr(more, *at) == NULL
				  : !g_unichar_isgraph(c))
			return false;
		else if ((size_t)(at - word) >= word_max_bytes)
			return false;
	}
	return at > word;
}

static bool is_quoted(const char *at, const char *end)
{
	if (end - at < 3 || *at != '"' || *--end != '"')
		return false;
	for (at++; at < end; at++) {
		bool is_escaped = *at == '\\';

		at += is_escaped;
		if (at == end || g_ascii_iscntrl(*at) || (*at == '"' && !is_escaped))
			return false;
	}
	return true;
}

static bool is_domain(const char *domain)
{
	size_t n = strlen(domain);

	if (domain[0] == '[')
		return n > 2 && strspn(domain + 1, "0123456789abcdefABCDEFIPv.:") == n - 2 &&
		       domain[n - 1] == ']';
	return is_dotted(domain, domain + n, "-", LABEL_MAX_BYTES);
}

bool mail_address_is_valid(const char *address)
{
	const char *at = strrchr(address, '@');

	return at != NULL && strlen(address) <= ADDRESS_MAX_BYTES &&
	       g_utf8_validate(address, -1, NULL) && is_domain(at + 1) &&
	       (is_dotted(address, at, "!#$%&'*+-/=?^_`{|}~", ADDRESS_MAX_BYTES) ||
		is_quoted(address, at));
}

bool mail_address_is_plain(const char *address)
{
	return address[0] != '"' && mail_address_is_valid(address);
}

char **mail_addresses_parse(struct span value)
{
	char *text = g_strndup(value.bytes == 0 ? "" : value.at, value.bytes);
	char **all = g_strsplit(text, "\n", -1);

	g_free(text);
	return all;
}
