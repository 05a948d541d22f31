#include "server/addresses/sender_rule.h"

#include "server/auth/account_name.h"
#include "server/auth/mail_name.h"
#include "server/config/config.h"
#include "storage/base/idna.h"
#include "storage/base/limits.h"
#include "storage/mail/address.h"

#include <glib.h>
#include <string.h>

/* ---- domains ---- */

static bool has_listed_domains(const struct config *c)
{
	return c != NULL && c->delivery.recipients != CONFIG_RECIPIENTS_WHOLE_ADDRESS &&
	       c->delivery.domains.count > 0;
}

const char *sender_domain_of(const struct config *c, const char *account)
{
	const char *at = strrchr(account, '@');

	if (at != NULL)
		return at + 1;
	if (has_listed_domains(c))
		return c->delivery.domains.at[0];
	return c != NULL && c->hostname != NULL ? c->hostname : "localhost";
}

bool sender_domain_is_local(const struct config *c, const char *domain)
{
	if (!has_listed_domains(c))
		return idna_same(domain, sender_domain_of(c, ""));
	const struct mail_domains listed = { .at = c->delivery.domains.at,
					     .count = c->delivery.domains.count };

	return mail_domains_has(&listed, span_str(domain));
}

/* ---- addresses ---- */

/* Returns the address in the normal form of account names, or NULL if no account can use it. */
static char *normalize(const char *address)
{
	struct buf name = { 0 };
	bool is_valid = address != NULL && mail_address_is_plain(address) &&
			account_name_normalise(span_str(address), &name) == 0;
	char *text = is_valid ? g_strndup(name.at, name.bytes) : NULL;

	buf_free(&name);
	return text;
}

/* Turns joe+lists@example.org into joe@example.org. */
static char *without_detail(const struct config *c, const char *address)
{
	struct span local = span_of(address, strcspn(address, "@"));

	return g_strdup_printf("%.*s%s", (int)mail_local_base(mail_delimiters(c), local), address,
			       strchr(address, '@'));
}

static bool covers(const char *pattern, const char *address)
{
	if (g_str_has_prefix(pattern, "*@"))
		return idna_same(pattern + 2, strchr(address, '@') + 1);
	return account_name_same(pattern, address);
}

bool sender_matches(const struct config *c, const char *pattern, const char *address)
{
	char *wanted = normalize(pattern), *whole = normalize(address);
	char *plain = whole == NULL ? NULL : without_detail(c, whole);
	bool matches =
		wanted != NULL && whole != NULL && (covers(wanted, whole) || covers(wanted, plain));

	g_free(plain);
	g_free(whole);
	g_free(wanted);
	return matches;
}

bool sender_is_assigned(char *const *assigned, const char *address)
{
	char *normal = normalize(address);
	bool is_assigned = false;

	for (; normal != NULL && !is_assigned && *assigned != NULL; assigned++)
		is_assigned = covers(*assigned, normal);
	g_free(normal);
	return is_assigned;
}

/* ---- header fields ---- */

/* Counts the "@" signs outside of quotes and comments. Returns 0 if a quote or a comment is not
 * closed. */
static unsigned count_at_signs(struct span value)
{
	unsigned count = 0, comments = 0;
	bool is_quoted = false;

	for (size_t i = 0; i < value.bytes; i++) {
		char c = value.at[i];

		if (c == '\\' && (is_quoted || comments > 0))
			i++;
		else if (c == '"' && comments == 0)
			is_quoted = !is_quoted;
		else if (c == '(' && !is_quoted)
			comments++;
		else if (c == ')' && comments > 0)
			comments--;
		else
			count += c == '@' && !is_quoted && comments == 0;
	}
	return is_quoted || comments > 0 ? 0 : count;
}

/* Returns the only address that the parser finds in the value, or NULL. */
static char *parse_only_address(struct span value)
{
	struct arena arena;
	struct address_list list = { .at = NULL };
	struct buf text = { 0 };
	size_t count = 0;

	arena_init(&arena);
	(void)address_parse(&arena, value, EMAIL_HEADER_MAX_BYTES, &list);
	for (size_t i = 0; i < list.count; i++) {
		if (list.at[i].host.at == NULL) /* the start or the end of a group */
			continue;
		count++;
		buf_put_span(&text, list.at[i].mailbox);
		buf_putc(&text, '@');
		buf_put_span(&text, list.at[i].host);
	}
	char *address = count == 1 ? g_strndup(text.at, text.bytes) : NULL;

	buf_free(&text);
	arena_free(&arena);
	return address;
}

/* The address parser is tolerant, and may skip text that mail clients display as the author. The
 * address must therefore appear literally in the value, and contain the value's only "@". */
char *sender_of_field(struct span value)
{
	if (count_at_signs(value) != 1 || memchr(value.at, '\0', value.bytes) != NULL)
		return NULL;
	char *address = parse_only_address(value);

	if (address != NULL && mail_address_is_valid(address) &&
	    memmem(value.at, value.bytes, address, strlen(address)) != NULL)
		return address;
	g_free(address);
	return NULL;
}
