/* recipient_names.h: the account names that a mail address can stand for, in order of precedence.
 * The first account or alias with one of these names receives the address's mail (resolver.h).
 * Pure; thread: any. */
#ifndef SERVER_ADDRESSES_RECIPIENT_NAMES_H
#define SERVER_ADDRESSES_RECIPIENT_NAMES_H

#include "storage/base/bytes.h"

#include <stdbool.h>

enum { RECIPIENT_NAMES_MAX = 6 };

struct recipient_names {
	char *at[RECIPIENT_NAMES_MAX]; /* normalised; owned */
	size_t count;
	size_t with_detail; /* the names before this index keep the address's +detail suffix */
};

/* Returns joe+lists@example.org, joe+lists, joe@example.org and joe for joe+lists@example.org,
 * except for invalid names. A name with an international domain is followed by its other spelling.
 * `local` is unquoted, and `domain` may be empty. The names without the domain are included only if
 * `is_local_domain` is true or `domain` is empty. `delimiters` is from mail_delimiters(). */
struct recipient_names recipient_names_of(struct span local, struct span domain,
					  bool is_local_domain, const char *delimiters);
/* Frees the names and leaves an empty list. */
void recipient_names_free(struct recipient_names *names);

#endif
