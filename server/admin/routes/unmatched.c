/* unmatched.c: these rules keep the statuses of released versions. They grant nothing. */
#include "server/admin/routes/unmatched.h"

enum { MANAGERS = FOR_DOMAIN | FOR_SUPPORT, NOT_DOMAIN = FOR_READ_ONLY | FOR_SUPPORT };

const struct unmatched_rule admin_unmatched[] = {
	{ "/accounts", 0, MANAGERS },
	{ "/accounts/{name}/access", FOR_STAFF, MANAGERS },
	{ "/accounts/{name}/addresses", 0, MANAGERS },
	{ "/accounts/{name}/app-passwords{rest...}", FOR_STAFF, MANAGERS },
	{ "/accounts/{name}/erase", NOT_DOMAIN, 0 },
	{ "/accounts/{name}/groups", NOT_DOMAIN, 0 },
	{ "/accounts/{name}/kick", FOR_STAFF, MANAGERS },
	{ "/accounts/{name}/limits", 0, 0 },
	{ "/accounts/{name}/quota", 0, MANAGERS },
	{ "/accounts/{name}/rename", FOR_STAFF, MANAGERS },
	{ "/accounts/{name}/restore", FOR_STAFF, MANAGERS },
	{ "/accounts/{name}{rest...}", FOR_STAFF, FOR_DOMAIN },
	{ "/aliases", 0, MANAGERS },
	{ "/aliases/{name...}", FOR_STAFF, MANAGERS },
	{ "/former-names", FOR_STAFF, MANAGERS },
	{ "/former-names/{name...}", FOR_STAFF, MANAGERS },
	{ "/domains/{rest...}", NOT_DOMAIN, 0 },
	{ "/usage{rest...}", FOR_STAFF, 0 },
	{ "/chunks{rest...}", 0, 0 },
	{ "/copy{rest...}", 0, 0 },
	{ "/erasures{rest...}", 0, 0 },
	{ "/tokens{rest...}", 0, 0 },
	{ "{rest...}", FOR_READ_ONLY, 0 },
	{ 0 },
};
