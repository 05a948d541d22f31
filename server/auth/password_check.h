/* password_check.h: a password that a client has sent, against what an account has: the verifier,
 * or the hash that it came with from another server; and application passwords.
 *
 * Filled on a loop; password_check() runs in a pool; then the loop looks at what came of it. */
#ifndef SERVER_AUTH_PASSWORD_CHECK_H
#define SERVER_AUTH_PASSWORD_CHECK_H

#include "server/auth/scram.h"

#include <stdbool.h>

struct known_passwords;

struct password_check {
	/* What it is given. */
	bool accept; /* false: nothing is right, but the work is done all the same (AU2) */
	struct scram_verifier verifier;
	char *hash; /* instead of the verifier; NULL: it has none */
	Tm__AppPassword **apps;
	size_t app_count;
	char **revoked;      /* hashes of former application passwords, and a NULL; may be NULL */
	uint32_t iterations; /* of verifiers that are made */
	bool sha_1;
	struct known_passwords *known; /* not ours; NULL: none are */

	/* What came of it. */
	const Tm__AppPassword *app; /* it was this one; NULL: the account's own */
	bool is_revoked;            /* it was one of `revoked` */
	bool has_made;              /* it fits the hash: these can replace it */
	struct scram_verifiers made;
};

/* Take over the hashes of a row; NULL: of none. */
void password_check_take(struct password_check *c, const Tm__AccountRow *row);
/* Or look like an account that has this hash, or none, and so many application passwords with the
 * hash `app`. */
void password_check_pretend(struct password_check *c, const char *hash, const char *app,
			    size_t apps);
/* Adds the row's revoked application passwords, for password_check_revoked(). */
void password_check_take_revoked(struct password_check *c, const Tm__AccountRow *row);
/* Wipes, and leaves {0}. */
void password_check_free(struct password_check *c);

/* Does it take long? */
bool password_check_is_slow(const struct password_check *c);
/* Is it one of the application passwords? */
bool password_check_apps(struct password_check *c, struct span password);
/* Sets `is_revoked`. */
void password_check_revoked(struct password_check *c, struct span password);
bool password_check(struct password_check *c, struct span password);

#endif
