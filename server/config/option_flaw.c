#include "server/config/option_flaw.h"

#include "server/config/brand.h"
#include "server/config/option.h"
#include "storage/base/resolve.h"

#include <glib.h>
#include <string.h>

/* A name is none: it may lead anywhere. */
const char *option_bind_flaw(struct span text)
{
	const char *flaw = span_is(text, "*") ? NULL : resolve_flaw(text);

	for (size_t i = 0; flaw == NULL && text.at[0] != '[' && i < text.bytes; i++)
		if (strchr("*.0123456789", text.at[i]) == NULL)
			return "is not an address";
	return flaw;
}

const char *option_uri_flaw(struct span text)
{
	const char *colon = memchr(text.at, ':', text.bytes);

	return colon == NULL || colon == text.at ? "is not a URI" : NULL;
}

const char *option_contact_flaw(struct span text)
{
	bool is_mail = text.bytes > 7 && memcmp(text.at, "mailto:", 7) == 0;
	bool is_web = text.bytes > 8 && memcmp(text.at, "https://", 8) == 0;

	return is_mail || is_web ? NULL : "does not begin with mailto: or https://";
}

const char *option_link_flaw(struct span text)
{
	for (size_t i = 0; i < text.bytes; i++)
		if (!g_ascii_isgraph(text.at[i]))
			return "has a blank or another character that must be percent-encoded";
	return option_contact_flaw(text);
}

/* Some scripts need the two invisible joiners. */
const char *option_label_flaw(struct span text)
{
	if (!g_utf8_validate_len(text.at, text.bytes, NULL))
		return "is not valid UTF-8";
	for (const char *at = text.at; at < span_end(text); at = g_utf8_next_char(at)) {
		gunichar c = g_utf8_get_char(at);

		if (!g_unichar_isprint(c) && c != 0x200c && c != 0x200d)
			return "has a character that is not printable";
	}
	return NULL;
}

const char *option_color_flaw(struct span text)
{
	bool is_color = text.bytes == strlen("#RRGGBB") && text.at[0] == '#';

	for (size_t i = 1; is_color && i < text.bytes; i++)
		is_color = g_ascii_isxdigit(text.at[i]);
	return is_color ? NULL : "is not a color";
}

const char *option_logo_flaw(struct span text)
{
	return brand_logo_type(text) == NULL ? "does not end in .svg, .png, .jpg, .jpeg or .webp"
					     : option_path_flaw(text);
}

const char *option_folder_flaw(struct span text)
{
	if (text.bytes > 200)
		return "is too long";
	for (size_t i = 0; i < text.bytes; i++)
		if (text.at[i] == '/' || (unsigned char)text.at[i] < ' ')
			return "has an invalid character";
	return span_is(text, "INBOX") ? "must not be INBOX, which always exists" : NULL;
}

const char *option_port_flaw(struct span text)
{
	unsigned port = 0;

	for (size_t i = 0; i < text.bytes && port <= UINT16_MAX; i++) {
		if (text.at[i] < '0' || text.at[i] > '9')
			return "is not a port";
		port = port * 10 + (unsigned)(text.at[i] - '0');
	}
	return port == 0 || port > UINT16_MAX ? "is not a port" : NULL;
}

const char *option_public_port_flaw(struct span text)
{
	return span_eq(text, span_str("none")) ? NULL : option_port_flaw(text);
}

/* Passwords and tokens go there, or keys come from it; the log names it if nobody answers. */
const char *option_service_flaw(struct span text)
{
	static const char *const fine[] = { "https://", "http://127.0.0.1", "http://[::1]",
					    "http://localhost" };

	if (text.bytes != 0 && memchr(text.at, '@', text.bytes) != NULL)
		return "contains a user name or password, which would appear in the log";
	for (size_t i = 0; i < sizeof(fine) / sizeof(fine[0]); i++) {
		size_t n = strlen(fine[i]);
		if (text.bytes < n || !span_is(span_of(text.at, n), fine[i]))
			continue;
		if (i == 0 ? text.bytes > n : text.bytes == n || strchr(":/", text.at[n]) != NULL)
			return NULL;
	}
	return "is not an HTTPS or loopback URL, so its traffic could be read or modified in "
	       "transit";
}

const char *option_field_flaw(struct span text)
{
	for (size_t i = 0; i < text.bytes; i++)
		if (text.at[i] <= ' ' || text.at[i] > '~' || text.at[i] == ':')
			return "is not a valid header field name";
	return NULL;
}

/* Checks SCHEME://HOST:PORT, in which the port is optional. Returns `wrong` for another scheme. */
static const char *server_url_flaw(struct span text, const char *scheme, const char *wrong)
{
	size_t n = strlen(scheme);

	if (text.bytes <= n || !span_is(span_of(text.at, n), scheme))
		return wrong;
	struct span host = span_of(text.at + n, text.bytes - n);
	const char *colon = memrchr(host.at, ':', host.bytes);
	if (colon != NULL && memchr(colon, ']', (size_t)(host.at + host.bytes - colon)) == NULL) {
		struct span port = span_of(colon + 1, (size_t)(host.at + host.bytes - colon) - 1);
		if (port.bytes == 0 || option_port_flaw(port) != NULL)
			return "is not a port";
		host.bytes = (size_t)(colon - host.at);
	}
	return resolve_flaw(host);
}

const char *option_relay_flaw(struct span text)
{
	return server_url_flaw(text, "smtp://", "is not the URL of an SMTP server");
}

/* RFC 4512 2.5 */
const char *option_attribute_flaw(struct span text)
{
	bool is_valid = text.bytes > 0 && g_ascii_isalnum(text.at[0]);

	for (size_t i = 0; is_valid && i < text.bytes; i++)
		is_valid = g_ascii_isalnum(text.at[i]) || text.at[i] == '-' || text.at[i] == '.' ||
			   text.at[i] == ';';
	return is_valid ? NULL : "is not the name of an LDAP attribute";
}

const char *option_ldap_flaw(struct span text)
{
	bool is_ldaps = text.bytes > 4 && text.at[4] == 's';

	if (text.bytes > 0 && text.at[text.bytes - 1] == '/')
		text.bytes--;
	return server_url_flaw(text, is_ldaps ? "ldaps://" : "ldap://",
			       "is not the URL of an LDAP server");
}

/* The beginning of URLs: nothing but a host. */
const char *option_site_flaw(struct span text)
{
	static const char *const schemes[] = { "https://", "http://" };

	for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]); i++) {
		size_t n = strlen(schemes[i]);

		if (text.bytes <= n || !span_is(span_of(text.at, n), schemes[i]))
			continue;
		for (size_t j = n; j < text.bytes; j++)
			if (strchr(LETTERS_AND_DIGITS "-._:[]", text.at[j]) == NULL)
				return "must contain only a scheme, a host name and a port";
		return NULL;
	}
	return "is not an http:// or https:// URL";
}

/* A path is appended to the URL, and the log names it. */
const char *option_base_url_flaw(struct span text)
{
	size_t site_bytes = 0;

	for (unsigned slashes = 0; site_bytes < text.bytes; site_bytes++)
		if (text.at[site_bytes] == '/' && ++slashes == 3)
			break;
	for (size_t i = 0; i < text.bytes; i++)
		if (text.at[i] <= ' ' || strchr("@?#", text.at[i]) != NULL)
			return "must not contain a user name, a query or a blank";
	return option_site_flaw(span_of(text.at, site_bytes));
}

/* A percent sign may follow the number. */
const char *option_percent_flaw(struct span text)
{
	unsigned percent = 0;

	text.bytes -= text.at[text.bytes - 1] == '%';
	for (size_t i = 0; i < text.bytes && percent <= 100; i++) {
		if (text.at[i] < '0' || text.at[i] > '9')
			return "is not a percentage";
		percent = percent * 10 + (unsigned)(text.at[i] - '0');
	}
	return percent == 0 || percent > 100 ? "is not a percentage" : NULL;
}

const char *option_author_flaw(struct span text)
{
	const char *bracket = memrchr(text.at, '<', text.bytes);

	if (bracket != NULL && text.at[text.bytes - 1] == '>')
		text = span_of(bracket + 1, (size_t)(text.at + text.bytes - bracket) - 2);
	return option_address_flaw(text);
}

const char *option_address_flaw(struct span text)
{
	for (size_t i = 0; i < text.bytes; i++)
		if ((unsigned char)text.at[i] <= ' ' || strchr("<>,;", text.at[i]) != NULL)
			return "is not a mail address";
	return text.bytes < 3 || memchr(text.at + 1, '@', text.bytes - 2) == NULL
		       ? "is not a mail address"
		       : NULL;
}

/* Braces around anything but a single word are ordinary text. */
const char *option_warning_flaw(struct span text)
{
	const char *end = span_end(text);

	for (const char *at = text.at; at < end; at++) {
		const char *stop = at + 1;

		while (*at == '{' && stop < end && strchr(LETTERS_AND_DIGITS "_", *stop) != NULL)
			stop++;
		struct span word = span_of(at + 1, (size_t)(stop - at) - 1);

		if (word.bytes > 0 && stop < end && *stop == '}' &&
		    !span_eq(word, span_str("account")) && !span_eq(word, span_str("percent")) &&
		    !span_eq(word, span_str("used")) && !span_eq(word, span_str("limit")))
			return "has an unknown variable";
	}
	return NULL;
}

const char *option_path_flaw(struct span text)
{
	return text.bytes == 0 || text.at[0] != '/' ? "is not an absolute path" : NULL;
}

const char *option_delimiter_flaw(struct span text)
{
	if (span_eq(text, span_str("none")))
		return NULL;
	for (size_t i = 0; i < text.bytes; i++)
		if (strchr("+-_=.", text.at[i]) == NULL)
			return "has an invalid character";
	return NULL;
}
