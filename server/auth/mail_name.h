/* mail_name.h: people have a mail address and an account, and say one for the other. Pure. */
#ifndef SERVER_AUTH_MAIL_NAME_H
#define SERVER_AUTH_MAIL_NAME_H

#include "storage/base/bytes.h"

#include <stdbool.h>

struct config;

/* Whose mail comes to the account that is called like the part before the @. */
struct mail_domains {
	bool none; /* accounts are called by whole addresses */
	const char *const *at;
	size_t count; /* 0: all */
};

bool mail_domains_has(const struct mail_domains *d, struct span domain);
/* The account that a mail address may mean if none is called so: joe, of joe+lists@example.org. at
 * == NULL: it is no address, or of another domain. `c` may be NULL: there are none. */
struct span mail_name_short(const struct config *c, struct span name);

/* Returns true if lmtp.domains is empty, so that mail_name_short() accepts any domain. The caller
 * then has to exclude the added domains. */
bool mail_domains_are_open(const struct config *c);

/* Returns the characters that separate the user from the detail (lmtp.delimiter). The result may be
 * empty, and `c` may be NULL. */
const char *mail_delimiters(const struct config *c);
/* Returns the length of the user in the local part "user+detail", or local.bytes if it has no
 * detail. */
size_t mail_local_base(const char *delimiters, struct span local);

/* Can mail be sent to it (a Mailbox of RFC 5321 4.1.2, with UTF-8 as in RFC 6531)? */
bool mail_address_is_valid(const char *address);
/* ... and does it need no quotes? */
bool mail_address_is_plain(const char *address);

/* Addresses that the operator may give one account (ENTRY_ADDRESSES). */
enum { MAIL_ADDRESSES_MAX = 50 };
/* Those in the value of that annotation, a line each; g_strfreev() it. */
char **mail_addresses_parse(struct span value);

#endif
