#include "storage/base/idna.h"

#include <assert.h>
#include <glib.h>
#include <idn2.h>
#include <string.h>

/* The mapping turns some characters into ASCII punctuation, such as U+FF20 into "@". */
static const char HOST_CHARACTERS[] = "abcdefghijklmnopqrstuvwxyz0123456789-_.";

char *idna_to_ascii(const char *domain)
{
	char *encoded = NULL, *result = NULL;

	assert(domain != NULL);
	if (g_str_is_ascii(domain))
		return g_strdup(domain);
	if (g_utf8_validate(domain, -1, NULL) &&
	    idn2_to_ascii_8z(domain, &encoded, IDN2_NFC_INPUT | IDN2_NONTRANSITIONAL) == IDN2_OK &&
	    encoded[0] != '\0' && encoded[strspn(encoded, HOST_CHARACTERS)] == '\0')
		result = g_strdup(encoded);
	idn2_free(encoded);
	return result;
}

char *idna_to_unicode(const char *domain)
{
	char *ascii = idna_to_ascii(domain), *decoded = NULL, *result = NULL;

	if (ascii == NULL)
		return NULL;
	for (char *p = ascii; *p != '\0'; p++)
		*p = g_ascii_tolower(*p);
	if (idn2_to_unicode_8z8z(ascii, &decoded, 0) == IDN2_OK) {
		/* Decoding validates nothing, so several inputs could yield the same domain. */
		char *encoded = idna_to_ascii(decoded);

		if (g_strcmp0(encoded, ascii) == 0)
			result = g_strdup(decoded);
		g_free(encoded);
	}
	idn2_free(decoded);
	g_free(ascii);
	return result;
}

bool idna_same(const char *a, const char *b)
{
	if (g_ascii_strcasecmp(a, b) == 0)
		return true;
	if (g_str_is_ascii(a) && g_str_is_ascii(b))
		return false;
	char *ascii_a = idna_to_ascii(a), *ascii_b = idna_to_ascii(b);
	bool is_same =
		ascii_a != NULL && ascii_b != NULL && g_ascii_strcasecmp(ascii_a, ascii_b) == 0;

	g_free(ascii_a);
	g_free(ascii_b);
	return is_same;
}

char *idna_address_to_ascii(const char *address)
{
	const char *at = strrchr(address, '@');
	char *domain = at == NULL ? NULL : idna_to_ascii(at + 1);
	char *ascii = domain == NULL
			      ? g_strdup(address)
			      : g_strdup_printf("%.*s@%s", (int)(at - address), address, domain);

	g_free(domain);
	return ascii;
}
