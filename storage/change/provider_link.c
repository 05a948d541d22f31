#include "storage/change/provider_link.h"

#include "storage/change/logins.h"

#include <glib.h>
#include <string.h>

enum link_state provider_link_state(const Tm__AccountRow *row, const char *issuer,
				    const char *subject)
{
	const Tm__ProviderLink *link = row->provider_link;

	if (link != NULL)
		return strcmp(link->issuer, issuer) == 0 && strcmp(link->subject, subject) == 0
			       ? LINK_MATCHES
			       : LINK_DIFFERS;
	return row->role == TM__ACCOUNT_ROLE__ROLE_USER && !logins_have_password(row)
		       ? LINK_AUTOMATIC
		       : LINK_MISSING;
}

static bool is_identifier(const char *text, size_t max_bytes)
{
	size_t bytes = 0;

	while (text[bytes] != '\0' && !g_ascii_iscntrl(text[bytes]))
		bytes++;
	return text[bytes] == '\0' && bytes > 0 && bytes <= max_bytes &&
	       g_utf8_validate(text, -1, NULL);
}

bool provider_subject_is_valid(const char *subject)
{
	return is_identifier(subject, PROVIDER_SUBJECT_MAX_BYTES);
}

bool provider_link_is_valid(const Tm__ProviderLink *link)
{
	return is_identifier(link->issuer, PROVIDER_ISSUER_MAX_BYTES) &&
	       provider_subject_is_valid(link->subject);
}

void provider_link_remove(Tm__AccountRow *row)
{
	if (row->provider_link != NULL)
		row->access_version++;
	row->provider_link = NULL;
}

void provider_link_secure(Tm__AccountRow *row)
{
	if (row->provider_link != NULL &&
	    (row->provider_link->maker == TM__PROVIDER_LINK__MAKER__OWNER ||
	     logins_have_password(row)))
		row->provider_link = NULL;
}
