#include "server/imap/command/rights_policy.h"

#include "server/config/config.h"
#include "server/imap/session/owners.h"
#include "server/imap/session/place.h"
#include "storage/base/idna.h"

#include <string.h>

static const char *domain_of(const char *account)
{
	const char *at = strrchr(account, '@');

	return at == NULL ? "" : at + 1;
}

const char *rights_policy_refusal(const struct session *s, const char *owner,
				  const char *identifier)
{
	const struct config *c = session_config(s);

	if (c == NULL || place_is_public(s, owner) || identifier[0] == '$')
		return NULL;
	if (strcmp(identifier, "anyone") == 0)
		return c->sharing.anyone == CONFIG_ANYONE_EVERYBODY
			       ? NULL
			       : "Only accounts with public mailboxes may share with the "
				 "identifier 'anyone'";
	if (c->sharing.with == CONFIG_SHARING_DOMAIN &&
	    !idna_same(domain_of(owners_name(s, owner)), domain_of(identifier)))
		return "Mailboxes can only be shared within a domain";
	return NULL;
}
